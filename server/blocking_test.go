package server

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// waitBlocked waits until the given number of the node's clients are blocked.
func (n *node) waitBlocked(want int) {
	n.t.Helper()
	redistest.Eventually(n.t, fmt.Sprintf("%d blocked clients", want), func() bool { return blockedCount(n.srv) == int64(want) })
}

func TestBlockingOnLeaderAndFollower(t *testing.T) {
	t.Parallel()
	onLeaderAndFollower(t, func(t testing.TB, leader, n *node) {
		c, other := n.dial(), leader.dial()
		other.expect("flushall", "+OK")
		c.expect("blpop list 0.01", "(nil)")
		other.expect("rpush list a", ":1")
		c.expect("blpop list 0", "[list a]")
		c.expect("blpop list x", "-ERR timeout is not a float or out of range")
		c.send("echo before", "blpop nothing list 0", "echo behind")
		if got := c.read(); got != "before" {
			t.Fatalf("got %s, want before", got)
		}
		n.waitBlocked(1)
		if line := n.dial().do("client list"); !strings.Contains(line, "flags=b ") || !strings.Contains(line, "cmd=blpop") {
			t.Errorf("CLIENT LIST: %s", line)
		}
		if info := n.dial().do("info clients"); !strings.Contains(info, "blocked_clients:1\r\n") {
			t.Errorf("INFO: %s", info)
		}
		other.expect("rpush list b", ":1")
		c.expectReplies("[list b]", "behind")
		c.expect("get list", "(nil)")
		c.send("hello 3", "blmove list to left left 0.01", "client reply off", "blpop list 0.01", "client reply on")
		c.read()
		c.expectReplies("(nil)", "+OK")
		n.waitBlocked(0)
	})
}

// TestBlockingClientHangsUp: a client disconnects or is killed while it is blocked. What it waited for must remain for other
// clients, and the rest of its pipeline must not be executed.
func TestBlockingClientHangsUp(t *testing.T) {
	t.Parallel()
	onLeaderAndFollower(t, func(t testing.TB, leader, n *node) {
		other, id := leader.dial(), n.cluster.Status(0).NodeID
		for i, leave := range []func(c *client){
			func(c *client) { c.conn.Close() },
			func(*client) {
				killer := n.dial()
				killer.expect("client kill type normal skipme yes", ":1")
				killer.conn.Close()
			},
		} {
			c := n.dial()
			c.send("blpop list 0", "set never 1")
			n.waitBlocked(1)
			if i == 1 {
				other.conn.Close()
				other = nil
				redistest.Eventually(t, "one session to be left", func() bool { return clientCount(n.srv) == 1 })
			}
			leave(c)
			redistest.Eventually(t, "the command to stop waiting", func() bool { return !leader.cluster.m.Waits(id, 0) })
			n.waitBlocked(0)
			if other == nil {
				other = leader.dial()
			}
			other.expect("rpush list x", ":1")
			other.expect("lpop list", "x")
			other.expect("get never", "(nil)")
		}
		other.conn.Close()
		redistest.Eventually(t, "all sessions to end", func() bool { return clientCount(leader.srv) == 0 })
	})
}

func TestClientUnblock(t *testing.T) {
	t.Parallel()
	onLeaderAndFollower(t, func(t testing.TB, leader, n *node) {
		replicas := ":0"
		if n != leader {
			replicas = ":1"
		}
		c, other := n.dial(), n.dial()
		id := strings.TrimPrefix(c.do("client id"), ":")
		for _, step := range []struct{ wait, how, counted, want string }{
			{"blpop list 0", "", ":1", "(nil)"},
			{"blpop list 0", "timeout", ":1", "(nil)"},
			{"blmove list to left left 0", "error", ":1", "-" + errs.Unblocked},
			{"wait 3 0", "", ":1", replicas},
			{"wait 3 0", "error", ":1", "-" + errs.Unblocked},
		} {
			c.send(step.wait)
			n.waitBlocked(1)
			other.expect("client unblock "+id+" "+step.how, step.counted)
			if got := c.read(); got != step.want {
				t.Errorf("%s: got %s, want %s", step.wait, got, step.want)
			}
			n.waitBlocked(0)
		}
		other.expect("client unblock "+id, ":0")
		other.expect("client unblock 999", ":0")
		other.expect("client unblock -1", ":0")
		other.expect("client unblock x", "-"+errs.NotInteger)
		other.expect("client unblock 1 foo", "-ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR")
	})
}

// TestBlockingAcrossTerms: blocked commands must go on waiting when the leader changes.
func TestBlockingAcrossTerms(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		leader := start(t)
		n := leader.follower()
		leader.promote(n)
		c, d := n.dial(), leader.dial()
		c.send("blpop list 0")
		n.waitBlocked(1)
		d.send("blpop list 0")
		leader.waitBlocked(1)
		for i, change := range [][2]*node{{leader, n}, {n, leader}, {leader, n}} {
			change[0].transferTo(change[1])
			leader.dial().expect("incr other", fmt.Sprint(":", i+1))
			redistest.Eventually(t, "both nodes to say that they are there", func() bool { return len(leader.cluster.m.Served()) == 2 })
		}
		leader.dial().expect("rpush list x y z", ":3")
		c.expectReplies("[list x]")
		d.expectReplies("[list y]")
		c.expect("lpop list", "z")
	})
}

// TestTimeoutIsNotEarly: a new leader's clock is an hour ahead. A blocked command must wait for as long as the client wants.
func TestTimeoutIsNotEarly(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		c := n.dial()
		began := time.Now()
		c.send("blpop list 0.3")
		n.waitBlocked(1)
		n.cluster.applier.set(func(a *testApplier) { a.clockJump = time.Hour })
		n.cluster.applyItems()
		c.expectReplies("(nil)")
		if took := time.Since(began); took < 300*time.Millisecond {
			t.Errorf("the reply came after %v, want 300ms", took)
		}
	})
}

// TestClientLeavesWithoutLeader: a client that waits disconnects while there is no leader. Its node knows that, so nothing must be given to
// the client when there is a leader again.
func TestClientLeavesWithoutLeader(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		leader := start(t)
		n := leader.follower()
		leader.promote(n)
		gone, c := n.dial(), n.dial()
		gone.send("blpop list 0")
		c.send("blpop other 0")
		n.waitBlocked(2)
		n.cluster.failForwards(&clusterError{})
		n.cluster.failProposals(&clusterError{})
		gone.conn.Close()
		n.waitBlocked(1)
		redistest.Eventually(t, "the session to end", func() bool { return clientCount(n.srv) == 1 })
		leader.transferTo(n)
		n.transferTo(leader)
		d := leader.dial()
		d.expect("rpush list x", ":1")
		n.cluster.failForwards(nil)
		d.expect("rpush other y", ":1")
		c.expectReplies("[other y]")
		d.expect("lrange list 0 -1", "[x]")
	})
}

// TestNodeAway: a node does not answer the leader. Its clients must be passed over, and served when it is back.
func TestNodeAway(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		leader := start(t)
		n := leader.follower()
		c, other := n.dial(), leader.dial()
		c.send("blpop list 0")
		n.waitBlocked(1)
		n.cluster.failForwards(&clusterError{})
		leader.cluster.setMembers(Member{ID: "n1"}, Member{ID: "n2", Silent: true})
		redistest.Eventually(t, "the node to be away", func() bool { return len(leader.cluster.m.Served()) == 0 })
		other.expect("rpush list x", ":1")
		other.expect("llen list", ":1")
		leader.cluster.setMembers()
		n.cluster.failForwards(nil)
		c.expectReplies("[list x]")
	})
}

// TestBlockingStop: a server stops. Its waiting clients must have left the log before their connections are closed, and get no reply.
func TestBlockingStop(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		leader := start(t)
		n := leader.follower()
		c := n.dial()
		c.send("blpop list 0")
		n.waitBlocked(1)
		if err := n.srv.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		if leader.cluster.m.Waits("n2", 0) {
			t.Error("the command still waits")
		}
		c.expectClosed()
	})
}

// TestHalfClosedWait: a client closes its side of the connection while it waits. It must get the end of the stream, and no reply.
func TestHalfClosedWait(t *testing.T) {
	t.Parallel()
	n := start(t)
	for _, command := range []string{"blpop list 0", "bzpopmin set 0", "xread block 0 streams s $", "wait 3 0"} {
		c := n.dial()
		c.send("echo first", command)
		c.expectReplies("first")
		n.waitBlocked(1)
		c.closeWrite()
		c.expectClosed()
		n.waitBlocked(0)
	}
}

// TestBlockingUncertain: the outcome of a proposed blocking command is unknown. The connection must be closed, and the command must not
// remain blocked in the log.
func TestBlockingUncertain(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t, "request-timeout", "10")
		c := n.dial()
		n.cluster.hideOutcomes()
		c.send("echo first", "blpop list 0")
		c.expectReplies("first")
		c.expectClosed()
		n.cluster.failProposals(nil)
		redistest.Eventually(t, "the command to stop waiting", func() bool { return !n.cluster.m.Waits("n1", 0) })
		n.dial().expect("rpush list x", ":1")
		n.cluster.hideOutcomes()
		c = n.dial()
		c.expect("blpop list 0", "[list x]") // the command was applied nevertheless, so its reply is known
		n.cluster.failProposals(&clusterError{queueFull: true})
		c.expect("blpop list 0", "-"+errs.MovingOn)
		n.cluster.failProposals(nil)
		c.expect("get list", "(nil)")
	})
}

// TestUncertainPopIsDelivered: the leader's answer is lost, and the node learns only later that the command has popped an element.
func TestUncertainPopIsDelivered(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		c, producer := n.dial(), n.dial()
		n.cluster.hideOutcomes()
		n.cluster.onRead(func(context.Context, int) error {
			time.Sleep(time.Second)
			return nil
		})
		c.send("blpop list 0")
		time.Sleep(time.Second / 2)
		n.cluster.failProposals(nil)
		producer.expect("rpush list x", ":1")
		c.expectReplies("[list x]")
	})
}

// TestAbandonedBlockingCommands: the log contains a blocked command of a client that is gone, because its node has restarted. The node
// must remove it.
func TestAbandonedBlockingCommands(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		item := fsm.Blocking(logitem.Origin{Node: "n1", Incarnation: 1}, 0, [][]byte{[]byte("BLPOP"), []byte("list"), []byte("0")})
		n.cluster.applyItems(item)
		redistest.Eventually(t, "the command of the node's previous run to be removed", func() bool { return !n.cluster.m.Waits("n1", 0) })
	})
}

// TestSilentNode: a member has been silent for long, and the feature level is too early for NodeAway. The commands of its clients must be
// removed.
func TestSilentNode(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := startAtLevel(t, config.New(), 2)
		n.cluster.setMembers(Member{ID: "n1"}, Member{ID: "n2", Known: true, Contact: time.Hour})
		n.srv.Attach(n.cluster)
		n.srv.Ready()
		item := fsm.Blocking(logitem.Origin{Node: "n2", Incarnation: 1}, 0, [][]byte{[]byte("BLPOP"), []byte("list"), []byte("0")})
		n.cluster.applyItems(item)
		redistest.Eventually(t, "the command to be removed", func() bool { return !n.cluster.m.Waits("n2", 0) })
	})
}

// TestLateBlockingCommand: a blocking command reaches the log after its session has given it up. It must not remain there.
func TestLateBlockingCommand(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		origin := logitem.Origin{Node: "n1", Incarnation: n.cluster.Status(0).Incarnation, Session: 99, Request: 1}
		item := fsm.Blocking(origin, 0, [][]byte{[]byte("BLPOP"), []byte("list"), []byte("0")})
		n.cluster.applyItems(item)
		redistest.Eventually(t, "the command to be removed", func() bool { return !n.cluster.m.Waits("n1", 0) })
	})
}

func TestBlockingWithoutALeader(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t, "request-timeout", "1000")
		c := n.dial()
		c.send("blpop list 0")
		n.waitBlocked(1)
		n.cluster.changeStatus(func(s *Status) { s.LeaderID = "" })
		c.expectClosed()
	})
}

func TestBlockingIsRefused(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		leader := start(t)
		n := leader.follower()
		c := n.dial()
		c.expect("config set replica-writes readonly", "+OK")
		c.expect("blpop list 0", "-"+errs.ReadOnly)
		c.expect("multi", "+OK")
		c.expect("set a 1", "-"+errs.ReadOnly)
		c.expect("exec", "-"+errs.ExecAbort)
		c.expect("multi", "+OK")
		c.expect("get a", "+QUEUED")
		c.expect("exec", "[(nil)]")
		c.expect("config set replica-writes moved request-timeout 10", "+OK")
		c.expect("blpop list 0", "-"+errs.NoLeader)
	})
}

// TestXreadAtCutOffNode: a reader must not wait for ever at a node that gets no entries, unless it accepts stale reads.
func TestXreadAtCutOffNode(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		leader := start(t)
		n := leader.follower()
		c, stale := n.dial(), n.dial()
		stale.expect("raft consistency stale", "+OK")
		c.send("xread block 0 streams s $")
		stale.send("xread block 0 streams s $")
		n.waitBlocked(2)
		n.cluster.changeStatus(func(s *Status) { s.LeaderID = "" })
		c.expectClosed()
		leader.dial().expect("xadd s 1-1 a b", "1-1")
		stale.expectReplies("[[s [[1-1 [a b]]]]]")
	})
}

// TestBlockingXread: XREAD BLOCK must wait on the client's node without an entry in the log, and return as soon as this node has
// applied a matching XADD.
func TestBlockingXread(t *testing.T) {
	t.Parallel()
	onLeaderAndFollower(t, func(t testing.TB, leader, n *node) {
		c, other := n.dial(), leader.dial()
		other.expect("del s", ":0")
		c.expect("xread block 1 streams s $", "(nil)")
		c.expect("xread block x streams s $", "-ERR timeout is not an integer or out of range")
		c.send("echo before", "xread block 0 streams other s $ $", "echo behind")
		if got := c.read(); got != "before" {
			t.Fatalf("got %s, want before", got)
		}
		n.waitBlocked(1)
		before := leader.applied()
		other.expect("xadd s 1-1 a b", "1-1")
		if leader.applied() != before+1 {
			t.Error("the blocked XREAD added an entry to the log")
		}
		c.expectReplies("[[s [[1-1 [a b]]]]]", "behind")
		c.expect("xread count 1 block 0 streams s 0", "[[s [[1-1 [a b]]]]]")
		id := strings.TrimPrefix(c.do("client id"), ":")
		c.send("xread block 0 streams s $")
		n.waitBlocked(1)
		other.expect("client unblock 999", ":0")
		n.dial().expect("client unblock "+id+" error", ":1")
		c.expectReplies("-" + errs.Unblocked)
		for _, line := range []string{"multi", "xread block 0 streams s $"} {
			c.do(line)
		}
		c.expect("exec", "[(nil)]")
		other.expect("del s", ":1")
	})
}

// TestClientLeavesBeforeRetry: a blocking command must not be sent to the next leader if its client has left meanwhile.
func TestClientLeavesBeforeRetry(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t, "request-timeout", "600000")
		n.dial().expect("rpush jobs one", ":1")
		n.cluster.failProposals(&clusterError{queueFull: true})
		c := n.dial()
		c.send("blpop jobs 0")
		c.closeWrite()
		c.expectClosed()
		n.cluster.failProposals(nil)
		n.dial().expect("llen jobs", ":1")
	})
}
