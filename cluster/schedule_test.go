package cluster

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/cluster/transport"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// These tests force sequences of events that have caused errors in systems like this one.

// TestNoStaleReadFromDelayedAnswers forces a schedule in which raft's own VerifyLeader allows a stale read. Reads of redraft must
// not be stale.
//
//  1. The main loop of the leader hangs in a disk write. The answers of the followers to the leader are delayed.
//  2. The followers elect a new leader, which acknowledges a write.
//  3. A delayed answer to AppendEntries arrives, so that the old leader still considers itself the leader.
//  4. The disk responds again, and the main loop handles the read.
//  5. A delayed answer to a heartbeat arrives. The old leader takes it for a confirmation that it still leads.
//
// The schedule depends on timing. The test runs it at least three times, and until VerifyLeader has allowed a stale read. That
// shows that the schedule is still effective.
func TestNoStaleReadFromDelayedAnswers(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		const most = 10
		staleReads := 0
		for round := 0; round < 3 || (staleReads == 0 && round < most); round++ {
			if runStaleReadSchedule(t) == nil {
				staleReads++
			}
		}
		t.Logf("VerifyLeader allowed %d stale reads", staleReads)
		if staleReads == 0 {
			t.Errorf("VerifyLeader allowed no stale read in %d rounds, so the schedule is no longer effective", most)
		}
	})
}

// runStaleReadSchedule runs the schedule once with reads of redraft, and checks their results. It returns the result of
// VerifyLeader, where nil means that a stale read would be allowed.
func runStaleReadSchedule(t *simtest.T) error {
	gates := map[string]*answerGate{}
	c, disks := newDiskCluster(t, 3, func(o *Options) { gates[o.Listen] = newAnswerGate(o) })
	old := c.leaderWithLease()
	g, gate := old.groups()[0], gates[old.Addr()]
	old.put("a=1")
	disks[old].Hang()
	var hung sync.WaitGroup
	hung.Go(func() { // the barrier is written synchronously, so raft's main loop hangs with the disk
		_ = g.state.Raft().Barrier(2 * time.Second).Error()
	})
	redistest.Eventually(t, "the disk write to hang", func() bool { return g.stores.Log.Hanging() > heartbeatDefault/3 })
	gate.setShut(true)
	time.Sleep(2 * idlePause) // more requests are sent and answered in this time; there is no condition to wait for
	c.net.holdBack(old.Addr(), holdAll)
	c.leader(old).put("a=2")
	if g.state.Raft().State() != raft.Leader {
		t.Fatal("the old leader already knows that it was deposed")
	}
	type read struct {
		value string
		err   error
	}
	answers := make(chan read, 20)
	for i := range cap(answers) {
		hung.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			defer cancel()
			err := old.WaitLinearizable(ctx, 0, i%2 == 0)
			answers <- read{old.machine.get("a"), err}
		})
	}
	verified := g.state.Raft().VerifyLeader()
	redistest.Eventually(t, "the reads to query the voters", g.reads.IsQueryingVoters)
	gate.admitOne()
	time.Sleep(5 * time.Millisecond) // the answer is read in this time; there is no condition to wait for
	disks[old].GoOn()
	redistest.Eventually(t, "the disk write to complete", func() bool { return g.stores.Log.Hanging() == 0 })
	time.Sleep(5 * time.Millisecond) // the main loop handles the read in this time; there is no condition to wait for
	gate.setShut(false)
	c.net.holdBack(old.Addr(), holdNothing)
	for range cap(answers) {
		if a := <-answers; a.err == nil && a.value != "2" {
			t.Errorf("a read returned %q after 2 was acknowledged", a.value)
		}
	}
	hung.Wait()
	err := verified.Error()
	c.checkEqual()
	c.close()
	return err
}

// TestNoReadsBeforeEntryOfTerm: a new leader may not have applied all acknowledged writes yet. Until it has applied an entry of
// its own term, it must neither answer reads nor have a lease.
func TestNoReadsBeforeEntryOfTerm(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, nil)
		old := c.leaderWithLease()
		followers := c.followers()
		index := old.put("a=1")
		for _, f := range followers {
			if err := f.WaitApplied(testContext(t), 0, index); err != nil {
				t.Fatal(err)
			}
			f.machine.applying.Lock()
		}
		old.put("a=2") // this is committed and acknowledged, but the followers do not apply it yet
		old.kill()
		var next *testNode
		redistest.Eventually(t, "a new leader", func() bool {
			for _, f := range followers {
				if f.groups()[0].state.Leadership() != nil {
					next = f
				}
			}
			return next != nil
		})
		for _, strict := range []bool{false, true} {
			ctx, cancel := context.WithTimeout(context.Background(), heartbeatDefault)
			if err := next.WaitLinearizable(ctx, 0, strict); err == nil {
				t.Errorf("a read of a=%s was answered too early (strict %v)", next.machine.get("a"), strict)
			}
			cancel()
		}
		if next.hasLease() || next.Status(0).Ready || next.Leads(0) {
			t.Error("the new leader is ready or has a lease before it has applied an entry of its term")
		}
		for _, f := range followers {
			f.machine.applying.Unlock()
		}
		c.leader(old)
		if err := next.WaitLinearizable(testContext(t), 0, true); err != nil || next.machine.get("a") != "2" {
			t.Errorf("a = %s, %v on the new leader, want 2", next.machine.get("a"), err)
		}
	})
}

// TestLateTimeoutNow: a TimeoutNow message must have an effect only in the term in which it was sent. raft's own message does not
// contain a term, and must be refused.
func TestLateTimeoutNow(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, nil)
		old := c.leader()
		late := old.Status(0).Term
		if err := old.TransferLeadership(testContext(t), 0, ""); err != nil {
			t.Fatal(err)
		}
		leader := c.leader(old)
		term := leader.Status(0).Term
		for _, f := range c.followers() {
			g := f.groups()[0]
			redistest.Eventually(t, "the new term", func() bool { return f.Status(0).Term == term })
			if err := g.transport.HandleTimeoutNow(late); !errors.Is(err, transport.ErrTermOver) {
				t.Errorf("TimeoutNow of an earlier term: %v, want ErrTermOver", err)
			}
			err := leader.groups()[0].transport.NetworkTransport.TimeoutNow(raft.ServerID(f.ID()), raft.ServerAddress(f.Addr()),
				&raft.TimeoutNowRequest{RPCHeader: leader.header()}, &raft.TimeoutNowResponse{})
			if err == nil {
				t.Error("raft's own TimeoutNow message was accepted")
			}
		}
		leader.put("a=1")
		if s := leader.Status(0); s.Term != term || !s.Ready {
			t.Errorf("the leader is now a %s in term %d, want leader in term %d", s.Role, s.Term, term)
		}
	})
}

// TestTwoMembershipChanges: two replicas become voters within the duration of one lease, while one of the three old voters is
// disconnected. Then the leader is disconnected, too. A majority of the five new voters need not include a voter that granted the
// lease. So the changes must end the old leader's lease, before the others can elect a new leader.
func TestTwoMembershipChanges(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, avoidElections)
		for range 2 {
			c.add(func(o *Options) { o.Replica = true })
		}
		for range 2 {
			old := c.leaderWithLease()
			var replicas []*testNode
			partner := false
			for _, n := range c.nodes {
				switch {
				case n == old:
				case !n.Status(0).Voter:
					replicas = append(replicas, n)
				case !partner:
					partner = true
					c.net.cut(n.Addr()) // this node may have granted the lease, and does not take part in the election
				}
			}
			redistest.Eventually(t, "the leader to have a lease without the disconnected voter", old.hasLease)
			index := old.put("a=1")
			for _, r := range replicas {
				if err := r.WaitApplied(testContext(t), 0, index); err != nil {
					t.Fatal(err)
				}
			}
			ended := false
			for _, r := range replicas {
				if err := old.Promote(testContext(t), 0, r.ID()); err != nil {
					t.Fatal(err)
				}
				// The new lease can begin right after a change, so hasLease may miss the end of the old one.
				ended = ended || !old.hasLease()
			}
			if !ended {
				t.Error("no change of the membership ended the lease")
			}
			c.net.cut(old.Addr())
			fresh := c.leader(old)
			if old.hasLease() {
				t.Error("the old leader still has a lease after the election of another leader")
			}
			fresh.put("a=2")
			for _, n := range c.nodes {
				c.net.heal(n.Addr())
			}
			redistest.Eventually(t, "the old leader to follow the new one", func() bool {
				return old.Status(0).LeaderID == c.leader().ID()
			})
			for _, r := range replicas {
				redistest.Eventually(t, "the leader to demote the former replica", func() bool {
					l := c.leader()
					if l == r {
						_ = l.TransferLeadership(testContext(t), 0, old.ID())
						return false
					}
					return l.Demote(testContext(t), 0, r.ID()) == nil
				})
			}
		}
		c.checkEqual()
	})
}
