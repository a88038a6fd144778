package server

import (
	"bytes"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/server/consistency"
	"github.com/redraftdb/redraft/server/forward"
	"github.com/redraftdb/redraft/server/internal/errs"
)

func TestOutcomes(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t, "request-timeout", "10")
		c := n.dial()
		c.expect("set a 1", "+OK")
		for _, step := range []struct {
			err  clusterError
			want string
		}{
			{clusterError{unknown: true}, errs.Uncertain},
			{clusterError{queueFull: true}, errs.MovingOn},
			{clusterError{tooLarge: true}, errs.ItemLength},
			{clusterError{}, errs.NoLeader},
		} {
			n.cluster.failProposals(&step.err)
			c.send("get a", "set a 2", "incr a", "ping")
			for _, want := range []string{"1", "-" + step.want, "-" + step.want, "+PONG"} {
				if got := c.read(); got != want {
					t.Errorf("%+v: got %q, want %q", step.err, got, want)
				}
			}
		}
		n.cluster.failProposals(nil)
		c.expect("get a", "1")
		n.cluster.failReads(&clusterError{})
		c.expect("get a", "-"+errs.NoLeader)
		n.cluster.failReads(&clusterError{unknown: true})
		c.expect("get a", "-"+errs.ReadWait)
	})
}

// TestUncertainRunIsAbandoned: the outcome of an entry is unknown to a session, and the entry is applied later. The session must
// not reuse the buffers of that entry, so that its late replies do not reach the client.
func TestUncertainRunIsAbandoned(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		c := n.dial()
		n.cluster.hideOutcomes()
		c.send("echo first", "set a 1", "set b 2", "echo last")
		c.expectReplies("first", "-"+errs.Uncertain, "-"+errs.Uncertain, "last")
		n.cluster.failProposals(nil)
		c.send("mget a b", "set a 3", "get a")
		c.expectReplies("[1 2]", "+OK", "3")
	})
}

// follower starts a leader whose address for clients is 127.0.0.1:7001, and a follower with the settings.
func follower(t testing.TB, settings ...string) (leader, follows *node) {
	leader = start(t)
	leader.cluster.applyItems(fsm.SetNode("n1", "127.0.0.1:7001"))
	return leader, leader.follower(settings...)
}

func TestForwardedWrites(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		leader, f := follower(t, "read-consistency", "session")
		f.lagBehind()
		c := f.dial()
		c.send("set a 1", "incr a", "hset a f v", "select 2", "set b 3", "nosuch")
		c.expectReplies("+OK", ":2", "-WRONGTYPE Operation against a key holding the wrong kind of value", "+OK", "+OK",
			"-ERR unknown command 'nosuch', with args beginning with: ")
		l := leader.dial()
		l.expect("get a", "2")
		l.send("select 2", "get b")
		l.read()
		if l.read() != "3" {
			t.Error("the forwarded write did not use the selected database")
		}
		waits := f.cluster.recordWaits()
		c.do("get a")
		if got := waits(); len(got) != 1 || got[0] != fmt.Sprint("WaitApplied ", leader.applied()) {
			t.Errorf("the read after the writes waited with %q, want once for the last write", got)
		}
		waits = f.cluster.recordWaits()
		c.do("get a")
		if got := waits(); len(got) > 0 {
			t.Errorf("the next read waited again, with %q", got)
		}
		if got := c.do("info commandstats"); !strings.Contains(got, "cmdstat_hset:calls=1,") || !strings.Contains(got, "rejected_calls=0,failed_calls=1") {
			t.Errorf("INFO does not count the failed command:\n%s", got)
		}
		c.expect("config set request-timeout 10", "+OK")
		leader.cluster.failProposals(&clusterError{queueFull: true})
		c.expect("set a 1", "-"+errs.MovingOn)
		leader.cluster.failProposals(&clusterError{})
		c.expect("set a 1", "-"+errs.NoLeader)
		leader.cluster.failProposals(&clusterError{unknown: true})
		c.expect("set a 1", "-"+errs.Uncertain)
		f.cluster.failForwards(&clusterError{})
		c.expect("set a 1", "-"+errs.NoLeader)
		f.cluster.failForwards(&clusterError{unknown: true})
		c.expect("set a 1", "-"+errs.Uncertain)
	})
}

// TestRefusedWritesAreRepeated: the cluster has no leader for a while, or the leader takes nothing at the moment. Writes must wait,
// in order, and the client must not notice.
func TestRefusedWritesAreRepeated(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		leader := start(t)
		f := leader.follower()
		for name, n := range map[string]*node{"leader": leader, "follower": f} {
			for _, refusal := range []*clusterError{{}, {queueFull: true}} {
				c := n.dial()
				leader.cluster.failProposals(refusal)
				f.cluster.failForwards(&clusterError{})
				c.send("set a 1", "incr a", "multi", "incr a", "exec", `eval "return redis.call('incr','a')" 0`, "rpush l v", "blpop l 0", "config set maxmemory 0")
				time.Sleep(5 * time.Millisecond) // the test is right whatever happens meanwhile
				f.cluster.failForwards(nil)
				time.Sleep(5 * time.Millisecond)
				leader.cluster.failProposals(nil)
				t.Log(name, refusal)
				c.expectReplies("+OK", ":2", "+OK", "+QUEUED", "[:3]", ":4", ":1", "[l v]", "+OK")
			}
		}
	})
}

func TestForwardedConfigSet(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		leader, f := follower(t)
		c := f.dial()
		c.expect("config set hash-max-ziplist-entries 7", "+OK")
		leader.dial().expect("config get hash-max-listpack-entries", "[hash-max-listpack-entries 7]")
	})
}

func TestReplicaWrites(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		_, f := follower(t, "replica-writes", "moved")
		c := f.dial()
		c.send("set a 1", "set b 1", "flushall")
		c.expectReplies("-MOVED 15495 127.0.0.1:7001", "-MOVED 3300 127.0.0.1:7001", "-MOVED 0 127.0.0.1:7001")
		c.expect("config set replica-writes readonly", "+OK")
		c.expect("set a 1", "-"+errs.ReadOnly)
		c.expect("config set replica-writes forward", "+OK")
		c.expect("set a 1", "+OK")
	})
}

func TestReadLevels(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		_, f := follower(t)
		c := f.dial()
		for _, step := range []struct{ level, waits string }{
			{"stale", ""},
			{"bounded:250", "WaitFresh 250ms"},
			{"session", ""},
			{"linearizable", "WaitLinearizable strict=false"},
			{"linearizable-strict", "WaitLinearizable strict=true"},
		} {
			c.expect("raft consistency "+step.level, "+OK")
			waits := f.cluster.recordWaits()
			c.send("get a", "get b", "mget a b")
			for range 3 {
				c.read()
			}
			if got := strings.Join(waits(), ","); got != step.waits && !strings.HasPrefix(got, step.waits+","+step.waits) {
				t.Errorf("with consistency %s, the reads waited with %q, want %q", step.level, got, step.waits)
			}
		}
		c.expect("raft consistency default", "+OK")
		c.expect("raft consistency", "linearizable")
		c.expect("config set read-consistency bounded:5", "+OK")
		c.expect("raft consistency", "bounded:5")
		c.expect("config set read-consistency bounded:x", "-ERR CONFIG SET failed (possibly related to argument 'read-consistency') - "+consistency.ErrLevel.Error())
	})
}

// TestDueKeyIsGone: a linearizable read must not return a key that has expired by the leader's clock, even if no entry was
// written since.
func TestDueKeyIsGone(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := start(t).dial()
		c.expect("set a 1 px 20", "+OK")
		redistest.Eventually(t, "the key to expire", func() bool { return c.do("get a") == "(nil)" })
		c.expect("dbsize", ":0")
	})
}

// The members of a sealed group drop it at any moment. A write that its leader took then would never get an outcome.
func TestSealedGroupTakesNoWrites(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := startThreeGroups(t)
		c.move(slots.Range(0, 8191), 1, 2)
		c.apply(1, fsm.Seal())
		f := forward.Frame{Group: 1, Node: "n2", Client: 7, User: "default", ACLIndex: math.MaxUint64, Protocol: 2,
			Items: [][]byte{logitem.Append(nil, 0, bytes.Fields([]byte("incr bar")))}}
		var a forward.Answer
		if err := a.Decode(c.srv.HandleForward(t.Context(), 1, "n2", f.Append(nil))); err != nil || a.Outcome != forward.NotApplied {
			t.Errorf("the answer is %+v, %v, want NotApplied", a, err)
		}
	})
}

func TestHandleForwardRefuses(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		good := forward.Frame{Node: "n2", User: "default", Protocol: 2, Request: 5, Items: [][]byte{logitem.Append(nil, 0, [][]byte{[]byte("set"), []byte("a"), []byte("1")})}}
		for name, call := range map[string]func() []byte{
			"garbage":       func() []byte { return n.srv.HandleForward(t.Context(), 0, "n2", []byte("garbage")) },
			"another group": func() []byte { return n.srv.HandleForward(t.Context(), 1, "n2", good.Append(nil)) },
			"another node":  func() []byte { return n.srv.HandleForward(t.Context(), 0, "n3", good.Append(nil)) },
		} {
			var a forward.Answer
			if err := a.Decode(call()); err != nil || a.Outcome != forward.NotApplied {
				t.Errorf("%s: the answer is %+v, %v, want NotApplied", name, a, err)
			}
		}
		var a forward.Answer
		if err := a.Decode(n.srv.HandleForward(t.Context(), 0, "n2", good.Append(nil))); err != nil || a.Outcome != forward.Applied || a.Request != 5 || string(a.Replies) != "+OK\r\n" {
			t.Errorf("the answer to a valid frame is %+v, %v", a, err)
		}
	})
}
