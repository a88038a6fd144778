package cluster

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// hasLease reports whether the node is a leader with a valid lease.
func (n *testNode) hasLease() bool {
	l := n.groups()[0].state.Leadership()
	return l != nil && n.groups()[0].lease.Valid(l)
}

// leaderWithLease waits until there is a leader with a lease, and returns it.
func (c *testCluster) leaderWithLease() *testNode {
	c.t.Helper()
	leader := c.leader()
	redistest.Eventually(c.t, "the leader to get a lease", leader.hasLease)
	return leader
}

// countQueries counts the queries that the leader sends to the voters from now on. No read may be running when it is called.
func (n *testNode) countQueries() *atomic.Int64 {
	var count atomic.Int64
	r := n.groups()[0].reads
	redistest.Eventually(n.t, "running queries to complete", func() bool { return !r.IsQueryingVoters() })
	r.ObserveVoterQueries(func() { count.Add(1) })
	return &count
}

func TestLeaseSavesQueries(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, avoidElections)
		leader := c.leaderWithLease()
		queries := leader.countQueries()
		const reads = 20_000
		for range reads {
			if err := leader.WaitLinearizable(testContext(t), 0, false); err != nil {
				t.Fatal(err)
			}
		}
		if got := queries.Load(); got > reads/100 {
			t.Errorf("%d queries for %d reads", got, reads)
		}
		before := queries.Load()
		for _, n := range c.nodes { // reads on followers, too
			if err := n.WaitLinearizable(testContext(t), 0, true); err != nil {
				t.Fatal(err)
			}
		}
		if got := queries.Load() - before; got != 3 {
			t.Errorf("%d queries for 3 strict reads", got)
		}
	})
}

// TestLeaseOfDeposedLeader: a leader is disconnected, and another leader takes over. Until its lease expires, the old leader may
// answer reads, but they must include every write that was acknowledged before they began. After that, it must not answer any
// read.
func TestLeaseOfDeposedLeader(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		seed := rand.Uint64()
		t.Logf("seed %d", seed)
		random := rand.New(rand.NewPCG(seed, 0))
		c := newTestCluster(t, 3, avoidElections)
		for range 4 {
			old := c.leaderWithLease()
			var written atomic.Int64
			written.Store(int64(old.put("a=1")))
			var readers sync.WaitGroup
			var answered atomic.Int64
			stop := make(chan struct{})
			for range 2 {
				readers.Go(func() {
					for {
						select {
						case <-stop:
							return
						case <-time.After(time.Millisecond):
						}
						least := written.Load()
						ctx, cancel := context.WithTimeout(context.Background(), 20*time.Millisecond)
						err := old.WaitLinearizable(ctx, 0, false)
						cancel()
						if applied, _ := old.machine.Applied(); err == nil && int64(applied) < least {
							t.Errorf("a read returned the state at index %d, but the write at index %d was acknowledged before",
								applied, least)
						}
						if err == nil {
							answered.Add(1)
						}
					}
				})
			}
			for range random.IntN(20) {
				written.Store(int64(old.put("a=2")))
			}
			c.net.cut(old.Addr())
			fresh := c.leader(old)
			if old.hasLease() {
				t.Error("the old leader still has a lease after the election of another leader")
			}
			for range 20 + random.IntN(50) {
				written.Store(int64(fresh.put("a=3")))
			}
			before := answered.Load()
			for range 20 {
				fresh.put("a=4")
			}
			if got := answered.Load(); got != before {
				t.Errorf("the old leader answered %d reads without a lease", got-before)
			}
			close(stop)
			readers.Wait()
			c.net.heal(old.Addr())
			redistest.Eventually(t, "the old leader to follow the new one", func() bool { return old.Status(0).LeaderID == fresh.ID() })
		}
	})
}

// TestVoterRefusesDuringLease: a voter that has granted a lease must refuse vote requests, even those that are marked as a
// transfer of leadership.
func TestVoterRefusesDuringLease(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, nil)
		leader := c.leaderWithLease()
		followers := c.followers()
		voter := followers[0].groups()[0]
		redistest.Eventually(t, "the voter to grant a lease", func() bool {
			return voter.voter.CampaignDelay(voter.node.id) > leaseDefault/2
		})
		term := voter.state.Raft().CurrentTerm()
		answer := make(chan raft.RPCResponse, 1)
		voter.transport.Receive(raft.RPC{RespChan: answer, Command: &raft.RequestVoteRequest{
			RPCHeader: followers[1].header(), Term: term + 1, LastLogIndex: 1 << 40, LastLogTerm: term, LeadershipTransfer: true,
		}})
		got := (<-answer).Response.(*raft.RequestVoteResponse)
		if got.Granted || got.Term != term || voter.state.Raft().CurrentTerm() != term || !leader.Status(0).Ready {
			t.Errorf("the voter answered %+v and is in term %d, want a refusal and an unchanged term", got, term)
		}
	})
}

func TestLeaseAndTransfer(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, nil)
		for range 3 {
			old := c.leaderWithLease()
			start := time.Now()
			if err := old.TransferLeadership(testContext(t), 0, ""); err != nil {
				t.Fatal(err)
			}
			fresh := c.leader(old)
			if took := time.Since(start); took >= time.Second {
				t.Errorf("the transfer took %v, want at most 1s", took)
			}
			if old.hasLease() {
				t.Error("the old leader still has a lease after the transfer")
			}
			fresh.put("a=1")
		}
		c.leaderWithLease()
	})
}

// TestLeaseAfterFailedTransfer: a leader gives up its lease for a transfer of leadership. When the transfer fails, it must get a
// new lease.
func TestLeaseAfterFailedTransfer(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, nil)
		leader := c.leaderWithLease()
		target := c.followers()[0]
		c.net.cut(target.Addr())
		if err := leader.TransferLeadership(testContext(t), 0, target.ID()); err == nil {
			t.Error("leadership was transferred to a node that is disconnected")
		}
		redistest.Eventually(t, "the leader to get a lease", leader.hasLease)
		c.net.heal(target.Addr())
	})
}

// TestLeaseAndMembership: a change of the membership ends the lease, and the leader then gets a new one.
func TestLeaseAndMembership(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, avoidElections)
		leader := c.leaderWithLease()
		follower := c.followers()[0]
		ended := false
		for range 5 { // the new lease can begin right after the change, so one attempt may not see the end of the old one
			if err := leader.Demote(testContext(t), 0, follower.ID()); err != nil {
				t.Fatal(err)
			}
			ended = ended || !leader.hasLease()
			redistest.Eventually(t, "the leader to get a lease", leader.hasLease)
			if err := leader.Promote(testContext(t), 0, follower.ID()); err != nil {
				t.Fatal(err)
			}
			ended = ended || !leader.hasLease()
			redistest.Eventually(t, "the leader to get a lease", leader.hasLease)
		}
		if !ended {
			t.Error("no change of the membership ended the lease")
		}
	})
}

func TestNoVoteAfterRestart(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, nil)
		c.leaderWithLease()
		voter := c.followers()[0]
		voter.kill()
		before := t.LeaseClock()
		c.restart(voter, nil)
		v := voter.groups()[0].voter
		// For some time, the startup delay, or a lease that was granted after it, prevents a vote.
		for v.CampaignDelay(voter.ID()) > leaseDefault/2 {
			if t.LeaseClock()-before < leaseDefault && v.AdmitVote("somebody") {
				t.Fatal("the node voted before its startup delay was over")
			}
			time.Sleep(time.Millisecond)
		}
		if end := v.StartupEnd(); end < before+leaseDefault {
			t.Errorf("the startup delay ends at %v, want at least one lease duration after the start at %v", end, before)
		}
		c.leaderWithLease()
	})
}

func TestFailoverTime(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, nil)
		for range 3 {
			old := c.leaderWithLease()
			old.kill()
			start := time.Now()
			c.leader(old).put("a=1")
			took := time.Since(start)
			t.Logf("the new leader completed a write after %v", took)
			if took >= 1500*time.Millisecond {
				t.Errorf("the new leader completed a write after %v, want at most 1.5s", took)
			}
			c.restart(old, nil)
			redistest.Eventually(t, "the old leader to follow the new one", func() bool { return old.Status(0).LeaderID != "" })
		}
	})
}
