package feed

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

func feedFiles(p *harness.Node) []string {
	files, _ := filepath.Glob(filepath.Join(p.Dir(), "changes", "*", "*"))
	return files
}

func TestCursorsSurviveRestarts(t *testing.T) { harness.Simulated(t, testRestarts) }

func testRestarts(t *harness.T) {
	nodes := t.StartCluster(3, feedOn()...)
	late := newConsumer(nodes[0], "NOW", "COUNT", "70")
	appendToAll(nodes[0], "a")
	copying := newConsumer(nodes[1], "COPY", "COUNT", "30")
	for _, p := range nodes {
		p.Must("SAVE")
		appendToAll(p, p.Name)
		copying.read(p)
	}
	for _, p := range nodes {
		p.Kill()
	}
	nodes[1].Start()
	nodes[2].Start().Ready()
	appendToAll(nodes[1].Ready(), "b")
	late.verify(nodes[1:]...)
	copying.verify(nodes[1:]...)
}

// TestFeedOutlivesItsNodes: a node that started from a snapshot gets the earlier changes, and still has them when the others are gone.
func TestFeedOutlivesItsNodes(t *testing.T) { harness.Simulated(t, testOutlives) }

func testOutlives(t *harness.T) {
	cluster := t.StartUnspread(1, feedOn("--repl-backlog-size", "16kb")...)
	first := cluster.Nodes[0]
	c := newConsumer(first, "NOW")
	for range 10 {
		appendToAll(first, "x")
		first.Must("DEL", strings.Repeat("x", 500_000)) // so that the log is compacted
		first.Must("SAVE")
	}
	second := cluster.Add()
	second.AwaitOutput("snapshot", 1)
	harness.AwaitVoters(t, first, 2)
	second.AwaitInfo("changes_missing_bytes", "0")
	cluster.Admin("RAFT", "TRANSFER")
	cluster.Remove(first)
	first.Kill()
	c.verify(second)
}

func TestDamagedFiles(t *testing.T) { harness.Simulated(t, testDamagedFiles) }

func testDamagedFiles(t *harness.T) {
	nodes := t.StartCluster(3, harness.AvoidElections(feedOn()...)...)
	early, late := newConsumer(nodes[0], "NOW"), newConsumer(nodes[0], "NOW")
	appendToAll(nodes[0], "a")
	damage := func(p *harness.Node) {
		p.MustAll("GET k0", "SAVE")
		b, err := os.ReadFile(feedFiles(p)[0])
		if err == nil {
			b[len(b)/2]++
			err = os.WriteFile(feedFiles(p)[0], b, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	damage(nodes[1])
	early.verify(nodes[1])
	nodes[1].AwaitOutput("lacks a part of the change feed", 1)
	nodes[1].AwaitInfo("changes_missing_bytes", "0")
	for _, p := range nodes {
		damage(p)
	}
	late.read(nodes[0])
	nodes[0].ExpectError("CHANGESLOST no node has", late.request()...)
	nodes[0].AwaitInfo("changes_missing_bytes", "0") // nobody should wait for what no node has
	nodes[2].Kill()
	nodes[0].ExpectError("TRYAGAIN", late.request()...)
}

func TestOldChangesAreDeleted(t *testing.T) { harness.Simulated(t, testOldChanges) }

func testOldChanges(t *harness.T) {
	const keep = 1 << 20
	p := t.StartCluster(1, "--changes-keep-bytes", "1mb")[0]
	slow, fast := newConsumer(p, "NOW"), newConsumer(p, "NOW")
	for range 30 {
		appendToAll(p, strings.Repeat("x", 1000))
		fast.read(p)
	}
	p.ExpectError("CHANGESLOST the cursor is too old", slow.request()...)
	redistest.Eventually(t, "the files to shrink", func() error { return harness.AtLeast(keep*5/4, p.Figure("persistence", "changes_disk_bytes")) })
	p.MustAll("CONFIG SET changes-keep-seconds 1")
	redistest.Eventually(t, "the files to be deleted", func() bool { return len(feedFiles(p)) == 0 })
	fast.verify(p) // it has missed nothing, however old its cursor is
}
