package cluster

import (
	"context"
	"errors"
	"io"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/redraftdb/redraft/cluster/archive"
	"github.com/redraftdb/redraft/cluster/entry"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/cluster/storage/snapshots"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestAppliedLogReplays: the applied entries must bring another machine to the same state, with an entry that is outdated, one with
// an old timestamp, and a change of the members.
func TestAppliedLogReplays(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 2, avoidElections)
		n := c.leader()
		n.put("a=1")
		for item, head := range map[string]entry.Head{"outdated=1": {Term: math.MaxUint32}, "old=1": {Timestamp: 1}} {
			if err := n.groups()[0].state.Raft().Apply(entry.Append(nil, head, [][]byte{[]byte(item)}), testWait).Error(); err != nil {
				t.Fatal(err)
			}
		}
		end := n.put("a=2")
		applied, m := n.groups()[0].appliedLog, newTestMachine()
		for index := uint64(1); index <= end; index++ {
			e, err := applied.Read(index)
			if err == nil {
				_, err = ApplyArchived(m, e, nil, math.MaxInt64)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		want := slices.DeleteFunc(n.machine.history(), func(e testEvent) bool { return e.Index > end }) // of the node that has joined
		if m.get("outdated") != "" || m.get("old") != "1" || !reflect.DeepEqual(m.history(), want) {
			t.Errorf("the history is %v, want %v", m.history(), want)
		}
	})
}

func TestApplyArchived(t *testing.T) {
	t.Parallel()
	command := func(index uint64, timestamp int64, item string) archive.Entry {
		return archive.Entry{Index: index, Term: 2, Kind: archive.Command,
			Data: entry.Append(nil, entry.Head{Timestamp: timestamp}, [][]byte{[]byte(item)})}
	}
	m, bad := newTestMachine(), command(1, 10, "!bad")
	if _, err := ApplyArchived(newTestMachine(), bad, nil, 100); err == nil {
		t.Error("an entry that panics is no error")
	}
	if _, err := ApplyArchived(m, bad, []string{entry.Name(1, bad.Data)}, 100); err != nil || len(m.Skipped()) != 1 {
		t.Errorf("a skipped entry: %v, %v", err, m.Skipped())
	}
	if late, err := ApplyArchived(m, command(2, 100, "a=1"), nil, 100); late || err != nil {
		t.Errorf("an entry at the limit: %v, %v", late, err)
	}
	if late, err := ApplyArchived(m, command(3, 101, "a=2"), nil, 100); !late || err != nil || m.get("a") != "1" {
		t.Errorf("an entry after the limit: %v, %v, a=%s", late, err, m.get("a"))
	}
}

// testArchive is an Archive whose index the test sets.
type testArchive struct {
	atomic.Uint64
	flushes atomic.Int64
}

func (a *testArchive) Archived() uint64      { return a.Load() }
func (a *testArchive) Flush(context.Context) { a.flushes.Add(1) }

// TestLogWaitsForArchive: entries that are not archived stay in the log, unless its limit forbids that.
func TestLogWaitsForArchive(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		archived := new(testArchive)
		n := newTestCluster(t, 1, func(o *Options) { o.Archive, o.MaxLogBytes = archived, 8<<20 }).leader()
		n.machine.disableHistory()
		n.KeepLog(1)
		firstAfterSnapshot := func() uint64 {
			n.put("a=" + strings.Repeat("x", 10_000)) // more than is kept without an archive
			n.put("a=1")
			if err := n.TakeSnapshot(testContext(t), 0); err != nil {
				t.Fatal(err)
			}
			return n.Status(0).First
		}
		if n.groups()[0].space.IsShort() {
			t.Skip("skipped: the disk is nearly full")
		}
		if first := firstAfterSnapshot(); first != 1 || archived.flushes.Load() == 0 {
			t.Errorf("nothing is archived after %d requests, and the log begins with entry %d", archived.flushes.Load(), first)
		}
		archived.Store(n.put("a=2"))
		if first := firstAfterSnapshot(); first != archived.Load()+1 {
			t.Errorf("the archive ends with entry %d, and the log begins with %d", archived.Load(), first)
		}
		for range 8 {
			n.put("large=" + strings.Repeat("x", 1<<20))
			n.put("large=")
		}
		redistest.Eventually(t, "the log to be compacted without the archive", func() bool {
			return firstAfterSnapshot() > archived.Load()+1
		})
	})
}

// TestAppliedLogAfterInstall: between the loading of the leader's snapshot and the emptying of the log, the log's entries are not
// those that were applied.
func TestAppliedLogAfterInstall(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		n := newTestCluster(t, 1, nil).leader()
		index := n.put("a=1")
		source, _, err := n.OpenSnapshot(testContext(t), 0)
		if err != nil {
			t.Fatal(err)
		}
		g := n.groups()[0]
		if first, _ := g.appliedLog.Range(); first != 1 {
			t.Fatalf("the applied entries begin with %d", first)
		}
		if err := errors.Join(g.applier.Restore(source), source.Close()); err != nil {
			t.Fatal(err)
		}
		if first, _ := g.appliedLog.Range(); first <= index || n.machine.get("a") != "1" {
			t.Errorf("after a snapshot with entry %d, the applied entries begin with %d", index, first)
		}
	})
}

// TestOpenSnapshotDuringDrop: a backup opens a snapshot while the group's files are being deleted. It must not be reported as damaged.
func TestOpenSnapshotDuringDrop(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, nil)
		n := newTestGroup(t, 1, c.nodes...).put(c, "a=1")
		g, err := n.group(1)
		check(t, err)
		check(t, g.snapshotter.Take(testContext(t)))
		taken := g.stores.Snapshots.Newest()
		check(t, n.closeGroup(1, func() error {
			files, err := snapshots.StateFiles(g.dir.Stores())
			for _, file := range files {
				err = errors.Join(err, os.Remove(filepath.Join(g.dir.Stores(), file.Path)))
			}
			return err
		}))
		if _, _, err := g.openNewestSnapshot(taken.Index); !errors.Is(err, protocol.ErrNoGroup) {
			t.Errorf("opening the snapshot returned %v, want %v", err, protocol.ErrNoGroup)
		}
		if g.stores.Snapshots.Newest() != taken {
			t.Error("the snapshot was discarded as damaged")
		}
	})
}

// TestOnSnapshot: the function must get a snapshot before the status shows it, and again at the next start.
func TestOnSnapshot(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		var node atomic.Pointer[Node]
		var newest atomic.Pointer[string]
		c := newTestCluster(t, 1, func(o *Options) {
			o.OnSnapshot = func(path string) {
				newest.Store(&path)
				if n := node.Swap(nil); n != nil && n.groups()[0].stores.Snapshots.Newest().Index != 0 {
					t.Error("the status shows the snapshot already")
				}
			}
		})
		n := c.leader()
		n.put("a=1")
		node.Store(n.Node)
		source, size, err := n.OpenSnapshot(testContext(t), 0)
		if err != nil {
			t.Fatal(err)
		}
		opened, err := io.ReadAll(source)
		path := *newest.Swap(nil)
		file, _ := os.ReadFile(path)
		if err := errors.Join(err, source.Close()); err != nil || int64(len(opened)) != size || string(file) != string(opened) {
			t.Errorf("the snapshot has %d bytes, %d were read, and %s has %d: %v", size, len(opened), path, len(file), err)
		}
		n.kill()
		c.restart(n, nil)
		if again := newest.Load(); again == nil || *again != path {
			t.Errorf("at the start the function got %v", again)
		}
	})
}
