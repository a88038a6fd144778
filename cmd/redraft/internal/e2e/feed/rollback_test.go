package feed

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// whileDown kills all nodes, calls do with the data directory of each, and starts them again.
func whileDown(nodes []*harness.Node, do func(dir string) error) {
	for _, p := range nodes {
		p.Kill()
	}
	for _, p := range nodes {
		if err := do(p.Dir()); err != nil {
			p.T.Fatal(err)
		}
		p.Start()
	}
	for _, p := range nodes {
		p.Ready()
	}
	nodes[0].MustEventually("DBSIZE") // all groups have leaders
}

func snapshotDisk(dir string) error { return os.CopyFS(dir+".snapshot", os.DirFS(dir)) }

func rollBackDisk(dir string) error {
	return errors.Join(os.RemoveAll(dir), os.Rename(dir+".snapshot", dir))
}

// expectLost checks that a copy of the consumer gets CHANGESLOST before it has caught up.
func (c *consumer) expectLost(p *harness.Node, more ...string) {
	c.t.Helper()
	clone := *c
	redistest.Eventually(c.t, "CHANGESLOST", func() bool {
		answer, err := p.Ask(clone.request(more...)...)
		if err != nil {
			return strings.HasPrefix(err.Error(), "CHANGESLOST")
		}
		clone.apply(answer)
		if clone.status == "current" {
			c.t.Fatalf("%s accepts the cursor, and returns %d changes", p.Name, len(clone.seen))
		}
		return false
	})
}

// TestRollback: after all disks are rolled back, new writes reuse the terms, indexes and offsets of the lost ones.
func TestRollback(t *testing.T) {
	harness.Simulated(t, func(t *harness.T) { testRollback(t.StartCluster(3, feedOn()...)) })
}

func TestShardedRollback(t *testing.T) {
	harness.Simulated(t, func(t *harness.T) { testRollback(t.StartSpread(4, feedOn()...).Nodes) })
}

func testRollback(nodes []*harness.Node) {
	p := nodes[0]
	before := newConsumer(p, "NOW")
	appendToAll(p, "a")
	before.verify(p)
	p.Must("SAVE")
	whileDown(nodes, snapshotDisk)

	halfway := newConsumer(p, "NOW")
	appendToAll(p, "b")
	halfway.read(p, "COUNT", "50")
	lost := []*consumer{halfway, newConsumer(p, "NOW"), newConsumer(p, "COPY", "COUNT", "10")}
	whileDown(nodes, rollBackDisk)

	for range 3 { // the feed ends before the cursor, at it, and after it
		for i, c := range lost {
			c.expectLost(nodes[i])
			c.expectLost(p, "BLOCK", "0")
		}
		appendToAll(p, "c")
	}
	before.verify(nodes...)
}

// TestRollbackIntoAFrame: a cursor that points into the middle of a new change is rejected without the help of other nodes.
func TestRollbackIntoAFrame(t *testing.T) { harness.Simulated(t, testRollbackIntoAFrame) }

func testRollbackIntoAFrame(t *harness.T) {
	nodes := t.StartCluster(3, feedOn()...)
	p := nodes[0]
	whileDown(nodes, snapshotDisk)
	p.Must("SET", "k", "short")
	c := newConsumer(p, "NOW")
	whileDown(nodes, rollBackDisk)
	p.Must("SET", "k", "a little longer")
	nodes[2].Kill()
	c.expectLost(p)
}

// TestRollbackOfUnrecordedWrites: the histories differ only in what was written while the feed was off.
func TestRollbackOfUnrecordedWrites(t *testing.T) {
	harness.Simulated(t, testRollbackOfUnrecordedWrites)
}

func testRollbackOfUnrecordedWrites(t *harness.T) {
	nodes := t.StartCluster(1)
	p := nodes[0]
	whileDown(nodes, snapshotDisk)
	p.MustAll("SET k lost", "CONFIG SET changes-keep-bytes 1mb")
	c := newConsumer(p, "COPY")
	whileDown(nodes, rollBackDisk)
	p.MustAll("CONFIG SET changes-keep-bytes 1mb")
	c.expectLost(p)
}

// TestRollbackKeepsNewerFiles: the feed's files are newer than the log, as when disks were not copied at the same moment.
func TestRollbackKeepsNewerFiles(t *testing.T) { harness.Simulated(t, testRollbackKeepsNewerFiles) }

func testRollbackKeepsNewerFiles(t *harness.T) {
	nodes := t.StartCluster(1, feedOn()...)
	p := nodes[0]
	before := newConsumer(p, "NOW")
	whileDown(nodes, snapshotDisk)
	appendToAll(p, "b")
	p.Must("SAVE")
	whileDown(nodes, func(dir string) error {
		return errors.Join(os.Rename(dir+"/changes", dir+".snapshot/changes"), rollBackDisk(dir))
	})
	appendToAll(p, "c")
	p.Must("SAVE")
	before.verify(p)
}

// TestSnapshotReplacesNewerFiles: one node keeps the files of the lost history, and catches up from a snapshot.
func TestSnapshotReplacesNewerFiles(t *testing.T) {
	harness.Simulated(t, testSnapshotReplacesNewerFiles)
}

func testSnapshotReplacesNewerFiles(t *harness.T) {
	before, uneven := rollBackUnevenly(t)
	before.verify(uneven.Start().Ready())
}

// TestCrashAfterSnapshotReplacesNewerFiles: that node crashes when the leader's snapshot is on its disk, and the files are still there.
func TestCrashAfterSnapshotReplacesNewerFiles(t *testing.T) {
	harness.Simulated(t, testCrashAfterSnapshotReplacesNewerFiles)
}

func testCrashAfterSnapshotReplacesNewerFiles(t *harness.T) {
	before, uneven := rollBackUnevenly(t)
	files := uneven.Dir() + "/changes"
	if err := os.CopyFS(uneven.Dir()+".lost", os.DirFS(files)); err != nil {
		t.Fatal(err)
	}
	uneven.Start().Ready().MustAll("GET k0")
	uneven.Kill()
	if err := errors.Join(os.RemoveAll(files), os.Rename(uneven.Dir()+".lost", files)); err != nil {
		t.Fatal(err)
	}
	before.verify(uneven.Start().Ready())
}

// rollBackUnevenly returns a consumer from before a rollback, and a node that is down. That node has the files of the lost history, and can
// catch up only from a snapshot.
func rollBackUnevenly(t *harness.T) (*consumer, *harness.Node) {
	nodes := t.StartCluster(3, feedOn("--repl-backlog-size", "16kb")...)
	p, uneven := nodes[0], nodes[2]
	before := newConsumer(p, "NOW")
	whileDown(nodes, snapshotDisk)
	appendToAll(p, "lost")
	uneven.MustAll("GET k0", "SAVE")
	uneven.Kill()
	dir := uneven.Dir()
	if err := errors.Join(os.Rename(dir+"/changes", dir+".snapshot/changes"), rollBackDisk(dir)); err != nil {
		t.Fatal(err)
	}
	whileDown(nodes[:2], rollBackDisk)
	for range 10 {
		appendToAll(p, "c")
		p.Must("DEL", strings.Repeat("x", 500_000)) // so that the log is compacted
		p.Must("SAVE")
		nodes[1].Must("SAVE")
	}
	return before, uneven
}
