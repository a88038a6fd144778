package cluster

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestDisconnectedNodeDoesNotDeposeLeader: a disconnected node becomes a candidate. When it is connected again, it must follow
// the leader instead of forcing an election.
func TestDisconnectedNodeDoesNotDeposeLeader(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, avoidElections)
		leader, f := c.leaderWithLease(), c.followers()[0]
		term := leader.Status(0).Term
		c.net.cut(f.Addr()) // it starts elections, and its vote requests do not arrive
		redistest.Eventually(t, "the disconnected node to become a candidate", func() bool { return f.Status(0).Role == "candidate" })
		c.net.heal(f.Addr())
		redistest.Eventually(t, "the node to follow the leader again", func() bool { return f.Status(0).LeaderID == leader.ID() })
		if s := leader.Status(0); s.Term != term || !s.Ready {
			t.Errorf("the former leader is a %s in term %d, want leader in term %d", s.Role, s.Term, term)
		}
	})
}

// TestCandidateWithoutEntries: the node that first notices the loss of the leader lacks entries, so it cannot win the election.
// It must not delay the election of the node that has them.
func TestCandidateWithoutEntries(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, nil)
		for range 3 {
			behind := c.followers()[0]
			c.net.cut(behind.Addr())
			redistest.Eventually(t, "the disconnected node to become a candidate", func() bool {
				return behind.Status(0).Role == "candidate"
			})
			c.put("a=1")
			old := c.leaderWithLease()
			c.net.heal(behind.Addr())
			old.kill()
			began := time.Now()
			next := c.leader(old)
			took := time.Since(began)
			t.Logf("a new leader was ready after %v", took)
			if next == behind && next.machine.get("a") != "1" {
				t.Error("the new leader lacks an acknowledged write")
			}
			if took >= 1500*time.Millisecond {
				t.Errorf("a new leader was ready after %v, want at most 1.5s", took)
			}
			c.restart(old, nil)
			c.checkEqual()
		}
	})
}

// TestLeaderEndsAfterPromotion: the leader ends right after it has given a third node a vote, and the second node has not received
// that change. The third node must be elected: the second one lacks the change, and must vote for it all the same.
func TestLeaderEndsAfterPromotion(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 2, avoidElections)
		leader, second := c.leader(), c.followers()[0]
		third := c.add(func(o *Options) { o.Replica = true })
		redistest.Eventually(t, "the third node to finish joining", func() bool { return !third.dir.Identity().Joining })
		c.checkEqual()
		c.net.cut(second.Addr())
		if err := leader.Promote(testContext(t), 0, third.ID()); err != nil {
			t.Fatal(err)
		}
		redistest.Eventually(t, "the third node to know that it has a vote", func() bool { return third.Status(0).Voter })
		leader.kill()
		c.net.heal(second.Addr())
		if next := c.leader(leader); next != third {
			t.Error("the new leader lacks the change of the membership")
		}
		c.checkEqual()
	})
}

// TestPromotionIsLost: only the leader and the new node have the entry that gives it a vote, and the next leader replaces that entry. The
// node must ask again.
func TestPromotionIsLost(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, avoidElections)
		leader, others := c.leader(), c.followers()
		var wantsVote atomic.Bool
		joiner := c.add(func(o *Options) { o.WantsVote = wantsVote.Load })
		c.checkEqual()
		for _, n := range others {
			c.net.cut(n.Addr())
		}
		wantsVote.Store(true)
		redistest.Eventually(t, "the new node to get the entry", func() bool { return joiner.Status(0).Voter })
		leader.kill()
		c.net.cut(joiner.Addr())
		time.Sleep(20 * time.Second) // its request ends
		for _, n := range others {
			c.net.heal(n.Addr())
		}
		next := c.leader(leader, joiner)
		next.put("a=1")
		c.net.heal(joiner.Addr())
		redistest.Eventually(t, "the new node to catch up and to get a vote", func() bool {
			return joiner.machine.get("a") == "1" && joiner.Status(0).Voter
		})
	})
}
