package harness

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/redraftdb/redraft/fsm/redistest"
)

// StartWatched starts three nodes with a console each, and a light load on the last node. The first node leads.
func StartWatched(t *T) []*Node {
	t.Helper()
	nodes := t.MonitoredCluster()
	StartLightLoad(t, nodes[2])
	return nodes
}

// StartLightLoad sends reads and writes to a node in the background, until the test ends.
func StartLightLoad(t *T, p *Node) {
	var load sync.WaitGroup
	t.Cleanup(load.Wait)
	for range 4 {
		load.Go(func() { p.lightLoad(t.Context()) })
	}
}

// LeaderOtherThanLast makes sure that the last node is not the leader, and returns the index of the leader.
func LeaderOtherThanLast(t *T, nodes []*Node) (at int) {
	t.Helper()
	redistest.Eventually(t, "another leader", func() error {
		at = Leader(t, nodes)
		if at < len(nodes)-1 {
			return nil
		}
		_, err := nodes[at].Ask("RAFT", "TRANSFER")
		return fmt.Errorf("the last node leads; the transfer says: %v", err)
	})
	return at
}

// AwaitLeaderShown waits until the text returned by overview shows the current leader of the running nodes, that leader's election and
// term, and every string in want.
func AwaitLeaderShown(t *T, running []*Node, overview func() string, want ...string) {
	t.Helper()
	redistest.Eventually(t, "the overview", func() error {
		elected := running[Leader(t, running)]
		term, _ := elected.Status("term")
		return ContainsEach(overview(), append(want, elected.Addr+" leader up", "election "+elected.Addr, "term "+term)...)
	})
}

// lightLoad reads and writes at a rate that slowly changes, until ctx ends.
func (p *Node) lightLoad(ctx context.Context) {
	for began := time.Now(); ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
		c, err := p.Connect()
		if err != nil {
			continue
		}
		for i := 0; err == nil && ctx.Err() == nil && i < 5000; i++ {
			if key := fmt.Sprint("session:", rand.IntN(20000)); i%5 == 0 {
				_, err = c.Do("SET", key, strings.Repeat("x", 1000), "EX", "3600")
				time.Sleep(time.Duration((20 + 6*math.Sin(time.Since(began).Seconds()/7)) * float64(time.Millisecond)))
			} else {
				_, err = c.Do("GET", key)
			}
		}
		_ = c.Close()
	}
}
