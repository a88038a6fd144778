package cluster

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestEviction writes more data than maxmemory allows, through all three nodes, and kills the leader in between. The limit is set
// on one node, and must apply to every leader. In the end, all nodes must have the same keys.
func TestEviction(t *testing.T) { harness.Simulated(t, testEviction) }

func testEviction(t *harness.T) {
	nodes := t.StartCluster(3)
	lead := harness.Leader(t, nodes)
	limit := nodes[lead].Figure("memory", "used_memory") + 2<<20
	follower := (lead + 1) % len(nodes)
	nodes[follower].Must("CONFIG", "SET", "maxmemory", strconv.FormatInt(limit, 10), "maxmemory-policy", "allkeys-lru")
	fill := func(round int) {
		var wait sync.WaitGroup
		for i := range nodes {
			wait.Go(func() {
				c, err := nodes[i].Connect()
				if err != nil {
					return // this node is not running
				}
				defer c.Close()
				for j := range 100 {
					words := []string{"MSET"}
					for k := range 50 {
						words = append(words, fmt.Sprintf("key:%d:%d:%d:%d", round, i, j, k), strings.Repeat("v", 100))
					}
					if _, err := c.Do(words...); err != nil && strings.HasPrefix(err.Error(), "OOM") {
						t.Errorf("round %d, node %d: %v", round, i, err)
						return
					}
				}
			})
		}
		wait.Wait()
	}
	within := func() {
		t.Helper()
		lead := harness.Leader(t, nodes)
		redistest.Eventually(t, "the leader's memory to be within its limit", func() error {
			const startup = 2 << 20 // the memory that a node needs after its start varies
			return harness.AtLeast(limit+startup,
				nodes[lead].Figure("memory", "used_memory")-nodes[lead].Figure("memory", "mem_not_counted_for_evict"))
		})
	}
	fill(1)
	within()
	lead = harness.Leader(t, nodes)
	before := nodes[lead].Figure("stats", "evicted_keys")
	nodes[lead].Kill()
	redistest.Eventually(t, "another leader", func() error {
		_, err := nodes[(lead+1)%len(nodes)].Ask("SET", "another", "leads")
		return err
	})
	fill(2)
	nodes[lead].Start()
	nodes[lead].Ready()
	within()
	harness.Agree(t, nodes)
	for i, n := range nodes {
		if got := n.Must("CONFIG", "GET", "maxmemory"); fmt.Sprint(got) != fmt.Sprintf("[maxmemory %d]", limit) {
			t.Errorf("node %d has the limit %v, want that of the cluster", i, got)
		}
	}
	lead = harness.Leader(t, nodes)
	if before == 0 {
		t.Error("no key was evicted before the leader was killed")
	}
	if size := nodes[lead].Must("DBSIZE"); size == int64(0) {
		t.Error("all keys were evicted")
	}
}
