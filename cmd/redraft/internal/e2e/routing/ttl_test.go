package routing

import (
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestTTLBesideWrite: after an idle period, the first write advances the machine's clock by that period. A read that runs at the same
// moment must not count the period a second time.
func TestTTLBesideWrite(t *testing.T) { harness.Loopback(t, testTTLBesideWrite) }

func testTTLBesideWrite(t *harness.T) {
	const (
		idle      = 300 * time.Millisecond
		rounds    = 5
		slowWrite = "for i = 1, 200000 do end return redis.call('incr', KEYS[1])" // reads wait for the lock meanwhile
	)
	t.NeedsRealTime("readers that never pause")
	nodes := t.StartCluster(3, harness.PatientFlags...)
	expiry := time.Now().Add(time.Hour)
	nodes[0].Must("SET", "key", "value", "PXAT", strconv.FormatInt(expiry.UnixMilli(), 10))

	checkTTL := func(node *harness.Node, words ...string) {
		got, err := node.Ask(words...)
		least := (time.Until(expiry) - idle/2).Milliseconds()
		if ttl, _ := got.(int64); err != nil || ttl < least {
			t.Errorf("%s: %q returned %v, %v, want at least %d", node.Name, words, got, err, least)
		}
	}
	for range rounds {
		time.Sleep(idle)
		var written atomic.Bool
		var readers sync.WaitGroup
		for _, node := range nodes {
			for _, line := range []string{"PTTL key", "EVAL_RO return(redis.call('pttl',KEYS[1])) 1 key"} {
				readers.Go(func() {
					for !written.Load() {
						checkTTL(node, strings.Fields(line)...)
					}
				})
			}
		}
		nodes[0].Must("EVAL", slowWrite, "1", "counter")
		written.Store(true)
		readers.Wait()
	}
}
