package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/entry"
	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// These tests deliver messages late, twice, or after their sender has stopped. docs/internals/consensus.md has a table of the cases.

// fakeLeader sends Raft messages to a follower in place of a real leader. The test can send them one by one, in any order.
type fakeLeader struct {
	t        *simtest.T
	c        *testCluster
	f        *testNode
	header   raft.RPCHeader
	term     uint64
	base     uint64 // the last index of the follower's log at the beginning; it is committed
	baseTerm uint64 // the term of the entry at base
}

// newFakeLeader starts a cluster of three nodes, disconnects the leader, and returns a fake leader of the next term. The
// heartbeat timeout is so long that there is no election during the test. The third node is there to answer requests, for example
// for its list of skipped entries.
func newFakeLeader(t *simtest.T) *fakeLeader {
	t.Helper()
	c := newTestCluster(t, 3, func(o *Options) { o.HeartbeatTimeout, o.LeaseTimeout = time.Minute, leaseDefault })
	old, f := c.leader(), c.followers()[0]
	old.put("base=1")
	c.checkEqual()
	redistest.Eventually(t, "the follower to know the commit index", func() bool {
		return f.groups()[0].state.Raft().CommitIndex() == old.groups()[0].state.Raft().LastIndex()
	})
	c.net.cut(old.Addr())
	s := f.Status(0)
	l := &fakeLeader{t: t, c: c, f: f, term: s.Term + 1, base: s.Last, baseTerm: f.groups()[0].stores.Log.Term(s.Last)}
	l.header = raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(old.ID()), Addr: []byte(old.Addr())}
	return l
}

// nextTerm makes the fake leader the leader of the next term.
func (l *fakeLeader) nextTerm() { l.term++ }

// entries returns entries of the given term. Entry i sets key "k<i>" to the term.
func (l *fakeLeader) entries(first, last, term uint64) []*raft.Log {
	var out []*raft.Log
	for i := first; i <= last; i++ {
		data := entry.Append(nil, entry.Head{}, [][]byte{fmt.Appendf(nil, "k%d=%d", i, term)})
		out = append(out, &raft.Log{Index: i, Term: term, Type: raft.LogCommand, Data: data})
	}
	return out
}

// send sends a message to the follower and returns the response. The test fails if the follower answers with an error.
func (l *fakeLeader) send(command any, data io.Reader) any {
	l.t.Helper()
	a := l.exchange(command, data)
	if a.Error != nil {
		l.t.Fatalf("%T returned the error %v", command, a.Error)
	}
	return a.Response
}

// exchange sends a message to the follower and returns its answer.
func (l *fakeLeader) exchange(command any, data io.Reader) raft.RPCResponse {
	l.t.Helper()
	answer := make(chan raft.RPCResponse, 1)
	l.f.groups()[0].transport.Receive(raft.RPC{Command: command, Reader: data, RespChan: answer})
	select {
	case a := <-answer:
		return a
	case <-time.After(testWait):
		l.t.Fatalf("no answer to %T", command)
		return raft.RPCResponse{}
	}
}

// append sends entries that follow the entry at index prev, whose term is prevTerm.
func (l *fakeLeader) append(prev, prevTerm uint64, entries []*raft.Log, commit uint64) *raft.AppendEntriesResponse {
	l.t.Helper()
	return l.send(&raft.AppendEntriesRequest{RPCHeader: l.header, Term: l.term, PrevLogEntry: prev, PrevLogTerm: prevTerm,
		Entries: entries, LeaderCommitIndex: commit}, nil).(*raft.AppendEntriesResponse)
}

// install sends a snapshot of the state after the entry at index. term is the term of the entries after base.
func (l *fakeLeader) install(index, term uint64) *raft.InstallSnapshotResponse {
	l.t.Helper()
	return l.send(l.snapshot(index, term)).(*raft.InstallSnapshotResponse)
}

// snapshot returns the message and the data that install sends.
func (l *fakeLeader) snapshot(index, term uint64) (*raft.InstallSnapshotRequest, *bytes.Reader) {
	l.t.Helper()
	state := testState{Index: index, Term: term, Values: map[string]string{"base": "1"}}
	for i := l.base + 1; i <= index; i++ {
		state.Values[fmt.Sprintf("k%d", i)] = fmt.Sprint(term)
	}
	raw, err := state.encode()
	if err != nil {
		l.t.Fatal(err)
	}
	members := l.f.groups()[0].state.Raft().GetConfiguration()
	return &raft.InstallSnapshotRequest{RPCHeader: l.header, SnapshotVersion: 1, Term: l.term, LastLogIndex: index,
		LastLogTerm: term, Configuration: raft.EncodeConfiguration(members.Configuration()), ConfigurationIndex: 1,
		Size: int64(len(raw))}, bytes.NewReader(raw)
}

// TestLateSnapshotLosesNothing: a follower has acknowledged entries, and does not know yet that they are committed. Then a
// snapshot that covers only some of them arrives again. If the follower replaced its log with the snapshot, it would lose the
// others.
func TestLateSnapshotLosesNothing(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		l := newFakeLeader(t)
		end := l.base + 200
		if r := l.append(l.base, l.baseTerm, l.entries(l.base+1, end, l.term), l.base+100); !r.Success {
			t.Fatalf("the first entries were refused: %+v", r)
		}
		if r := l.install(l.base+150, l.term); !r.Success {
			t.Errorf("the snapshot was refused, so a leader would send it again and again: %+v", r)
		}
		if r := l.append(end, l.term, nil, end); !r.Success {
			t.Errorf("the follower has lost entries after the snapshot: %+v", r)
		}
		redistest.Eventually(t, "all entries to be applied", func() bool { return l.f.Status(0).Applied == end })
		if got := l.f.machine.get(fmt.Sprintf("k%d", end)); got != fmt.Sprint(l.term) || len(l.f.fatalErrors()) > 0 {
			t.Errorf("k%d = %q, fatal: %v", end, got, l.f.fatalErrors())
		}
	})
}

// header returns the header of Raft messages that this node sends.
func (n *testNode) header() raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(n.ID()), Addr: []byte(n.Addr())}
}

// snapshotMessage returns the message and the data with which a leader sends its newest snapshot.
func (n *testNode) snapshotMessage() (*raft.InstallSnapshotRequest, []byte) {
	n.t.Helper()
	g := n.groups()[0]
	list, err := g.stores.Snapshots.List()
	if err != nil || len(list) == 0 {
		n.t.Fatalf("found %d snapshots (error %v), want at least one", len(list), err)
	}
	meta, r, err := g.stores.Snapshots.Open(list[0].ID)
	if err != nil {
		n.t.Fatal(err)
	}
	defer func() { _ = r.Close() }()
	data, err := io.ReadAll(r)
	if err != nil {
		n.t.Fatal(err)
	}
	return &raft.InstallSnapshotRequest{RPCHeader: n.header(), SnapshotVersion: meta.Version, Term: g.state.Raft().CurrentTerm(),
		LastLogIndex: meta.Index, LastLogTerm: meta.Term, Configuration: raft.EncodeConfiguration(meta.Configuration),
		ConfigurationIndex: meta.ConfigurationIndex, Size: meta.Size}, data
}

// restartIfStopped restarts a node that has reported a fatal error, as the program does for errors with StartAgain.
func (c *testCluster) restartIfStopped(n *testNode) {
	if len(n.fatalErrors()) > 0 {
		c.t.Logf("the node is restarted after %v", n.fatalErrors())
		n.kill()
		c.restart(n, nil)
	}
}

// TestSnapshotOfDeadLeader checks that a late snapshot does not lose an acknowledged write:
//
//  1. A leader sends a snapshot to a follower, and the message is delayed.
//  2. The leader sends the snapshot again, and the follower catches up.
//  3. The third node is disconnected. The leader and the follower store and acknowledge a write.
//  4. The leader stops, and the delayed snapshot arrives.
//
// The follower is now the only running node with the write.
func TestSnapshotOfDeadLeader(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, func(o *Options) { avoidElections(o); o.SnapshotBytes = 1 << 50 })
		f := c.followers()[0]
		c.requireSnapshot(f)
		leader := c.leader(f)
		late, data := leader.snapshotMessage()
		c.net.heal(f.Addr())
		c.checkEqual()
		third := c.nodes[slices.IndexFunc(c.nodes, func(n *testNode) bool { return n != f && n != leader })]
		c.net.cut(third.Addr())
		leader.put("a=acknowledged")
		if late.Term != f.Status(0).Term {
			t.Fatal("there was an election since the snapshot was sent")
		}
		leader.kill()
		c.net.heal(third.Addr())
		var resp raft.InstallSnapshotResponse
		err := third.groups()[0].transport.NetworkTransport.InstallSnapshot(raft.ServerID(f.ID()), raft.ServerAddress(f.Addr()), late, &resp,
			bytes.NewReader(data))
		if err != nil || !resp.Success {
			t.Errorf("the late snapshot: %+v, %v, want success", resp, err)
		}
		time.Sleep(10 * time.Millisecond) // if the snapshot makes the node stop, it does so in this time
		c.restartIfStopped(f)
		if got := c.leader(leader).machine.get("a"); got != "acknowledged" {
			t.Errorf("a = %q on the new leader, want the acknowledged write", got)
		}
		c.restart(leader, nil)
		c.checkEqual()
		if got := leader.machine.get("a"); got != "acknowledged" || strings.Contains(fmt.Sprint(f.fatalErrors()), "snapshot") {
			t.Errorf("a = %q on the old leader, want the acknowledged write; fatal errors of the follower: %v", got, f.fatalErrors())
		}
	})
}

// TestSnapshotTwice: a snapshot arrives a second time, before and after the follower has received more entries. It must change
// nothing.
func TestSnapshotTwice(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		l := newFakeLeader(t)
		at := l.base + 300
		for range 2 {
			if r := l.install(at, l.term); !r.Success {
				t.Fatalf("the snapshot was refused: %+v", r)
			}
		}
		if r := l.append(at, l.term, l.entries(at+1, at+10, l.term), at); !r.Success {
			t.Fatalf("the entries after the snapshot were refused: %+v", r)
		}
		if r := l.install(at, l.term); !r.Success {
			t.Fatalf("the second copy of the snapshot was refused: %+v", r)
		}
		if r := l.append(at+10, l.term, nil, at+10); !r.Success {
			t.Errorf("the follower has lost entries after the snapshot: %+v", r)
		}
		redistest.Eventually(t, "all entries to be applied", func() bool { return l.f.Status(0).Applied == at+10 })
		if got := l.f.fatalErrors(); len(got) > 0 {
			t.Errorf("the follower reported fatal errors: %v", got)
		}
	})
}

// TestSnapshotOfOldTerm: a follower must refuse the snapshot of a deposed leader, and answer with the current term.
func TestSnapshotOfOldTerm(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		l := newFakeLeader(t)
		l.append(l.base, l.baseTerm, l.entries(l.base+1, l.base+10, l.term), 0)
		old := l.term
		l.nextTerm()
		l.append(l.base+10, old, nil, 0)
		now := l.term
		l.term = old
		if r := l.install(l.base+300, old); r.Success || r.Term != now {
			t.Errorf("the snapshot of a deposed leader: %+v, want a refusal with the current term", r)
		}
		if s := l.f.Status(0); s.Last != l.base+10 || s.Snapshot != 0 {
			t.Errorf("the refused snapshot changed the follower: %+v", s)
		}
	})
}

// TestEntriesOfLaterTerm: a deposed leader of an earlier release may send what the next leader has written, under its own old term. The
// follower must refuse that. Its log would be ahead of its term, which the next start mistakes for damage.
func TestEntriesOfLaterTerm(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		l := newFakeLeader(t)
		entries := &raft.AppendEntriesRequest{RPCHeader: l.header, Term: l.term, PrevLogEntry: l.base, PrevLogTerm: l.baseTerm,
			Entries: append(l.entries(l.base+1, l.base+5, l.term), l.entries(l.base+6, l.base+10, l.term+1)...)}
		if a := l.exchange(entries, nil); a.Error == nil {
			t.Errorf("entries of a later term: %+v, want an error", a.Response)
		}
		snapshot, data := l.snapshot(l.base+300, l.term+1)
		if a := l.exchange(snapshot, data); a.Error == nil {
			t.Errorf("a snapshot of a later term: %+v, want an error", a.Response)
		}
		if data.Len() > 0 {
			t.Errorf("%d bytes of the snapshot are left in the stream", data.Len())
		}
		if s := l.f.Status(0); s.Last != l.base || s.Snapshot != 0 {
			t.Errorf("the follower's log ends at %d and its snapshot at %d, want %d and none", s.Last, s.Snapshot, l.base)
		}
	})
}

// TestDivergedLogIsReplaced: a follower's log has uncommitted entries that conflict with a snapshot and reach beyond its end. The
// follower must install the snapshot, restart, and accept the entries after the snapshot.
func TestDivergedLogIsReplaced(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		l := newFakeLeader(t)
		l.append(l.base, l.baseTerm, l.entries(l.base+1, l.base+200, l.term), l.base+100)
		l.nextTerm()
		at := l.base + 150
		if r := l.install(at, l.term); !r.Success {
			t.Fatalf("the snapshot was refused: %+v", r)
		}
		redistest.Eventually(t, "the follower to ask for a restart", func() bool { return len(l.f.fatalErrors()) > 0 })
		var again interface{ AtOnce() bool }
		if err := l.f.fatalErrors()[0]; !errors.As(err, &again) || !again.AtOnce() {
			t.Fatalf("the follower stopped with %v, want an error that asks for a restart at once", err)
		}
		l.c.restartIfStopped(l.f)
		if r := l.append(at, l.term, l.entries(at+1, at+10, l.term), at+10); !r.Success {
			t.Fatalf("the entries after the snapshot were refused: %+v", r)
		}
		redistest.Eventually(t, "all entries to be applied", func() bool { return l.f.Status(0).Applied == at+10 })
		if got := l.f.machine.get(fmt.Sprintf("k%d", at)); got != fmt.Sprint(l.term) || len(l.f.fatalErrors()) > 0 {
			t.Errorf("after the restart k%d = %q; fatal errors: %v", at, got, l.f.fatalErrors())
		}
	})
}

// TestAppendFromBeforeSnapshot: the follower's log begins after its snapshot. The follower must accept messages whose entries
// begin before the snapshot, wherever they end.
func TestAppendFromBeforeSnapshot(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		l := newFakeLeader(t)
		at := l.base + 100
		l.install(at, l.term)
		for _, c := range []struct{ prev, last, want uint64 }{
			{at - 50, at - 10, at},      // the snapshot has all entries
			{at - 50, at, at},           // the same, up to its last entry
			{at - 50, at + 10, at + 10}, // the log is still empty
			{0, at + 20, at + 20},       // from the first entry of the cluster on
			{at - 1, at + 20, at + 20},  // the follower has all entries already
			{at, at + 30, at + 30},
			{at + 30, at + 40, at + 40},
		} {
			prevTerm := l.term
			if c.prev == 0 {
				prevTerm = 0
			}
			r := l.append(c.prev, prevTerm, l.entries(c.prev+1, c.last, l.term), c.last)
			if s := l.f.Status(0); !r.Success || s.Last != c.want {
				t.Errorf("%+v: the response is %+v, the log ends at %d", c, r, s.Last)
			}
			redistest.Eventually(t, "all entries to be applied", func() bool { return l.f.Status(0).Applied == c.want })
		}
	})
}

// TestAppendMeetsSnapshot: entries arrive before a snapshot, but reach raft after the snapshot was installed. raft's log is empty
// by then. It must refuse these entries, and accept those that follow the snapshot.
func TestAppendMeetsSnapshot(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		l := newFakeLeader(t)
		at := l.base + 100
		tr := l.f.groups()[0].transport
		late := &raft.AppendEntriesRequest{RPCHeader: l.header, Term: l.term, PrevLogEntry: l.base - 1,
			Entries: l.entries(l.base, l.base+10, l.term), LeaderCommitIndex: l.base}
		l.f.groups()[0].committed.SkipCommitted(late)
		if late.PrevLogEntry != 0 || late.Entries[0].Index != l.base+1 {
			t.Fatalf("SkipCommitted returned %+v, want only entries after the committed ones", late)
		}
		l.install(at, l.term)
		answer := make(chan raft.RPCResponse, 1)
		tr.Deliver(raft.RPC{Command: late, RespChan: answer})
		if r := (<-answer).Response.(*raft.AppendEntriesResponse); r.Success {
			t.Errorf("the late entries were accepted: %+v", r)
		}
		if r := l.append(at, l.term, l.entries(at+1, at+10, l.term), at+10); !r.Success {
			t.Errorf("the entries after the snapshot were refused: %+v", r)
		}
		redistest.Eventually(t, "all entries to be applied", func() bool { return l.f.Status(0).Applied == at+10 })
		if got := l.f.fatalErrors(); len(got) > 0 {
			t.Errorf("the follower reported fatal errors: %v", got)
		}
	})
}
