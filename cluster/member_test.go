package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/reconfig"
	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/cluster/memnet"
	"github.com/redraftdb/redraft/fsm/redistest"
)

func TestReplicaAndRoles(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, nil)
		leader := c.leader()
		r := c.add(func(o *Options) { o.Replica = true })
		index := leader.put("a=1")
		if err := r.WaitApplied(testContext(t), 0, index); err != nil {
			t.Fatal(err)
		}
		redistest.Eventually(t, "the replica to finish joining", func() bool { return !r.dir.Identity().Joining })
		if r.Status(0).Voter {
			t.Error("a replica is a voter")
		}
		var nl interface{ NotLeader() string }
		if err := r.Promote(testContext(t), 0, r.ID()); !errors.As(err, &nl) {
			t.Errorf("promoting on a follower: %v, want an error that names the leader", err)
		}
		if err := r.RemoveMember(testContext(t), 0, "nobody"); !errors.As(err, &nl) {
			t.Errorf("removing on a follower: %v, want an error that names the leader", err)
		}
		if err := leader.TransferLeadership(testContext(t), 0, r.ID()); !errors.Is(err, reconfig.ErrTargetNotVoter) {
			t.Errorf("transferring leadership to a non-voter: %v", err)
		}
		if err := leader.TransferLeadership(testContext(t), 0, ""); !errors.Is(err, reconfig.ErrNoOtherVoter) {
			t.Errorf("transferring leadership without another voter: %v", err)
		}
		if err := leader.Promote(testContext(t), 0, r.ID()); err != nil {
			t.Fatal(err)
		}
		redistest.Eventually(t, "the replica to become a voter", func() bool { return r.Status(0).Voter })
		if err := leader.TransferLeadership(testContext(t), 0, r.ID()); err != nil {
			t.Fatal(err)
		}
		if got := c.leader(leader); got != r {
			t.Error("leadership was transferred to another node")
		}
		if err := r.Demote(testContext(t), 0, leader.ID()); err != nil {
			t.Fatal(err)
		}
		if err := r.Demote(testContext(t), 0, r.ID()); !errors.Is(err, reconfig.ErrMemberLast) {
			t.Errorf("demoting the last voter: %v", err)
		}
		if err := r.RemoveMember(testContext(t), 0, r.ID()); !errors.Is(err, reconfig.ErrMemberLast) {
			t.Errorf("removing the last voter: %v", err)
		}
		redistest.Eventually(t, "the leader to get the status of the other node", func() bool {
			p := r.Status(0).Peers
			return len(p) == 1 && p[0].Known && p[0].Client == "client-0:6379" && !p[0].Voter
		})
	})
}

func TestAddRefusals(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, nil)
		n := c.leader()
		ctx := testContext(t)
		if err := n.AddMember(ctx, 0, "x", "127.0.0.1:1"); err != nil {
			t.Fatal(err)
		}
		if err := n.AddMember(ctx, 0, "x", "127.0.0.1:1"); err != nil {
			t.Errorf("adding a member again: %v", err)
		}
		if err := n.AddMember(ctx, 0, "x", "127.0.0.1:2"); !errors.Is(err, reconfig.ErrMemberID) {
			t.Errorf("adding a member's id with another address: %v", err)
		}
		if err := n.AddMember(ctx, 0, "y", "127.0.0.1:1"); !errors.Is(err, reconfig.ErrMemberAddr) {
			t.Errorf("adding a member's address with another id: %v", err)
		}
		for what, err := range map[string]error{
			"remove": n.RemoveMember(ctx, 0, "z"), "promote": n.Promote(ctx, 0, "z"),
			"demote": n.Demote(ctx, 0, "z"), "transfer": n.TransferLeadership(ctx, 0, "z"),
		} {
			if !errors.Is(err, protocol.ErrMemberUnknown) {
				t.Errorf("%s of an unknown id: %v", what, err)
			}
		}
		if err := n.TransferLeadership(ctx, 0, n.ID()); !errors.Is(err, reconfig.ErrAlreadyLeader) {
			t.Errorf("transferring leadership to the leader: %v", err)
		}
		if err := n.RemoveMember(ctx, 0, "x"); err != nil {
			t.Fatal(err)
		}
		if got := n.Members(0); len(got) != 1 || got[0].ID != n.ID() || !got[0].Voter {
			t.Errorf("the members are %+v, want only the first node as a voter", got)
		}
		if _, err := n.Propose(ctx, 3, nil, nil); !errors.Is(err, protocol.ErrNoGroup) {
			t.Errorf("proposing to an unknown group: %v", err)
		}
	})
}

func TestRemovedNodeNoticesRemoval(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, func(o *Options) {
			o.ForgetItem = func(id string) []byte { return []byte("forget=" + id) }
		})
		f := c.followers()
		leader := c.leader()
		c.net.cut(f[0].Addr()) // so it does not receive the entry that removes it
		if err := leader.RemoveMember(testContext(t), 0, f[0].ID()); err != nil {
			t.Fatal(err)
		}
		c.net.heal(f[0].Addr())
		redistest.Eventually(t, "the removed node to learn of its removal", func() bool { return f[0].Status(0).Removed })
		if got := c.leader().machine.get("forget"); got != f[0].ID() {
			t.Errorf("forget = %q, want the id of the removed node", got)
		}
		if f[1].Status(0).Removed {
			t.Error("a remaining member believes that it was removed")
		}
	})
}

// TestDeposedDuringRemoval: the leader loses its leadership between the removal of a member and that of its address. It must not report
// that nothing was changed.
func TestDeposedDuringRemoval(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		var depose func()
		c := newTestCluster(t, 3, func(o *Options) {
			o.ForgetItem = func(id string) []byte {
				depose()
				return []byte("forget=" + id)
			}
		})
		leader := c.leader()
		depose = func() {
			c.net.cut(leader.Addr())
			redistest.Eventually(t, "the leader to step down", func() bool { return !leader.Status(0).Ready })
		}
		if err := leader.RemoveMember(testContext(t), 0, c.followers()[0].ID()); err != nil {
			t.Errorf("the member is removed, but the error is %q", err)
		}
	})
}

// TestRemovedBeforeVote: a node is removed before it has recorded that it has its vote. After a restart it must notice that.
func TestRemovedBeforeVote(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, avoidElections)
		f := c.followers()[0]
		if err := f.dir.Save(func(id *datadir.Identity) { id.Joining = true }); err != nil {
			t.Fatal(err)
		}
		f.kill()
		if err := c.leader().RemoveMember(testContext(t), 0, f.ID()); err != nil {
			t.Fatal(err)
		}
		c.restart(f, nil)
		redistest.Eventually(t, "the removed node to learn of its removal", func() bool { return f.Status(0).Removed })
	})
}

func TestLeaderRemovesItself(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, nil)
		old := c.leader()
		if err := old.RemoveMember(testContext(t), 0, old.ID()); err != nil {
			t.Fatal(err)
		}
		redistest.Eventually(t, "the old leader to learn of its removal", func() bool { return old.Status(0).Removed })
		c.leader(old).put("a=1")
	})
}

func TestLateJoinerGetsASnapshot(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, func(o *Options) { o.SnapshotBytes = 1 << 50 })
		n := c.leader()
		for i := range 2 * trailingEntries {
			n.put(fmt.Sprintf("k%d=%d", i, i))
		}
		if err := n.compact(); err != nil {
			t.Fatal(err)
		}
		if s := n.Status(0); s.First < 2 {
			t.Fatalf("the log begins at %d, want a compacted log", s.First)
		}
		late := c.add(nil)
		c.checkEqual()
		if s := late.Status(0); s.Snapshot == 0 {
			t.Error("the joiner was not sent a snapshot")
		}
		redistest.Eventually(t, "the node to become a voter", func() bool { return late.Status(0).Voter })
	})
}

func TestMovedNodeAnnouncesItself(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		changesAddresses(t)
		c := newTestCluster(t, 3, func(o *Options) {
			o.NodeItem = func(id, client string) []byte { return []byte(id + "=" + client) }
		})
		f := c.followers()[0]
		f.kill()
		c.restart(f, func(o *Options) { o.Listen, o.ClientAddr = t.FreeAddr(), "moved:6379" })
		leader := c.leader(f)
		redistest.Eventually(t, "the new address to be known", func() bool {
			return leader.machine.get(f.ID()) == "moved:6379"
		})
		index := leader.put("a=1")
		if err := f.WaitApplied(testContext(t), 0, index); err != nil {
			t.Fatal(err)
		}
		redistest.Eventually(t, "node.json to have the new address", func() bool { return f.dir.Identity().ClusterAddr == f.Addr() })
		if s, ok := leader.groups()[0].members.Find(f.ID()); !ok || string(s.Address) != f.Addr() {
			t.Errorf("the membership has the old address %s", s.Address)
		}
	})
}

func TestSingleNodeMoves(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, nil)
		n := c.leader()
		n.put("a=1")
		n.kill()
		c.restart(n, func(o *Options) { o.Listen = t.FreeAddr() })
		redistest.Eventually(t, "the membership to have the new address", func() bool {
			m := n.groups()[0].members.All()
			return len(m) == 1 && string(m[0].Address) == n.Addr()
		})
		c.add(nil).checkRead(t)
	})
}

// checkRead waits until n can answer reads, and checks that key a has the value 1.
func (n *testNode) checkRead(t testing.TB) {
	t.Helper()
	redistest.Eventually(t, "the node to answer reads", func() bool { return n.WaitLinearizable(testContext(t), 0, false) == nil })
	if got := n.machine.get("a"); got != "1" {
		t.Errorf("a = %q, want 1", got)
	}
}

func TestCloseTransfersLeadership(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, nil)
		old := c.leader()
		old.put("a=1")
		start := time.Now()
		old.dead = true
		if err := old.Close(testContext(t)); err != nil {
			t.Fatal(err)
		}
		next := c.leader(old)
		next.put("a=2")
		t.Logf("the new leader completed a write after %v", time.Since(start))
	})
}

// TestOldMembershipDoesNotRemove: a node that starts applies old memberships, from before it joined. It must not conclude that it
// was removed.
func TestOldMembershipDoesNotRemove(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 2, avoidElections)
		f := c.followers()[0]
		alone := raft.Server{ID: raft.ServerID(c.leader().ID()), Address: raft.ServerAddress(c.leader().Addr())}
		f.groups()[0].members.Applied(raft.Configuration{Servers: []raft.Server{alone}})
		if f.Status(0).Removed {
			t.Error("the node believes that it was removed")
		}
	})
}

// TestRemoveKeepsMajority: one of three voters is not running. The other follower must be neither removed nor demoted, because
// the leader would lose its majority. The node that is not running can be removed.
func TestRemoveKeepsMajority(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, avoidElections)
		leader := c.leader()
		leader.put("a=1")
		f := c.followers()
		f[0].kill()
		for what, change := range map[string]func(context.Context, int, string) error{"remove": leader.RemoveMember, "demote": leader.Demote} {
			if err := change(testContext(t), 0, f[1].ID()); !errors.Is(err, reconfig.ErrNoMajorityLeft) {
				t.Errorf("%s of a voter that the majority needs: %v", what, err)
			}
		}
		if err := leader.RemoveMember(testContext(t), 0, f[0].ID()); err != nil {
			t.Error(err)
		}
		leader.put("b=1")
	})
}

// TestMembersKnownFromSetRaft checks that the members are known as soon as SetRaft has published Raft: from then on a vote request of
// another node may need them.
func TestMembersKnownFromSetRaft(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		n := newTestCluster(t, 1, nil).leader()
		g := newGroup(n.rootBase())
		defer g.tasks.Cancel()
		g.state.SetRaft(n.groups()[0].state.Raft())
		if members := g.members.All(); len(members) != 1 {
			t.Errorf("the members are %v, want one", members)
		}
	})
}

// TestMembershipAppliedBeforeStart checks that a membership without this node may be applied before SetRaft was called. It is an old
// one from the log, and this node joined later. Whether it is still a member is known when Raft is set.
func TestMembershipAppliedBeforeStart(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		n := newTestCluster(t, 1, nil).leader()
		running := n.groups()[0]
		base, options := n.rootBase(), n.Node.options
		options.Machine, base.options = newTestMachine(), &options
		g := newGroup(base)
		defer g.tasks.Cancel()
		*g.stores = *running.stores
		done := make(chan struct{})
		go func() {
			defer close(done)
			g.applier.StoreConfiguration(1, raft.Configuration{Servers: []raft.Server{{ID: "another"}}})
		}()
		select {
		case <-done:
			t.Error("StoreConfiguration has not waited for Raft")
		case <-time.After(50 * time.Millisecond):
		}
		g.state.SetRaft(running.state.Raft())
		<-done
		if errs := n.fatalErrors(); len(errs) > 0 || g.members.WasRemoved() {
			t.Errorf("fatal errors: %v; removed: %v", errs, g.members.WasRemoved())
		}
	})
}

// nextEntry is a change of the membership that is committed only with the next entry.
type nextEntry struct {
	raft.Future
	raft *raft.Raft
	last uint64 // the last index of the log when the change was made
}

func (f nextEntry) Error() error {
	for f.raft.CommitIndex() <= f.last {
		time.Sleep(time.Millisecond)
	}
	return nil
}

// TestChangeNeedsNextEntry: the library may miss that a new voter has acknowledged the change that made it a voter. The change must
// be committed all the same, although no client writes.
func TestChangeNeedsNextEntry(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		g := newTestCluster(t, 1, nil).leader().groups()[0]
		change := nextEntry{raft: g.state.Raft(), last: g.state.Raft().LastIndex()}
		if err := g.changes.Change(testContext(t), func() raft.Future { return change }); err != nil {
			t.Error(err)
		}
	})
}

// While the library's goroutine for a follower is stuck, each transfer to that follower leaves a request behind. The second or third one
// would block, and the library would refuse all entries.
func TestTransfersToStuckFollower(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, nil)
		leader, f := c.leader(), c.followers()[0]
		heal := c.net.memory.Inject(memnet.Fault{From: leader.Addr(), To: f.Addr(), MaxWrite: 600}) // heartbeats pass
		for i := range 5 {
			leader.put("a=" + strings.Repeat("x", 1000))
			if err := leader.TransferLeadership(testContext(t), 0, f.ID()); err == nil {
				t.Fatalf("transfer %d has succeeded, although the follower gets no entries", i+1)
			}
			time.Sleep(10 * time.Millisecond)
			if _, err := leader.Propose(testContext(t), 0, [][]byte{[]byte("b=1")}, nil); err != nil {
				t.Fatalf("a write after transfer %d: %v", i+1, err)
			}
		}
		heal()
		redistest.Eventually(t, "a transfer", func() bool { return leader.TransferLeadership(testContext(t), 0, f.ID()) == nil })
		if fatal := leader.fatalErrors(); len(fatal) > 0 {
			t.Error(fatal)
		}
	})
}

// The library's goroutine is also stuck if the follower has everything and only its answer is lost, as after a power failure.
func TestTransfersAfterLostAnswer(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		gates := map[string]*answerGate{}
		c := newTestCluster(t, 3, func(o *Options) { gates[o.Listen] = newAnswerGate(o) })
		leader, f := c.leader(), c.followers()[0]
		for range 20 { // so that the gate can tell which connection has the entries
			leader.put("a=1")
			time.Sleep(idlePause)
		}
		release := gates[leader.Addr()].holdReplication(f.Addr())
		defer release()
		leader.put("a=2")
		check(t, f.WaitLinearizable(testContext(t), 0, false))
		for i := range 5 {
			time.Sleep(idlePause)
			if err := leader.TransferLeadership(testContext(t), 0, f.ID()); err == nil {
				t.Fatalf("transfer %d has succeeded, although the leader does not know that the follower has the last entry", i+1)
			}
		}
		if _, err := leader.Propose(testContext(t), 0, [][]byte{[]byte("b=1")}, nil); err != nil {
			t.Fatalf("a write after the transfers: %v", err)
		}
		release()
		redistest.Eventually(t, "a transfer", func() bool { return leader.TransferLeadership(testContext(t), 0, f.ID()) == nil })
		if fatal := leader.fatalErrors(); len(fatal) > 0 {
			t.Error(fatal)
		}
	})
}

func TestTransferDuringTransfer(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, nil)
		leader, f := c.leader(), c.followers()[0]
		c.net.memory.Inject(memnet.Fault{From: leader.Addr(), To: f.Addr(), MaxWrite: 600})
		leader.put("a=" + strings.Repeat("x", 1000))
		first := make(chan error)
		go func() { first <- leader.TransferLeadership(testContext(t), 0, f.ID()) }()
		time.Sleep(10 * time.Millisecond)
		if err := leader.TransferLeadership(testContext(t), 0, f.ID()); errors.Is(err, reconfig.ErrTargetBehind) || err == nil {
			t.Errorf("the second transfer: %v, want an error that says that the first one is in progress", err)
		}
		t.Log("the first transfer:", <-first)
	})
}
