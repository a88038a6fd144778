package cluster

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/cluster/memnet"
	"github.com/redraftdb/redraft/fsm/redistest"
)

const testRoundTrip = 16 * time.Millisecond

// newDistantCluster starts three nodes that are testRoundTrip apart, and know it.
func newDistantCluster(t *simtest.T, tune func(*Options)) *testCluster {
	t.Network = &memnet.Network{Latency: testRoundTrip / 2}
	c := newRequestCluster(t, 3, tune, nil)
	for _, n := range c.nodes {
		redistest.Eventually(t, "the round trip to be known", func() bool {
			return n.WaitLinearizable(testContext(t), 0, false) == nil && n.groups()[0].reads.CurrentRoundTrip() == testRoundTrip
		})
	}
	return c
}

// slowest begins 20 operations in each of 3 round trips, and returns how many round trips the slowest one took.
func slowest(t testing.TB, roundTrip time.Duration, operation func(i int) error) float64 {
	took := make([]time.Duration, 60)
	var all sync.WaitGroup
	for i := range took {
		all.Go(func() {
			began := time.Now()
			if err := operation(i); err != nil {
				t.Error(err)
			}
			took[i] = time.Since(began)
		})
		time.Sleep(roundTrip / 20)
	}
	all.Wait()
	return float64(slices.Max(took)) / float64(roundTrip)
}

// TestLongRoundTrip: nobody waits for the entry or the query of somebody else.
func TestLongRoundTrip(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newDistantCluster(t, avoidElections)
		leader, follower, ctx := c.leader(), c.followers()[0], testContext(t)
		redistest.Eventually(t, "a lease", func() bool {
			began := time.Now()
			return leader.WaitLinearizable(ctx, 0, false) == nil && time.Since(began) == 0
		})
		for _, test := range []struct {
			name       string
			roundTrips float64
			operation  func(int) error
		}{
			{"write", 1, func(int) error { return leader.write(ctx, "a=1") }},
			{"forwarded write", 2, func(int) error { return follower.write(ctx, "a=1") }},
			{"read at a follower", 1, func(int) error { return follower.WaitLinearizable(ctx, 0, false) }},
			{"strict read", 1, func(int) error { return leader.WaitLinearizable(ctx, 0, true) }},
			{"strict read at a follower", 2, func(int) error { return follower.WaitLinearizable(ctx, 0, true) }},
		} {
			if err := test.operation(0); err != nil { // it may dial
				t.Fatal(err)
			}
			got := slowest(t, testRoundTrip, func(i int) error {
				began := time.Now()
				err := test.operation(i)
				if took := time.Since(began); took < testRoundTrip {
					return fmt.Errorf("a %s took %v, so it relied on a message that was sent before it began", test.name, took)
				}
				return err
			})
			t.Logf("%s: %.2f", test.name, got)
			if got > test.roundTrips+0.35 {
				t.Errorf("the slowest %s took %.2f round trips, want about %v", test.name, got, test.roundTrips)
			}
		}
	})
}

// TestShortRoundTrip: one entry is in flight at a time.
func TestShortRoundTrip(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 2, avoidElections)
		time.Sleep(2 * protocol.StatusInterval)
		leader, before := c.leader(), c.put("a=1")
		slowest(t, time.Millisecond, func(int) error { return leader.write(testContext(t), "a=1") })
		if entries := c.put("a=1") - before - 1; entries > 5 {
			t.Errorf("the writes of 3 round trips took %d entries", entries)
		}
	})
}

// TestSeveralEntriesInDoubt: a leader is cut off with several entries in flight. Each write must be applied once.
func TestSeveralEntriesInDoubt(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newDistantCluster(t, nil)
		old := c.leader()
		time.AfterFunc(2*testRoundTrip, func() { c.net.cut(old.Addr()) })
		time.AfterFunc(2*time.Second, func() { c.net.heal(old.Addr()) })
		slowest(t, testRoundTrip, func(i int) error { return old.write(testContext(t), fmt.Sprint("a=", i)) })
		c.checkEqual()
		for i := range 60 {
			if n := old.times(fmt.Sprint("a=", i)); n != 1 {
				t.Errorf("write %d was applied %d times", i, n)
			}
		}
	})
}
