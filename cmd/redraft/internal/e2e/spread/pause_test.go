package spread

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestPauseForCutOver: once CLIENT PAUSE has replied, no group takes another write through any node. A cluster that is created from a
// backup of that moment is not paused.
func TestPauseForCutOver(t *testing.T) { harness.Simulated(t, testPauseForCutOver) }

func testPauseForCutOver(t *harness.T) {
	nodes := t.StartSpread(4).Running()
	writers := harness.StartWriters(nodes, 8)
	awaitWrites := func() {
		before := writers.Count()
		redistest.Eventually(t, "more writes", func() bool { return writers.Count() > before+20 })
	}
	awaitWrites()
	nodes[3].Must("CLIENT", "PAUSE", "600000", "WRITE")
	before := nodes[0].Must("DBSIZE")
	nodes[3].Must("MGET", "a", "b", "c", "d", "e", "f") // reads across groups go on
	file := filepath.Join(t.TempDir(), "backup.rdb")
	t.MustRun("backup", "-p", nodes[0].Port(), file)
	time.Sleep(time.Second)
	if after := nodes[1].Must("DBSIZE"); after != before {
		t.Errorf("the number of keys has changed from %v to %v during the pause", before, after)
	}
	nodes[2].Must("CLIENT", "UNPAUSE")
	awaitWrites()
	writers.Stop(t)

	t.NewNode("successor", "--restore", file).Start().Ready().Must("SET", "k", "v")
}
