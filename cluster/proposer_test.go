package cluster

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/cluster/proposal"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// withMaxItems returns options for a node whose machine applies at most the given number of items of an entry.
func withMaxItems(most int) func(*Options) {
	return func(o *Options) {
		m := newTestMachine()
		m.maxItems = most
		o.Machine = m
	}
}

// TestRemainderIsProposedAgain: many sessions propose more items than the machine applies from one entry. The leader must propose
// the rest again, so that every item is applied once, in the order of its session, and with its own sink.
func TestRemainderIsProposedAgain(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 3, withMaxItems(3))
		leader := c.leader()
		const sessions, count = 6, 10
		var all sync.WaitGroup
		for s := range sessions {
			all.Go(func() {
				sink := &testSink{}
				var items [][]byte
				var local []any
				var want []string
				for i := range count {
					item := fmt.Sprintf("s%d=%d", s, i)
					items = append(items, []byte(item))
					local = append(local, sink)
					want = append(want, item)
				}
				index, err := leader.Propose(testContext(t), 0, items, local)
				if err != nil {
					t.Errorf("session %d: %v", s, err)
				}
				if got := sink.applied(); !slices.Equal(got, want) {
					t.Errorf("the sink of session %d received %q, want %q", s, got, want)
				}
				if applied := leader.Status(0).Applied; index > applied {
					t.Errorf("session %d: Propose returned index %d, but only %d is applied", s, index, applied)
				}
			})
		}
		all.Wait()
		last := leader.Status(0).Applied
		for _, n := range c.nodes {
			if err := n.WaitApplied(testContext(t), 0, last); err != nil {
				t.Fatal(err)
			}
			n.machine.mu.Lock()
			seen := map[string]int{}
			for _, e := range n.machine.state.History {
				seen[e.Item]++
			}
			n.machine.mu.Unlock()
			if len(seen) != sessions*count {
				t.Errorf("%d different items were applied, want %d", len(seen), sessions*count)
			}
			for item, times := range seen {
				if times != 1 {
					t.Errorf("%s was applied %d times, want once", item, times)
				}
			}
		}
	})
}

// TestLongReplay: after a start, applying the log takes longer than the timeout of a proposal. The leader must not fail, and must
// be ready as soon as the log is applied.
func TestLongReplay(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, nil)
		n := c.leader()
		n.put("a=1")
		n.kill()
		m := newTestMachine()
		m.applying.Lock()
		c.restart(n, func(o *Options) { o.Machine = m })
		p := n.groups()[0].proposer
		redistest.Eventually(t, "the first entry of the term to be in flight", p.HasInFlight)
		p.Expire(time.Now().Add(proposal.Timeout + time.Second))
		m.applying.Unlock()
		c.put("b=2")
		if got := c.readFrom(n, "a"); got != "1" {
			t.Errorf("a = %q after the start, want 1", got)
		}
	})
}
