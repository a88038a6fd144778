package undo

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/backup"
	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// between returns a time after all writes so far, and before all later ones.
func between() string {
	const margin = 200 * time.Millisecond
	time.Sleep(margin)
	defer time.Sleep(margin)
	return time.Now().UTC().Format(backup.TimeLayout)
}

func startFrom(t *harness.T, name, file string) *harness.Node {
	return t.NewNode(name, "--restore", file).Start().Ready()
}

// TestExportFromRunningNode: an index and a time name exact states, and an entry that is only in the log belongs to no state.
func TestExportFromRunningNode(t *testing.T) { harness.Simulated(t, testExportFromRunningNode) }

func testExportFromRunningNode(t *harness.T) {
	c := t.StartUnspread(2)
	p := c.RootLeader()
	p.MustAll("SET k 1", "SAVE", "SET k 2")
	index := p.AppliedIndex()
	p.Must("SET", "k", "3")
	at := between()
	p.MustAll("SET k 4", "SAVE", "SET k 5")
	c.Nodes[1-harness.Leader(t, c.Nodes)].Kill()
	harness.NewPipeline(t, p, "t").Send("SET k uncommitted")
	for want, flags := range map[string]string{"2": "--to-index " + index, "3": "--to-time " + at, "5": "--to-latest"} {
		startFrom(t, "at"+want, export(t, 0, flags, p)).Expect([]string{"k"}, []string{want})
	}
}

// TestSpreadPointInTime: the archives of all nodes have the whole cluster at each time, although groups are idle, move and disappear.
func TestSpreadPointInTime(t *testing.T) { harness.Simulated(t, testSpreadPointInTime) }

func testSpreadPointInTime(t *harness.T) {
	harness.SkipIfShort(t)
	const keys = 300
	archive := t.TempDir()
	c := t.StartUnspread(4, "--archive-dir", archive)
	p := c.Nodes[0]
	c.Fill(keys)
	c.Spread()
	p.MustAll("SET k early", "ACL SETUSER alice on")
	index := p.AppliedIndex()
	early := between()
	p.Must("SET", "k", "late")
	late := between()
	check := func(restored *harness.Node, want string) {
		t.Helper()
		c.Verify(restored, keys)
		restored.Expect([]string{"k"}, []string{want})
		if restored.Must("ACL", "GETUSER", "alice") == nil {
			t.Error("the user is missing")
		}
		restored.Kill()
	}
	check(startFrom(t, "exported", export(t, 0, "--to-time "+early, c.Nodes...)), "early")
	check(restore(t, "idle", "--from", archive, "--to-time", late), "late")
	check(restore(t, "latest", "--from", archive, "--to-latest"), "late")
	p.AwaitArchived()
	t.MustRefuse("each group has its own indexes", t.NewNode("plain").RestoreArgs("--from", archive, "--to-index", index)...)
	owner := c.Owner("k").Number
	c.Gather()
	check(restore(t, "gone", "--from", archive, "--to-time", early), "early")
	for _, each := range c.Nodes {
		each.AwaitInfo("archive_last_status", "ok")
		each.Stop()
	}

	dirs, _ := filepath.Glob(filepath.Join(archive, "*", fmt.Sprint("group-", owner)))
	if len(dirs) != 1 || os.RemoveAll(dirs[0]) != nil {
		t.Fatalf("cannot remove the archive of group %d: %v", owner, dirs)
	}
	t.MustRefuse("the files lack 4096 slots", t.NewNode("lacking").RestoreArgs("--from", archive, "--to-time", late)...)
}

// restore creates a cluster as soon as the archives reach the target, and starts its node.
func restore(t *harness.T, name string, flags ...string) *harness.Node {
	t.Helper()
	p := t.NewNode(name)
	redistest.Eventually(t, "a restore", func() error {
		_, errs, status := t.Redraft(p.RestoreArgs(flags...)...)
		if status != 0 {
			return errors.New(errs)
		}
		return nil
	})
	return p.Start().Ready()
}

// TestExportFromStoppedNode: an idle node has the current state. A stopped node knows nothing of the time since.
func TestExportFromStoppedNode(t *testing.T) {
	harness.Simulated(t, func(t *harness.T) {
		idle, stopped := t.NewNode("idle").Start().Ready(), t.NewNode("stopped").Start().Ready()
		idle.Must("SET", "k", "1")
		stopped.Must("SET", "k", "1")
		stopped.Stop()
		flags := "--to-time " + between()
		export(t, 0, flags, idle)
		t.ExpectRun(1, fmt.Sprintf("export %s --dir %s %s/k.rdb", flags, stopped.Dir(), t.TempDir()), "a node that is up to date")
	})
}
