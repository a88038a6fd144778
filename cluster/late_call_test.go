package cluster

import (
	"context"
	"encoding/binary"
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/cluster/join"
	"github.com/redraftdb/redraft/cluster/proposal"
	"github.com/redraftdb/redraft/cluster/transport"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestLateVotes: a vote request that arrives twice gets the same answer, and a request of an earlier term is refused. Neither
// changes the term or the vote.
func TestLateVotes(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		l := newFakeLeader(t)
		// The follower tells the old leader the new term, which deposes it when it is connected again.
		l.append(l.base, l.baseTerm, nil, l.base)
		l.c.net.heal(string(l.header.Addr))
		l.nextTerm()
		candidates := l.f.groups()[0].members.Voters()
		ask := func(from raft.Server, term uint64) *raft.RequestVoteResponse {
			header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(from.ID), Addr: []byte(from.Address)}
			return l.send(&raft.RequestVoteRequest{RPCHeader: header, Term: term, LastLogIndex: l.base + 100, LastLogTerm: term - 1,
				LeadershipTransfer: true}, nil).(*raft.RequestVoteResponse)
		}
		var others []raft.Server
		for _, s := range candidates {
			if string(s.ID) != l.f.ID() {
				others = append(others, s)
			}
		}
		redistest.Eventually(t, "the lease of the old leader to end", func() bool { return ask(others[0], l.term).Granted })
		if r := ask(others[0], l.term); !r.Granted || r.Term != l.term {
			t.Errorf("the same vote request again: %+v, want the vote again", r)
		}
		if r := ask(others[1], l.term); r.Granted {
			t.Errorf("the follower voted for a second candidate in the same term: %+v", r)
		}
		moved := others[1]
		moved.Address = others[0].Address
		if r := ask(moved, l.term); r.Granted {
			t.Errorf("the follower voted for a second candidate, which has the address of the first: %+v", r)
		}
		old := l.term
		l.nextTerm()
		l.append(l.base, l.baseTerm, l.entries(l.base+1, l.base+1, l.term), 0)
		for _, from := range others {
			if r := ask(from, old); r.Granted || r.Term != l.term {
				t.Errorf("the follower answered a vote request of an earlier term: %+v", r)
			}
		}
		pre := l.send(&raft.RequestPreVoteRequest{RPCHeader: l.header, Term: l.term + 5, LastLogIndex: l.base + 100, LastLogTerm: l.term}, nil)
		if s := l.f.Status(0); s.Term != l.term {
			t.Errorf("a pre-vote request (answer %+v) changed the term to %d", pre, s.Term)
		}
	})
}

// TestLateAppends: entries arrive a second time, completely or in part, and with an older commit index. The follower must not
// remove any entry from its log. It must refuse entries of a deposed leader.
func TestLateAppends(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		l := newFakeLeader(t)
		end := l.base + 20
		first := l.entries(l.base+1, end, l.term)
		if r := l.append(l.base, l.baseTerm, first, l.base+10); !r.Success {
			t.Fatalf("the first entries were refused: %+v", r)
		}
		for _, again := range [][]*raft.Log{first, first[:5], first[:15], nil} {
			if r := l.append(l.base, l.baseTerm, again, l.base); !r.Success {
				t.Errorf("sending %d entries again: %+v, want success", len(again), r)
			}
		}
		old := l.term
		l.nextTerm()
		l.append(end, old, l.entries(end+1, end+1, l.term), end+1)
		now := l.term
		l.term = old
		if r := l.append(l.base, l.baseTerm, l.entries(l.base+1, end+10, old), 0); r.Success || r.Term != now {
			t.Errorf("entries of a deposed leader: %+v, want a refusal with the current term", r)
		}
		redistest.Eventually(t, "all entries to be applied", func() bool { return l.f.Status(0).Applied == end+1 })
		if s := l.f.Status(0); s.Last != end+1 {
			t.Errorf("the log ends at %d, want %d", s.Last, end+1)
		}
	})
}

// TestLateForward: a forwarded write reaches the leader after the sender has stopped waiting. The sender must report an unknown
// outcome, and the write must be applied exactly once.
func TestLateForward(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		var leader *testNode
		c := newTestCluster(t, 3, func(o *Options) {
			avoidElections(o)
			o.HandleForward = func(ctx context.Context, _ int, _ string, frame []byte) []byte {
				_, _ = leader.Propose(context.WithoutCancel(ctx), 0, [][]byte{frame}, nil)
				return nil
			}
		})
		leader = c.leader()
		f := c.followers()[0]
		if _, _, err := f.Forward(testContext(t), 0, []byte("warm=1"), 1, nil); err != nil {
			t.Fatal(err)
		}
		c.net.holdBack(f.Addr(), holdAll)
		ctx, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
		defer cancel()
		_, _, err := f.Forward(ctx, 0, []byte("late=1"), 1, nil)
		if un := (*proposal.UnknownError)(nil); !errors.As(err, &un) {
			t.Errorf("forwarding to an unreachable leader: %v, want an unknown outcome", err)
		}
		if leader.machine.get("late") != "" {
			t.Error("the write was applied although the connection is held back")
		}
		c.net.holdBack(f.Addr(), holdNothing)
		redistest.Eventually(t, "the write to be applied", func() bool { return f.machine.get("late") == "1" })
		c.checkEqual()
		times := 0
		for _, e := range leader.machine.history() {
			if e.Item == "late=1" {
				times++
			}
		}
		if times != 1 {
			t.Errorf("the late write was applied %d times, want once", times)
		}
	})
}

// TestLateMemberCalls: requests in which a node asked for its own membership arrive again after it was demoted, moved or removed.
// They must not undo that change.
func TestLateMemberCalls(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, avoidElections)
		leader, n := c.leader(), c.followers()[0]
		g := leader.groups()[0]
		promote := n.joiner.NewRequest(join.KindPromote, n.groups()[0].progress.Index())
		joining := n.joiner.NewRequest(join.KindJoin, 0)
		announce := n.joiner.NewRequest(join.KindAnnounce, n.groups()[0].progress.Index())
		if err := leader.Demote(testContext(t), 0, n.ID()); err != nil {
			t.Fatal(err)
		}
		if response := g.requests.Handle(testContext(t), promote, nil); response.Voter {
			t.Error("a late promotion request made a demoted node a voter again")
		}
		n.kill()
		c.restart(n, func(o *Options) { o.Listen = "127.0.0.2:0" })
		at := func() string {
			if s, ok := g.members.Find(n.ID()); ok {
				return string(s.Address)
			}
			return ""
		}
		redistest.Eventually(t, "the membership to have the new address", func() bool { return at() == n.Addr() })
		if response := g.requests.Handle(testContext(t), announce, nil); response.Refused == "" || response.Permanent || at() != n.Addr() {
			t.Errorf("a late announcement was answered with %+v, and the node's address is %s", response, at())
		}
		recovery := *announce
		recovery.Kind = join.KindRecover
		n.kill()
		if response := g.requests.Handle(testContext(t), &recovery, nil); response.Refused == "" || response.Permanent || at() != n.Addr() {
			t.Errorf("a late recovery request was answered with %+v, and the node's address is %s", response, at())
		}
		if err := leader.RemoveMember(testContext(t), 0, n.ID()); err != nil {
			t.Fatal(err)
		}
		if response := g.requests.Handle(testContext(t), joining, nil); response.Refused == "" || response.Permanent || at() != "" {
			t.Errorf("a late join request was answered with %+v, and the node's address is %q", response, at())
		}
	})
}

// TestTimeoutNowTwice: the followers receive TimeoutNow twice in the leader's own term. This may cause elections, but must not
// lose a write.
func TestTimeoutNowTwice(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, nil)
		old := c.leader()
		old.put("a=1")
		term := old.Status(0).Term
		for _, f := range c.followers() {
			redistest.Eventually(t, "the follower to know the term", func() bool { return f.Status(0).Term >= term })
			for range 2 {
				if err := f.groups()[0].transport.HandleTimeoutNow(term); err != nil && !errors.Is(err, transport.ErrTermOver) {
					t.Error(err)
				}
			}
		}
		redistest.Eventually(t, "a new term", func() bool { return c.leader().Status(0).Term > term })
		c.checkEqual()
		if got := c.leader().machine.get("a"); got != "1" {
			t.Errorf("a = %q after the elections, want 1", got)
		}
	})
}

// TestLateRequests: requests that arrive a second time are answered with the current state. A repeated protocol.CallProposeEmpty only adds
// another empty entry.
func TestLateRequests(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, avoidElections)
		leader, f := c.leader(), c.followers()[0]
		values := len(leader.machine.values())
		for i := range 3 {
			before := leader.put("a=1")
			if _, err := leader.handleCall(testContext(t), f.ID(), protocol.CallProposeEmpty, 0, nil); err != nil {
				t.Fatal(err)
			}
			b, err := leader.handleCall(testContext(t), f.ID(), protocol.CallReadIndex, 0, nil)
			if err != nil || len(b) != 9 || b[0] != protocol.ReplyOK || binary.BigEndian.Uint64(b[1:]) <= before {
				t.Errorf("callReadIndex %d after entry %d returned %v, %v, want a later index", i, before, b, err)
			}
			b, err = leader.handleCall(testContext(t), f.ID(), protocol.CallStatus, 0, nil)
			if s, bad := protocol.DecodeStatus(b); err != nil || bad != nil || s.Applied <= before {
				t.Errorf("callStatus %d after entry %d returned %+v, %v, %v, want a later applied index", i, before, s, err, bad)
			}
		}
		if got := len(leader.machine.values()); got != values+1 {
			t.Errorf("the machine has %d values, want %d", got, values+1)
		}
		c.checkEqual()
	})
}

// TestEndedLeadership: a goroutine picks up the leadership, and stalls until the node leads again in a later term. The old leadership must
// neither announce a commit nor confirm a read, because the log and the commit index are no longer those of its term.
func TestEndedLeadership(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 2, avoidElections)
		n, other := c.leader(), c.followers()[0]
		n.put("a=1")
		g := n.groups()[0]
		ended := g.state.Leadership()
		check(t, n.TransferLeadership(testContext(t), 0, other.ID()))
		c.leader(n).put("a=2")
		check(t, other.TransferLeadership(testContext(t), 0, n.ID()))
		c.leader(other).put("a=3")
		check(t, n.Demote(testContext(t), 0, other.ID())) // the only voter confirms reads without asking anyone

		current := g.state.Leadership()
		g.state.BeginLeadership(ended)
		defer g.state.BeginLeadership(current)
		if commit := g.newestCommit(); commit != (transport.Commit{}) {
			t.Errorf("the leadership of term %d announces %+v, want nothing", ended.Term(), commit)
		}
		if err := g.reads.Linearizable(testContext(t), true); err == nil {
			t.Errorf("the leadership of term %d has confirmed a read in term %d", ended.Term(), current.Term())
		}
	})
}

// TestLateCommits: what a leader has said about its commits arrives late, twice, before its entry, or in another term. The follower
// must apply exactly the entries that are committed.
func TestLateCommits(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		l := newFakeLeader(t)
		learn := func(term, index, entryTerm uint64) {
			l.f.groups()[0].transport.Learn(string(l.header.ID), string(l.header.Addr),
				transport.Commit{Term: term, Index: index, EntryTerm: entryTerm})
		}
		applied := func(want uint64, when string) {
			t.Helper()
			redistest.Eventually(t, "all committed entries to be applied "+when, func() bool { return l.f.Status(0).Applied >= want })
			l.append(l.base, l.baseTerm, nil, l.base) // meanwhile raft handles what it was given before
			if got := l.f.groups()[0].state.Raft().CommitIndex(); got != want {
				t.Errorf("the commit index is %d %s, want %d", got, when, want)
			}
		}
		first := l.term
		l.append(l.base, l.baseTerm, l.entries(l.base+1, l.base+10, first), l.base)
		learn(first, l.base+5, first)
		applied(l.base+5, "after their commit was announced")
		learn(first, l.base+5, first)
		learn(first, l.base+3, first)
		applied(l.base+5, "after late announcements")

		learn(first, l.base+15, first)
		applied(l.base+5, "after an announcement before the entry")
		l.append(l.base+10, first, l.entries(l.base+11, l.base+20, first), l.base+5)
		applied(l.base+15, "after the entry has followed its announcement")

		l.nextTerm() // the new leader replaces the entries from base+16 on
		l.append(l.base+15, first, l.entries(l.base+16, l.base+16, l.term), l.base+15)
		learn(first, l.base+16, first)
		applied(l.base+15, "after an announcement of an earlier term")
		learn(l.term, l.base+16, first)
		applied(l.base+15, "after the announcement of another entry with the same index")
		learn(l.term, l.base+17, first)
		l.append(l.base+16, l.term, l.entries(l.base+17, l.base+17, l.term), l.base+15)
		applied(l.base+15, "after the announcement of another entry that comes later")
		l.append(l.base+17, l.term, l.entries(l.base+18, l.base+18, l.term), l.base+15)
		learn(l.term, l.base+18, l.term)
		applied(l.base+18, "at the end")
		if got := l.f.fatalErrors(); len(got) > 0 {
			t.Errorf("the follower reported fatal errors: %v", got)
		}
	})
}
