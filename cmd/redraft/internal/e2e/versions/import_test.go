package versions

import (
	"strconv"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestImportMode: only the tool that imports finds expired keys, even in groups of which its node has no copy. They are neither deleted nor
// evicted until the mode ends.
func TestImportMode(t *testing.T) { harness.Simulated(t, testImportMode) }

func testImportMode(t *harness.T) {
	const keys = 12
	c := t.StartSpread(4)
	other := c.Nodes[0]
	other.Must("CONFIG", "SET", "import-mode", "yes")
	tool := harness.NewPipeline(t, c.Nodes[3], "{tag}")
	tool.Run("CLIENT IMPORT-SOURCE ON", "OK")
	for i := range keys {
		key := "counter" + strconv.Itoa(i)
		tool.Run("SET "+key+" 1 PXAT 5", "OK")
		if got := other.Must("EXISTS", key); got != int64(0) {
			t.Errorf("another client finds %s", key)
		}
		tool.Run("INCR "+key, "2")
		tool.Run("EVAL return(redis.call('incr',KEYS[1])) 1 "+key, "3")
		tool.Run("GET "+key, "3")
	}
	other.Must("CONFIG", "SET", "maxmemory-policy", "allkeys-random", "maxmemory", "1")
	time.Sleep(2 * time.Second)
	other.ExpectError("OOM", "SET", "k", "v")
	tool.Run("DBSIZE", strconv.Itoa(keys))

	other.Must("CONFIG", "SET", "maxmemory", "0", "import-mode", "no")
	tool.Run("EXISTS counter0", "0")
	redistest.Eventually(t, "the keys to expire", func() bool { return other.Must("DBSIZE") == int64(0) })
}
