package server

import (
	"bytes"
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

// set changes the cluster while it is locked.
func (f *fakeCluster) set(change func(f *fakeCluster)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change(f)
}

func TestOutcomes(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t, "request-timeout", "10")
		c := n.dial()
		c.expect("set a 1", "+OK")
		for _, step := range []struct {
			err  fakeError
			want string
		}{
			{fakeError{unknown: true}, errs.Uncertain},
			{fakeError{queueFull: true}, errs.MovingOn},
			{fakeError{tooLarge: true}, errs.ItemLength},
			{fakeError{}, errs.NoLeader},
		} {
			n.cluster.set(func(f *fakeCluster) { f.propose = &step.err })
			c.send("get a", "set a 2", "incr a", "ping")
			for _, want := range []string{"1", "-" + step.want, "-" + step.want, "+PONG"} {
				if got := c.read(); got != want {
					t.Errorf("%+v: got %q, want %q", step.err, got, want)
				}
			}
		}
		n.cluster.set(func(f *fakeCluster) { f.propose = nil })
		c.expect("get a", "1")
		n.cluster.set(func(f *fakeCluster) { f.readIndex = &fakeError{} })
		c.expect("get a", "-"+errs.NoLeader)
		n.cluster.set(func(f *fakeCluster) { f.readIndex = &fakeError{unknown: true} })
		c.expect("get a", "-"+errs.ReadWait)
	})
}

// TestUncertainRunIsAbandoned: the outcome of an entry is unknown to a session, and the entry is applied later. The session must
// not reuse the buffers of that entry, so that its late replies do not reach the client.
func TestUncertainRunIsAbandoned(t *testing.T) {
	t.Parallel()
	n := start(t)
	c := n.dial()
	n.cluster.set(func(f *fakeCluster) { f.propose, f.applyAnyway = &fakeError{unknown: true}, true })
	c.send("echo first", "set a 1", "set b 2", "echo last")
	c.expectReplies("first", "-"+errs.Uncertain, "-"+errs.Uncertain, "last")
	n.cluster.set(func(f *fakeCluster) { f.propose, f.applyAnyway = nil, false })
	c.send("mget a b", "set a 3", "get a")
	c.expectReplies("[1 2]", "+OK", "3")
}

// follower starts a leader, and a node that forwards writes to it.
func follower(t testing.TB, settings ...string) (leader, follows *node) {
	leader = start(t)
	leader.dial().expect("ping", "+PONG")
	follows = start(t, settings...)
	follows.cluster.follows.Store(true)
	follows.cluster.set(func(f *fakeCluster) {
		f.peer = leader.srv
		f.status.NodeID, f.status.State, f.status.LeaderID = "n1", "follower", "n1"
	})
	// The follower applies the leader's address, which it would get from the log.
	for i, it := range [][]byte{fsm.SetNode("n1", "127.0.0.1:7001")} {
		follows.cluster.m.Apply(uint64(i+2), 1, 1, 1, [][]byte{it}, nil)
	}
	return leader, follows
}

func TestForwardedWrites(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		leader, f := follower(t, "read-consistency", "session")
		c := f.dial()
		c.send("set a 1", "incr a", "hset a f v", "select 2", "set b 3", "nosuch")
		c.expectReplies("+OK", ":2", "-WRONGTYPE Operation against a key holding the wrong kind of value", "+OK", "+OK",
			"-ERR unknown command 'nosuch', with args beginning with: ")
		l := leader.dial()
		l.expect("get a", "2")
		l.send("select 2", "get b")
		if l.read(); l.read() != "3" {
			t.Error("the forwarded write did not use the selected database")
		}
		c.do("get a")
		f.cluster.mu.Lock()
		if len(f.cluster.read) != 1 || f.cluster.read[0] != "WaitApplied 3" {
			t.Errorf("the read after the writes waited with %q, want once for the last write", f.cluster.read)
		}
		f.cluster.mu.Unlock()
		c.do("get a")
		f.cluster.mu.Lock()
		if len(f.cluster.read) != 1 {
			t.Errorf("the next read waited again, with %q", f.cluster.read[1:])
		}
		f.cluster.mu.Unlock()
		if got := c.do("info commandstats"); !strings.Contains(got, "cmdstat_hset:calls=1,") || !strings.Contains(got, "rejected_calls=0,failed_calls=1") {
			t.Errorf("INFO does not count the failed command:\n%s", got)
		}
		c.expect("config set request-timeout 10", "+OK")
		leader.cluster.set(func(f *fakeCluster) { f.propose = &fakeError{queueFull: true} })
		c.expect("set a 1", "-"+errs.MovingOn)
		leader.cluster.set(func(f *fakeCluster) { f.propose = &fakeError{} })
		c.expect("set a 1", "-"+errs.NoLeader)
		leader.cluster.set(func(f *fakeCluster) { f.propose = &fakeError{unknown: true} })
		c.expect("set a 1", "-"+errs.Uncertain)
		f.cluster.set(func(f *fakeCluster) { f.forward = &fakeError{} })
		c.expect("set a 1", "-"+errs.NoLeader)
		f.cluster.set(func(f *fakeCluster) { f.forward = &fakeError{unknown: true} })
		c.expect("set a 1", "-"+errs.Uncertain)
	})
}

// TestRefusedWritesAreRepeated: the cluster has no leader for a while, or the leader takes nothing at the moment. Writes must wait,
// in order, and the client must not notice.
func TestRefusedWritesAreRepeated(t *testing.T) {
	t.Parallel()
	leader := start(t)
	f := leader.follower()
	for name, n := range map[string]*node{"leader": leader, "follower": f} {
		for _, refusal := range []*fakeError{{}, {queueFull: true}} {
			c := n.dial()
			leader.cluster.set(func(f *fakeCluster) { f.propose = refusal })
			f.cluster.set(func(f *fakeCluster) { f.forward = &fakeError{} })
			c.send("set a 1", "incr a", "multi", "incr a", "exec", `eval "return redis.call('incr','a')" 0`, "rpush l v", "blpop l 0", "config set maxmemory 0")
			time.Sleep(5 * time.Millisecond) // the test is right whatever happens meanwhile
			f.cluster.set(func(f *fakeCluster) { f.forward = nil })
			time.Sleep(5 * time.Millisecond)
			leader.cluster.set(func(f *fakeCluster) { f.propose = nil })
			t.Log(name, refusal)
			c.expectReplies("+OK", ":2", "+OK", "+QUEUED", "[:3]", ":4", ":1", "[l v]", "+OK")
		}
	}
}

func TestForwardedConfigSet(t *testing.T) {
	t.Parallel()
	leader, f := follower(t)
	c := f.dial()
	c.expect("config set hash-max-ziplist-entries 7", "+OK")
	leader.dial().expect("config get hash-max-listpack-entries", "[hash-max-listpack-entries 7]")
}

func TestReplicaWrites(t *testing.T) {
	t.Parallel()
	_, f := follower(t, "replica-writes", "moved")
	c := f.dial()
	c.send("set a 1", "set b 1", "flushall")
	c.expectReplies("-MOVED 15495 127.0.0.1:7001", "-MOVED 3300 127.0.0.1:7001", "-MOVED 0 127.0.0.1:7001")
	c.expect("config set replica-writes readonly", "+OK")
	c.expect("set a 1", "-"+errs.ReadOnly)
	c.expect("config set replica-writes forward", "+OK")
	c.expect("set a 1", "+OK")
}

func TestReadLevels(t *testing.T) {
	t.Parallel()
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
		f.cluster.set(func(f *fakeCluster) { f.read = nil })
		c.send("get a", "get b", "mget a b")
		for range 3 {
			c.read()
		}
		f.cluster.set(func(f *fakeCluster) {
			if got := strings.Join(f.read, ","); got != step.waits && !strings.HasPrefix(got, step.waits+","+step.waits) {
				t.Errorf("with consistency %s, the reads waited with %q, want %q", step.level, got, step.waits)
			}
		})
	}
	c.expect("raft consistency default", "+OK")
	c.expect("raft consistency", "linearizable")
	c.expect("config set read-consistency bounded:5", "+OK")
	c.expect("raft consistency", "bounded:5")
	c.expect("config set read-consistency bounded:x", "-ERR CONFIG SET failed (possibly related to argument 'read-consistency') - "+consistency.ErrLevel.Error())
}

// TestDueKeyIsGone: a linearizable read must not return a key that has expired by the leader's clock, even if no entry was
// written since.
func TestDueKeyIsGone(t *testing.T) {
	t.Parallel()
	c := start(t).dial()
	c.expect("set a 1 px 20", "+OK")
	redistest.Eventually(t, "the key to expire", func() bool { return c.do("get a") == "(nil)" })
	c.expect("dbsize", ":0")
}

// The members of a sealed group drop it at any moment. A write that its leader took then would never get an outcome.
func TestSealedGroupTakesNoWrites(t *testing.T) {
	t.Parallel()
	c := startThreeGroups(t)
	c.move(slots.Range(0, 8191), 1, 2)
	c.apply(1, fsm.Seal())
	f := forward.Frame{Group: 1, Node: "n2", Client: 7, User: "default", ACLIndex: math.MaxUint64, Protocol: 2,
		Items: [][]byte{logitem.Append(nil, 0, bytes.Fields([]byte("incr bar")))}}
	var a forward.Answer
	if err := a.Decode(c.srv.HandleForward(t.Context(), 1, "n2", f.Append(nil))); err != nil || a.Outcome != forward.NotApplied {
		t.Errorf("the answer is %+v, %v, want NotApplied", a, err)
	}
}

func TestHandleForwardRefuses(t *testing.T) {
	t.Parallel()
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
}
