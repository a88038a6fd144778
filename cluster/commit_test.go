package cluster

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/cluster/periodic"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// applyForwarded makes the leader apply forwarded frames as proposals.
func applyForwarded(c **testCluster) func(*Options) {
	return func(o *Options) {
		avoidElections(o)
		o.HandleForward = func(ctx context.Context, _ int, _ string, frame []byte) []byte {
			_, err := (*c).leader().Propose(ctx, 0, [][]byte{frame}, nil)
			return fmt.Append(nil, err)
		}
	}
}

// TestAnswersTellCommits: a follower that has asked the leader for something must know the commit index then. The leader sends no
// other message for a minute.
func TestAnswersTellCommits(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		var c *testCluster
		tune := applyForwarded(&c)
		c = newTestCluster(t, 3, func(o *Options) { tune(o); o.CommitTimeout = time.Minute })
		c.raiseToRequests()
		leader := c.leader()
		for i := range 200 {
			for n, f := range c.followers() {
				item := fmt.Sprintf("a%d=%d", n, i)
				b, _, err := f.Forward(testContext(t), 0, []byte(item), 1, nil)
				if err != nil || b != nil && string(b) != "<nil>" { // there is no answer if the follower's log was faster
					t.Fatalf("forwarding %s: %s, %v", item, b, err)
				}
				// The log may already have a later entry, whose commit no answer tells: the leader proposes one after a promotion.
				redistest.Eventually(t, "the follower to apply "+item, func() bool {
					return f.machine.get(fmt.Sprint("a", n)) == fmt.Sprint(i)
				})
				leader.put(fmt.Sprintf("b=%d", i))
				if err := f.WaitLinearizable(testContext(t), 0, i%2 == 0); err != nil || f.machine.get("b") != fmt.Sprint(i) {
					t.Fatalf("b = %s, %v, want %d", f.machine.get("b"), err, i)
				}
			}
		}
	})
}

// TestFollowersLearnOfCommits: followers that ask for nothing must learn of a commit soon, although the library's next message comes after
// idlePause at the earliest.
func TestFollowersLearnOfCommits(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, avoidElections)
		leader, f := c.leader(), c.followers()[0]
		shortest := time.Hour
		for i := 0; i < 100 && shortest >= idlePause/2; i++ {
			index := leader.put("a=1")
			committed := time.Now()
			if err := f.WaitApplied(testContext(t), 0, index); err != nil {
				t.Fatal(err)
			}
			shortest = min(shortest, time.Since(committed))
			time.Sleep(time.Millisecond)
		}
		if shortest >= idlePause/2 {
			t.Errorf("a follower has learned of a commit after %v at the earliest", shortest)
		}
	})
}

// TestIdleLeaderWakes: an idle leader must send a new entry at once, and not with its next message 100 ms later.
func TestIdleLeaderWakes(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, avoidElections)
		leader := c.leader()
		shortest := time.Hour
		for i := 0; i < 20 && shortest >= idlePause; i++ {
			last := leader.Status(0).Last
			time.Sleep(1400 * time.Millisecond)
			time.Sleep(periodic.UntilNextMultiple(100*time.Millisecond) + 10*time.Millisecond) // until just after a message of the idle leader
			if leader.Status(0).Last != last {
				continue // a new cluster writes some entries by itself
			}
			began := time.Now()
			leader.put("a=1")
			shortest = min(shortest, time.Since(began))
		}
		if shortest >= idlePause {
			t.Errorf("the fastest write to an idle leader took %v", shortest)
		}
	})
}
