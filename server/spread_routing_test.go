package server

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// A group that does not have the keys refuses these commands, although their arguments are invalid.
func TestInvalidCommandsReachTheirGroup(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c, single := startThreeGroups(t), start(t).dial()
		for _, line := range []string{
			"ZUNIONSTORE foo 5 {foo}a", "XREAD STREAMS foo {foo}a 0", "XREAD BLOCK 1 STREAMS foo {foo}a 0",
			"XREADGROUP GROUP g c STREAMS foo {foo}a >", "MULTI", "ZINTERSTORE foo 0 {foo}a", "EXEC",
		} {
			c.client.expect(line, single.do(line))
		}
	})
}

func TestUnblockInDataGroup(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := startThreeGroups(t)
		waiter := dialAddr(t, c.client.conn.RemoteAddr().String())
		id := strings.TrimPrefix(waiter.do("CLIENT ID"), ":")
		waiter.send("BLPOP foo 0")
		redistest.Eventually(t, "the client waits", func() bool { return blockedCount(c.srv) == 1 })
		c.client.expect("CLIENT UNBLOCK "+id+" ERROR", ":1")
		waiter.expectReplies("-" + errs.Unblocked)
	})
}

// The slot moves before each attempt, for longer than request-timeout.
func TestEachMoveHasItsOwnTimeLimit(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := startThreeGroups(t)
		c.client.expect("RPUSH foo a", ":1")
		c.client.expect("CONFIG SET request-timeout 100", "+OK")
		slot := int(command.Slot([]byte("foo")))
		owner := 2
		until := time.Now().Add(200 * time.Millisecond)
		c.onRequest(func() {
			if time.Now().Before(until) {
				c.move(slots.Range(slot, slot), owner, 3-owner)
				owner = 3 - owner
				time.Sleep(10 * time.Millisecond) // stands for the work
			}
		})
		c.client.expect("BLPOP foo 0", "[foo a]")
	})
}

func TestMinReplicasAtLeaderOfGroup(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := startThreeGroups(t)
		c.client.expect("RPUSH foo a", ":1")
		c.client.expect("CONFIG SET min-replicas-to-write 9", "+OK")
		for _, db := range []string{"1", "0"} {
			c.client.send("SELECT "+db, "MULTI", "RPUSH foo b", "EXEC")
			c.client.expectReplies("+OK", "+OK", "+QUEUED", "-"+errs.ExecRefused(errs.NoReplicas))
		}
		c.client.expect("BLPOP foo 0", "-"+errs.NoReplicas)
		c.client.expect("MIGRATE 127.0.0.1 0 foo 0 1000", "-"+errs.NoReplicas) // before the other server gets the key
		c.client.expect("CONFIG SET min-replicas-to-write 0", "+OK")
		c.client.expect("LRANGE foo 0 -1", "[a]")
	})
}

// relayingTo is a cluster whose relays all go to one member.
type relayingTo struct {
	*threeGroups
	member *Server
}

func (c relayingTo) DialSession(context.Context, string) (net.Conn, error) {
	origin, member := net.Pipe()
	go c.member.HandleSession("n2", member)
	return origin, nil
}

// startRelay returns a node that has no copy of group 2, and the member that runs its commands there. They share no log.
func startRelay(t testing.TB) (origin, member *threeGroups) {
	const patience = "30000" // so that a slow node does not count as failed
	member, origin = startThreeGroups(t, "heartbeat-timeout", patience), startThreeGroups(t, "heartbeat-timeout", patience)
	setCluster(origin.srv, relayingTo{origin, member.srv})
	dropDataGroup(origin.srv, 2)
	return origin, member
}

func TestRelayedTransactionSaysWhyItIsRefused(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		origin, member := startRelay(t)
		refused := func(text string) {
			t.Helper()
			for _, c := range []*client{member.client, origin.client} {
				c.send("MULTI", "SET foo 1", "DEL foo", "EXEC")
				c.expectReplies("+OK", "+QUEUED", "+QUEUED", "-"+errs.ExecRefused(text))
			}
		}
		member.full.Store(true)
		refused(errs.DisksFull)
		member.full.Store(false)
		member.client.expect("CONFIG SET min-replicas-to-write 9", "+OK")
		refused(errs.NoReplicas)
		member.client.expect("CONFIG SET min-replicas-to-write 0 maxmemory 1", "+OK")
		shared, _ := member.m.SharedItem()
		member.apply(2, shared)
		refused(errs.OOM)
		for _, c := range []*client{member.client, origin.client} {
			c.send("MULTI", "DEL foo", "EXEC")
			c.expectReplies("+OK", "+QUEUED", "[:0]")
		}
	})
}

// The client's node decides whether the client may use DEBUG. For the member, no relayed client is local.
func TestRelayedDebug(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		origin, member := startRelay(t)
		member.client.expect("SET foo 1", "+OK")
		want := member.client.do("DEBUG DIGEST-VALUE foo")
		member.node.config.Adjust("enable-debug-command", "local")
		origin.client.expect("DEBUG DIGEST-VALUE foo", want)
	})
}

// slowRelay is a cluster whose relays all go to one member, which pauses before it says that it closes a stream.
type slowRelay struct {
	relayingTo
	notified *atomic.Bool
}

func (c slowRelay) DialSession(context.Context, string) (net.Conn, error) {
	origin, member := net.Pipe()
	go c.member.HandleSession("n2", slowNotice{member, c.notified})
	return origin, nil
}

type slowNotice struct {
	net.Conn
	notified *atomic.Bool
}

func (c slowNotice) Write(p []byte) (int, error) {
	if strings.Contains(string(p), "closing") {
		time.Sleep(100 * time.Millisecond)
		c.notified.Store(true)
	}
	return c.Conn.Write(p)
}

// The node closes its cluster port after Close. An origin that has not received a notice by then must report its last write as uncertain.
func TestCloseWaitsForOrigins(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		origin, member := startRelay(t)
		var notified atomic.Bool
		setCluster(origin.srv, slowRelay{relayingTo{origin, member.srv}, &notified})
		origin.client.expect("INCR foo", ":1")
		began := time.Now()
		if err := member.srv.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		if !notified.Load() && time.Since(began) < time.Second { // then Close may give up
			t.Error("Close has returned before the origin was told")
		}
	})
}
