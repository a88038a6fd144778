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

	for range rounds {
		time.Sleep(idle)
		var written atomic.Bool
		var readers sync.WaitGroup
		for _, node := range nodes {
			for _, line := range []string{"PTTL key", "EVAL_RO return(redis.call('pttl',KEYS[1])) 1 key"} {
				readers.Go(func() { readTTL(node, line, expiry.Add(-idle/2), &written) })
			}
		}
		_, err := nodes[0].Ask("EVAL", slowWrite, "1", "counter")
		written.Store(true)
		readers.Wait()
		if err != nil {
			t.Fatal(err)
		}
	}
}

// readTTL repeats a command that returns a TTL in ms, until stop is set. It fails the test if the TTL ends before earliest.
func readTTL(node *harness.Node, line string, earliest time.Time, stop *atomic.Bool) {
	c, err := node.Connect()
	if err != nil {
		node.T.Errorf("%s: %v", node.Name, err)
		return
	}
	defer c.Close()
	for !stop.Load() {
		got, err := c.Do(strings.Fields(line)...)
		least := time.Until(earliest).Milliseconds()
		if ttl, _ := got.(int64); err != nil || ttl < least {
			node.T.Errorf("%s: %s returned %v, %v, want at least %d", node.Name, line, got, err, least)
			return
		}
	}
}
