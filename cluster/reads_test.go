package cluster

import (
	"fmt"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
)

// TestReadsWaitForLeader: linearizable reads that begin while there is no leader, on followers and on a leader that has just been
// deposed, must wait for the next leader, and see what it has acknowledged.
func TestReadsWaitForLeader(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, nil)
		for round := range 3 {
			old := c.leader()
			want := fmt.Sprint(round)
			old.put("a=" + want)
			c.net.cut(old.Addr())
			reads := make(chan error, len(c.nodes))
			for _, n := range c.nodes {
				go func() {
					err := n.WaitLinearizable(testContext(t), 0, false)
					if got := n.machine.get("a"); err == nil && got != want {
						err = fmt.Errorf("a = %s, want %s", got, want)
					}
					reads <- err
				}()
			}
			c.leader(old)
			c.net.heal(old.Addr())
			for range c.nodes {
				if err := <-reads; err != nil {
					t.Errorf("a read during an election: %v", err)
				}
			}
		}
	})
}

// TestFollowerReadsAfterDeadline: a linearizable read on a follower that comes after a deadline of the leader's machine must wait for an
// entry with a later timestamp.
func TestFollowerReadsAfterDeadline(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, avoidElections)
		leader, f := c.leader(), c.followers()[0]
		for range 10 {
			leader.put("a=1")
			due := leader.groups()[0].state.Leadership().Now() + 5
			leader.machine.setDue(due) // the proposer does not notice it before the next entry
			time.Sleep(10 * time.Millisecond)
			if err := f.WaitLinearizable(testContext(t), 0, false); err != nil || f.machine.Clock() < due {
				t.Errorf("the clock of the follower is %d at a read, %v, want at least %d", f.machine.Clock(), err, due)
			}
			leader.machine.setDue(0)
		}
	})
}

// TestReadLeavesSilentLeader: a follower that has asked a leader that does not answer must turn to the next one as soon as it knows it.
func TestReadLeavesSilentLeader(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		const electionTimeout = 5 * time.Second // the question itself times out after two of them
		c := newTestCluster(t, 3, nil)
		reader := c.add(func(o *Options) { o.Replica = true })
		check(t, reader.WaitLinearizable(testContext(t), 0, false))
		reader.kill()
		c.restart(reader, func(o *Options) { o.ElectionTimeout = electionTimeout })
		check(t, reader.WaitLinearizable(testContext(t), 0, false))
		c.net.holdBack(c.leader().Addr(), holdAll)
		began := time.Now()
		check(t, reader.WaitLinearizable(testContext(t), 0, false))
		if took := time.Since(began); took > 2*time.Second {
			t.Errorf("the read has taken %v", took)
		}
	})
}
