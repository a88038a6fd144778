package server

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/resp"
)

// testElection is the electionLimit in tests that exceed it.
const testElection = 20 * time.Millisecond

// An outage is a cluster that has no leader from begin to end. The first request in that time hangs until the test lets it go on.
type outage struct {
	*testCluster
	hanging chan struct{} // gets a value when the request has begun to hang

	mu      sync.Mutex
	ended   chan struct{} // nil unless the next request is to hang
	changed chan struct{}
	applies bool // the request that hangs succeeds in the end; otherwise a write is refused
	resends bool // Forward sends the frame again itself, instead of refusing it
}

// interrupt puts an outage between a server and its cluster.
func interrupt(n *node) *outage {
	o := &outage{testCluster: n.cluster, hanging: make(chan struct{}, 1), changed: make(chan struct{})}
	o.set(func(f *faults) {
		f.beforeRead = o.beforeRead
		f.beforePropose = o.beforePropose
		f.beforeForward = o.beforeForward
	})
	setCluster(n.srv, o)
	return o
}

// during calls send, which causes a request. While that hangs it calls meanwhile, and lets more than testElection pass.
func (o *outage) during(t testing.TB, send, meanwhile func()) {
	t.Helper()
	ended := make(chan struct{})
	o.mu.Lock()
	o.ended = ended
	o.mu.Unlock()
	send()
	select {
	case <-o.hanging:
	case <-time.After(time.Minute):
		t.Fatal("no request has reached the cluster")
	}
	time.Sleep(2 * testElection)
	meanwhile()
	o.mu.Lock()
	defer o.mu.Unlock()
	close(o.changed)
	o.changed = make(chan struct{})
	close(ended)
}

// hang waits for the end of the outage, and reports whether there was one.
func (o *outage) hang(ctx context.Context) bool {
	o.mu.Lock()
	ended := o.ended
	o.ended = nil
	o.mu.Unlock()
	if ended != nil {
		ctx.Done() // other sessions get their turns
		o.hanging <- struct{}{}
		<-ended
	}
	return ended != nil
}

func (o *outage) LeaderChanged(int) <-chan struct{} {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.changed
}

// AwaitRetry does not notice that ctx has ended, as when a new leader comes in the same moment.
func (o *outage) AwaitRetry(context.Context, int, int) error { return nil }

func (o *outage) beforeRead(ctx context.Context, _ int) error {
	if _, ofSession := ctx.(interface{ Began() time.Time }); ofSession {
		o.hang(ctx)
	}
	return nil
}

func (o *outage) beforePropose(ctx context.Context, _ int, _ [][]byte) error {
	if _, ofSession := ctx.(interface{ Began() time.Time }); ofSession && o.hang(ctx) && !o.applies {
		return &clusterError{}
	}
	return nil
}

func (o *outage) beforeForward(ctx context.Context) error {
	w, ofSession := ctx.(interface{ Withdrawn() bool })
	switch {
	case !ofSession || !o.hang(ctx) || o.applies:
	case !o.resends:
		return &clusterError{}
	case w.Withdrawn():
		return &clusterError{unknown: true}
	}
	return nil
}

// A writePath is a way from a client to the log.
type writePath struct {
	*node  // of the client
	outage *outage
	dial   func() *client
	leader *client // sees what was applied
}

func writePaths() map[string]func(t *testing.T) writePath {
	at := func(t *testing.T, addr string) func() *client {
		return func() *client { return dialAddr(t, addr) }
	}
	viaFollower := func(t *testing.T) writePath {
		leader := start(t, "max-item-bytes", smallItems)
		f := leader.follower("max-item-bytes", smallItems)
		return writePath{f, interrupt(f), f.dial, leader.dial()}
	}
	return map[string]func(t *testing.T) writePath{
		"leader": func(t *testing.T) writePath {
			n := start(t, "max-item-bytes", smallItems)
			return writePath{n, interrupt(n), n.dial, n.dial()}
		},
		"TLS": func(t *testing.T) writePath {
			n := startTLS(t, "max-item-bytes", smallItems, "tls-auth-clients", "no")
			return writePath{n.node, interrupt(n.node), func() *client { return n.dialTLS(n.config()) }, n.dial()}
		},
		"follower": viaFollower,
		"resend": func(t *testing.T) writePath {
			p := viaFollower(t)
			p.outage.resends = true
			return p
		},
		"copy": func(t *testing.T) writePath {
			c := startThreeGroups(t, "max-item-bytes", smallItems)
			return writePath{c.node, interrupt(c.node), at(t, c.client.conn.RemoteAddr().String()), c.client}
		},
		"relay": func(t *testing.T) writePath {
			origin, member := startRelay(t)
			return writePath{origin.node, interrupt(member.node), at(t, origin.client.conn.RemoteAddr().String()), member.client}
		},
	}
}

// connect returns a client whose session has run a command, and its ID.
func (p writePath) connect() (*client, int) {
	c := p.dial()
	return c, c.number(strings.TrimPrefix(c.do("CLIENT ID"), ":"))
}

// closeWrite closes the client's side of the connection. With TLS the socket stays open.
func (c *client) closeWrite() {
	c.t.Helper()
	if err := c.conn.(interface{ CloseWrite() error }).CloseWrite(); err != nil {
		c.t.Fatal(err)
	}
}

// rest returns the replies up to the end of the connection.
func (c *client) rest() (replies []string) {
	for {
		reply, err := readReply(c.in)
		if err != nil {
			return replies
		}
		replies = append(replies, reply)
	}
}

// requests returns commands as they are sent.
func requests(lines ...string) (all string) {
	for _, line := range lines {
		all += request(words(line)...)
	}
	return all
}

// waitingWrites returns pipelines that create the key foo, which is in group 2 of a sharded cluster.
func waitingWrites(t *testing.T) map[string]string {
	return map[string]string{
		"write":           requests("INCR foo"),
		"transaction":     requests("MULTI", "INCR foo", "EXEC"),
		"script":          requests(`EVAL "return redis.call('incr', KEYS[1])" 1 foo`),
		"parts":           strings.Replace(largeRestore(t), "$1\r\nk\r\n", "$3\r\nfoo\r\n", 1),
		"behind a read":   requests("GET foo", "INCR foo"),
		"behind WATCH":    requests("WATCH foo", "MULTI", "INCR foo", "EXEC"),
		"in a late batch": "GET foo\r\n" + strings.Repeat("PING\r\n", 2000) + "INCR foo\r\n",
	}
}

// TestWriteOfClientThatLeftIsDropped: the connection ends at the last moment of a long outage. Neither the write that waits nor a command
// behind it may run.
func TestWriteOfClientThatLeftIsDropped(t *testing.T) {
	t.Parallel()
	writes := waitingWrites(t)
	writes["blocking"] = requests("GET foo", "BLMOVE {foo}list foo LEFT LEFT 0")
	for name, startPath := range writePaths() {
		t.Run(name, func(t *testing.T) {
			p := startPath(t)
			setElectionLimit(p.srv, testElection)
			p.leader.expect("RPUSH {foo}list a", ":1")
			for kind, pipeline := range writes {
				c, _ := p.connect()
				p.outage.during(t, func() { c.write(pipeline, requests("CONFIG SET slowlog-max-len 7", "SET {foo}behind 1")) }, c.closeWrite)
				c.rest()
				if got := p.leader.do("DEL foo {foo}behind"); got != ":0" || p.config.Int("slowlog-max-len") == 7 {
					t.Fatalf("%s: commands have run after the client has left: DEL returns %s", kind, got)
				}
			}
		})
	}
}

// TestWaitingWriteIsKept: a client that has closed its side gets through a short outage, and one that stays through a long one.
func TestWaitingWriteIsKept(t *testing.T) {
	t.Parallel()
	writes := waitingWrites(t)
	for name, startPath := range writePaths() {
		t.Run(name, func(t *testing.T) {
			p := startPath(t)
			for kind, pipeline := range writes {
				for _, limit := range []time.Duration{testElection, time.Hour} {
					setElectionLimit(p.srv, limit)
					c, _ := p.connect()
					p.outage.during(t, func() { c.write(pipeline, requests("SET {foo}behind 1", "ECHO end")) }, func() {
						if limit == time.Hour {
							c.closeWrite()
						}
					})
					for reply := ""; reply != "end"; {
						reply = c.read()
						if strings.HasPrefix(reply, "-") {
							t.Fatalf("%s, limit %v: %s", kind, limit, reply)
						}
					}
					p.leader.expect("DEL foo {foo}behind", ":2")
				}
			}
		})
	}
}

// TestWriteBehindLateCommitIsDropped: the first write was in the log before the outage, and is applied after it.
func TestWriteBehindLateCommitIsDropped(t *testing.T) {
	t.Parallel()
	for name, startPath := range writePaths() {
		t.Run(name, func(t *testing.T) {
			p := startPath(t)
			setElectionLimit(p.srv, testElection)
			p.outage.applies = true
			c, _ := p.connect()
			c.expect("DEL foo", ":0") // a follower connects to its leader, so that the next write is sent at once
			p.outage.during(t, func() { c.send("INCR foo", "PING", "INCR foo", "PING") }, c.closeWrite)
			c.expectReplies(":1", "+PONG", "-"+errs.NoLeader)
			c.expectClosed()
			p.leader.expect("GET foo", "1")
		})
	}
}

func TestWriteOfKilledClientIsDropped(t *testing.T) {
	t.Parallel()
	for name, startPath := range writePaths() {
		t.Run(name, func(t *testing.T) {
			p := startPath(t)
			killer, _ := p.connect()
			p.leader.expect("PING", "+PONG")
			others := clientCount(p.srv)
			for _, first := range []string{"INCR foo", "GET foo"} {
				c, id := p.connect()
				p.outage.during(t, func() { c.send(first, "PING", "INCR foo") }, func() {
					killer.expect(fmt.Sprint("CLIENT KILL ID ", id), ":1")
				})
				redistest.Eventually(t, "the session to end", func() bool { return clientCount(p.srv) == others })
				p.leader.expect("EXISTS foo", ":0")
			}
		})
	}
}

// TestSlowWriteIsNoWait: a leader that works slowly is no reason to drop the commands of a client that has closed its side.
func TestSlowWriteIsNoWait(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		setElectionLimit(n.srv, testElection)
		n.delayLog(2 * testElection)
		c := n.dial()
		c.send("INCR a", "GET a", "INCR a")
		c.closeWrite()
		c.expectReplies(":1", "1", ":2")
	})
}

// TestLongWaitIsForgotten: commands that arrive after a long wait have not waited.
func TestLongWaitIsForgotten(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		setElectionLimit(n.srv, testElection)
		c := n.dial()
		interrupt(n).during(t, func() { c.send("INCR a") }, func() {})
		c.expectReplies(":1")
		n.delayLog(testElection) // so that the end has arrived before the last write
		c.send("INCR a", "PING", "INCR a")
		c.closeWrite()
		c.expectReplies(":2", "+PONG", ":3")
	})
}

// TestEndBehindUnreadCommands: the client has sent more than the session reads ahead.
func TestEndBehindUnreadCommands(t *testing.T) {
	t.Parallel()
	n := start(t, "client-query-buffer-limit", "1mb", "enable-debug-command", "yes")
	setElectionLimit(n.srv, testElection)
	o, c := interrupt(n), n.dial()
	c.expect("DEBUG PAUSE-CRON 1", "+OK")
	o.during(t, func() { c.send("INCR a") }, func() {
		changeConnLimits(n.srv, func(l *resp.Limits) { l.MaxQuery = 100 })
		c.write(strings.Repeat(requests("INCR a"), 1000))
		c.closeWrite()
	})
	redistest.Eventually(t, "the session to end", func() bool { return clientCount(n.srv) == 0 })
	n.dial().expect("EXISTS a", ":0")
}

func TestWriteForFrozenSlotIsDropped(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := startThreeGroups(t)
		setElectionLimit(c.srv, testElection)
		thaw := c.freezeUpperHalf()
		gone := dialAddr(t, c.client.conn.RemoteAddr().String())
		gone.send("INCR foo", "PING")
		gone.closeWrite()
		gone.expectReplies("-" + errs.NoLeader)
		gone.expectClosed()
		thaw()
		c.client.expect("EXISTS foo", ":0")
	})
}

func TestWriteDuringLongStartIsDropped(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		for _, startWait := range []time.Duration{0, time.Hour} {
			n := startLoading(t)
			setElectionLimit(n.srv, testElection)
			setStartWait(n.srv, startWait)
			n.srv.Attach(n.cluster)
			c := n.dial()
			c.write("PING\r\nINCR a\r\n")
			c.closeWrite()
			awaitArrival() // until the commands wait for Ready
			time.Sleep(2 * testElection)
			n.srv.Ready()
			c.expectReplies("+PONG", "-"+errs.NoLeader)
			c.expectClosed()
			n.dial().expect("EXISTS a", ":0")
		}
	})
}

// TestPausedWriteIsDropped: as in Redis, a command that waits for the end of a pause ends with its connection.
func TestPausedWriteIsDropped(t *testing.T) {
	t.Parallel()
	n := start(t)
	admin := n.dial()
	for range 50 {
		unpause := pauseDirectly(n.srv)
		c := n.dial()
		c.send("INCR a")
		n.waitBlocked(1)
		c.closeWrite()
		unpause()
		c.expectClosed()
	}
	admin.expect("EXISTS a", ":0")
}
