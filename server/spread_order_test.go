package server

import (
	"bytes"
	"context"
	"encoding/binary"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/server/internal/causal"
	"github.com/redraftdb/redraft/server/relay"
	"github.com/redraftdb/redraft/server/resp"
)

// freezeUpperHalf freezes the slots of group 2, and returns the function that ends the attempt.
func (c *threeGroups) freezeUpperHalf() (thaw func()) {
	a := fsm.Attempt{From: 2, To: 1, Number: c.groups[2].m.Ownership().LastAttempt + 1, Slots: slots.Range(8192, 16383)}
	c.apply(2, fsm.Leave(a))
	c.apply(2, fsm.Freeze(a))
	return func() { c.apply(2, fsm.Abort(a)) }
}

// watchProposals calls before with each item that the server proposes.
func (c *threeGroups) watchProposals(before func(item []byte)) {
	c.onPropose(func(_ context.Context, _ int, items [][]byte) error {
		for _, item := range items {
			before(item)
		}
		return nil
	})
}

// Below level 13, only messages wait for the writes of other slots. The slot of foo is frozen at first. That of bar is in the other group.
func TestPublishFollowsEarlierWrites(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		for _, publish := range []string{"PUBLISH", "SPUBLISH"} {
			c, spread := startGroupsAtLevel(t, fsm.LevelProduction)
			spread()
			thaw := c.freezeUpperHalf()
			var tries, messages atomic.Int32
			c.watchProposals(func(item []byte) {
				switch {
				case bytes.Contains(item, []byte("new-value")) && tries.Add(1) == 2:
					thaw()
				case bytes.Contains(item, []byte("has-changed")):
					messages.Add(1)
					if tries.Load() < 2 {
						t.Errorf("%s has overtaken the write", publish)
					}
				case bytes.Contains(item, []byte("afterwards")) && publish == "SPUBLISH" && messages.Load() == 0:
					t.Error("a write has overtaken a message of its slot")
				}
			})
			c.client.send("SET foo new-value", publish+" bar has-changed", "SET bar afterwards", publish+" foo done", "GET foo")
			c.client.expectReplies("+OK", ":0", "+OK", ":0", "new-value")
		}
	})
}

// While the slot of a pipeline's first write is frozen, nothing of the pipeline takes effect, in any group. foo and a are in group 2, but only
// the slot of foo is frozen. bar is in group 1.
func TestPipelineFollowsRefusedWrite(t *testing.T) {
	t.Parallel()
	for _, later := range [][]string{
		{"SET a 1"},
		{"SET bar 1"},
		{"PUBLISH news 1"},
		{"SPUBLISH bar 1"},
		{"PUBLISH news 1", "SET bar 1", "SET a 1", "SET bar 2"}, // a bundle
	} {
		t.Run(strings.Join(later, ","), func(t *testing.T) {
			simulate(t, func(t testing.TB) {
				c := startThreeGroups(t)
				deliverRootMessages(c.srv)
				subscriber, reader := c.node.dial(), c.node.dial()
				subscriber.do("SUBSCRIBE news")
				subscriber.do("SSUBSCRIBE bar")
				a := fsm.Attempt{From: 2, To: 1, Number: c.groups[2].m.Ownership().LastAttempt + 1, Slots: slots.Range(12182, 12182)}
				c.apply(2, fsm.Leave(a))
				c.apply(2, fsm.Freeze(a))
				c.client.send(append([]string{"SET foo 1"}, later...)...)
				time.Sleep(200 * time.Millisecond)
				reader.expect("EXISTS a bar", ":0")
				if got := subscriber.do("PING"); !strings.Contains(got, "pong") {
					t.Errorf("the subscriber has got %s", got)
				}
				c.apply(2, fsm.Abort(a))
				c.client.expectReplies("+OK")
				for _, line := range later {
					if strings.Contains(line, "PUBLISH") {
						c.client.expectReplies(":1")
					} else {
						c.client.expectReplies("+OK")
					}
				}
			})
		})
	}
}

// After an overflow, a refused write is not repeated. A client that gets no replies must not go on as if the write were applied.
func TestSilentClientIsClosedAfterLostRefusal(t *testing.T) {
	t.Parallel()
	// At later levels the group runs nothing behind a refused write, so there is no large reply.
	for name, level := range map[string]uint64{"old map": fsm.LevelOnce, "spread": fsm.LevelProduction} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t testing.TB) {
				c, spread := startGroupsAtLevel(t, level)
				c.client.expect(`CONFIG SET client-output-buffer-limit "normal 2mb 0 0"`, "+OK")
				source := 0
				if name == "spread" {
					spread()
					source = 2
				}
				c.client.expect("SETRANGE {foo}large 3000000 x", ":3000001")
				refused := slots.Range(15495, 15495) // the slot of the key a
				a := fsm.Attempt{From: source, To: 1, Number: c.groups[source].m.Ownership().LastAttempt + 1, Slots: refused}
				c.apply(source, fsm.Leave(a))
				c.apply(source, fsm.Freeze(a))
				c.client.send("CLIENT REPLY OFF", "SET a 1", "GETEX {foo}large PERSIST", "CLIENT REPLY ON")
				c.client.expectClosed()
			})
		})
	}
}

// A frozen slot takes reads. So a script that runs as a read would miss the refused write before it.
func TestRelayedScriptFollowsRefusal(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := startThreeGroups(t)
		thaw := c.freezeUpperHalf()
		pool := relay.NewPool(0, func(context.Context, string) (net.Conn, error) {
			origin, member := net.Pipe()
			go c.srv.HandleSession("n2", member)
			return origin, nil
		})
		defer pool.Close()
		request := func() (replies string) {
			client := pool.NewClient()
			stream, err := client.Acquire(t.Context(), relay.Route{Group: 2, Members: []string{"n1"}})
			if err != nil {
				t.Fatal(err)
			}
			defer client.Release(2, stream)
			commands := resp.AppendCommand(nil, bytes.Fields([]byte("SET foo 1")))
			commands = resp.AppendCommand(commands, bytes.Fields([]byte("EVAL return(redis.call('exists',KEYS[1])) 1 foo")))
			commands = resp.AppendCommand(commands, bytes.Fields([]byte("INCR foo")))
			u := c.m.Access().Users.Named(acl.Default)
			stream.Send(&relay.Header{Group: 2, User: u.Name(), Generation: u.Generation(), Protocol: 2}, commands)
			for {
				p, ok := stream.Next()
				switch {
				case !ok:
					<-stream.Arrivals()
				case p.Kind == relay.Reply:
					replies += string(p.Data)
				default:
					return replies
				}
			}
		}
		if got := request(); got != relayedRefusal+relayedRefusal+relayedRefusal {
			t.Errorf("while the slot is frozen: %q", got)
		}
		thaw()
		if got := request(); got != "+OK\r\n:1\r\n:2\r\n" {
			t.Errorf("afterwards: %q", got)
		}
	})
}

// dyingMember is a cluster whose streams to the member break after the replies to a request, before its result.
type dyingMember struct{ relayingTo }

func (c dyingMember) DialSession(context.Context, string) (net.Conn, error) {
	origin, member := net.Pipe()
	go c.member.HandleSession("n2", withoutResult{member})
	return origin, nil
}

type withoutResult struct{ net.Conn }

func (c withoutResult) Write(b []byte) (int, error) {
	replies, _, hasResult := bytes.Cut(b, []byte(">2\r\n$6\r\nresult\r\n"))
	if !hasResult {
		return c.Conn.Write(b)
	}
	n, _ := c.Conn.Write(replies)
	_ = c.Close()
	return n, net.ErrClosed
}

// A member dies just after it has sent a reply. Later commands must still follow the script's message and its time.
func TestRelayedReplyHasItsPosition(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		origin, member := startRelay(t)
		setCluster(origin.srv, dyingMember{relayingTo{origin, member.srv}})
		origin.node.dial().do("SUBSCRIBE news")
		origin.client.expect(`EVAL "redis.call('set',KEYS[1],1) redis.call('time') redis.call('publish','news',1) return 7" 1 foo`, ":7")
		past, m := &origin.srv.groups.Past, member.groups[2].m
		index, _ := m.Applied()
		if got, want := past.Causes(func(group int) bool { return group == 2 }), binary.AppendUvarint([]byte{2}, index); got != string(want) {
			t.Errorf("later messages follow %v, want %v", []byte(got), want)
		}
		if got, want := past.Time(), m.LastTime(); got != want {
			t.Errorf("later scripts follow the time %d, want %d", got, want)
		}
	})
}

// TestHeldMessagesEndWithTheirSubscribers: a node drops messages while it has no subscriber. So the next one must not get the earlier messages
// that were still waiting for a group.
func TestHeldMessagesEndWithTheirSubscribers(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		groups := startThreeGroups(t)
		publish := func(message string, a logitem.Arrival) {
			groups.apply(0, logitem.Header{Arrival: a}.Append(nil, [][]byte{[]byte("publish"), []byte("c"), []byte(message)}))
			synctest.Wait()
		}
		first, second := groups.node.dial(), groups.node.dial()
		first.expect("subscribe c", "[subscribe c :1]")
		back := make(chan struct{})
		groups.onRead(func(ctx context.Context, group int) error {
			if group == 0 {
				return nil
			}
			select {
			case <-back:
				return nil
			case <-ctx.Done():
				return ctx.Err()
			}
		})
		var past causal.Past
		past.NoteEntry(1, 1000)
		publish("held", logitem.Arrival{Causes: past.Causes(func(int) bool { return true })})
		time.Sleep(200 * time.Millisecond)
		second.send("subscribe c")
		time.Sleep(1900 * time.Millisecond) // it waits for two seconds, so the node is without a subscriber only for a moment
		first.expect("quit", "+OK")
		synctest.Wait()
		publish("dropped", logitem.Arrival{})
		second.expectReplies("[subscribe c :1]")
		close(back)
		publish("later", logitem.Arrival{})
		second.expectReplies("[message c later]")
	})
}
