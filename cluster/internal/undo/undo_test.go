package undo

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

const snapshotBytes = 1 << 20

// node has a Store, and one group whose snapshots are files of zeros. The timestamp of an entry is its index in hours.
type node struct {
	*testing.T
	dir      string
	now      time.Time
	failure  error // of Preserve
	store    *Store
	recorder *Recorder
}

func newNode(t *testing.T) *node {
	t.Parallel()
	n := &node{T: t, dir: t.TempDir()}
	n.start()
	return n
}

func (n *node) must(err error) {
	n.Helper()
	if err != nil {
		n.Fatal(err)
	}
}

func (n *node) start() {
	n.store = Open(Options{DataDir: n.dir, Log: slog.New(slog.DiscardHandler), Now: func() time.Time { return n.now },
		Limits: func() Limits { return Limits{Age: 24 * time.Hour, Percent: 10} }})
	n.recorder = n.store.NewRecorder(Group{Cluster: "c", Stores: n.dir, Skipped: func() []string { return nil },
		Preserve: func(dir string, _, _ uint64) error { return errors.Join(os.MkdirAll(dir, 0o700), n.failure) }})
}

// snapshot replaces the snapshot.
func (n *node) snapshot(index int) {
	dir := filepath.Join(n.dir, "snapshots", fmt.Sprintf("1-%d-0", index))
	n.must(os.RemoveAll(filepath.Dir(dir)))
	n.must(os.MkdirAll(dir, 0o700))
	n.must(os.WriteFile(filepath.Join(dir, "state.bin"), make([]byte, snapshotBytes), 0o600))
}

func (n *node) flush(index int) {
	n.now = time.Unix(int64(index)*3600, 0)
	n.recorder.Add(Flush{Index: uint64(index), Time: n.now.UnixMilli(), Details: []byte(`{"keys":1}`)})
	n.recorder.Sync()
}

// want checks the indexes of the flushes on disk.
func (n *node) want(indexes ...uint64) {
	n.Helper()
	dirs, _ := filepath.Glob(filepath.Join(n.dir, dirName, "flush-*"))
	var got []uint64
	for _, dir := range dirs {
		h, err := ReadHistory(dir)
		n.must(err)
		for _, f := range h.Flushes {
			got = append(got, f.Index)
		}
	}
	slices.Sort(got)
	if !slices.Equal(got, indexes) || n.store.Status().Flushes != len(indexes) {
		n.Fatalf("flushes %v and status %+v, want %v", got, n.store.Status(), indexes)
	}
}

func TestLimits(t *testing.T) {
	n := newNode(t)
	for i := 1; i < 10; i += 2 {
		n.snapshot(i)
		n.flush(i + 1)
	}
	n.store.Trim(0)
	n.want(2, 4, 6, 8, 10)
	if got := n.store.Status().Bytes / snapshotBytes; got != 4 {
		t.Errorf("%d snapshots are counted, want all but the one that the node uses", got)
	}
	n.store.Trim(35 * snapshotBytes)
	n.want(4, 6, 8, 10)
	n.now = time.Unix((4+24)*3600, 0)
	n.store.Trim(0)
	n.want(6, 8, 10)
	n.store.Release(func() bool { return n.store.Status().Flushes > 2 })
	n.want(8, 10)
	n.store.Release(func() bool { return true })
	n.want(10) // it takes no space yet
	n.snapshot(11)
	n.store.Release(func() bool { return true })
	n.want()
}

func TestStartAfterCrash(t *testing.T) {
	n := newNode(t)
	n.flush(1)
	n.flush(2)
	n.snapshot(3)
	n.flush(4)
	n.must(os.Remove(filepath.Join(n.recorder.open.dir, AppliedFile)))
	foreign := filepath.Join(n.dir, dirName, "notes")
	n.must(os.Mkdir(foreign, 0o700))
	n.start()
	n.want(1, 2)
	n.flush(2)
	n.flush(4)
	n.want(1, 2, 4)
	n.must(os.Remove(foreign))
}

func TestFailureSparesEarlierFlushes(t *testing.T) {
	n := newNode(t)
	n.flush(1)
	n.failure = errors.New("the disk has failed")
	n.flush(2)
	n.flush(3)
	n.failure = nil
	n.flush(4)
	n.want(1, 4)
}

func TestGoldenFiles(t *testing.T) {
	n := newNode(t)
	n.snapshot(1)
	n.flush(2)
	for name, want := range map[string]string{
		"applied.json":  `{"cluster_id":"c","group":0,"first":2,"last":2}`,
		"flushes.jsonl": `{"index":2,"item":0,"time":7200000,"details":{"keys":1}}`,
	} {
		if got, err := os.ReadFile(filepath.Join(n.dir, "undo", "flush-0-2-c", name)); string(got) != want+"\n" {
			t.Errorf("%s: got %q and %v", name, got, err)
		}
	}
}

// A node that has restarted applies nothing until it has a leader. An export must still get what it had applied before.
func TestPublisherNeverGoesBack(t *testing.T) {
	n := newNode(t)
	(&Publisher{Dir: n.dir}).Publish(Applied{Cluster: "c", First: 1, Last: 9}, time.Unix(100, 0))
	(&Publisher{Dir: n.dir}).Publish(Applied{Cluster: "c", First: 1, Last: 5}, time.Time{})
	if h, err := ReadHistory(n.dir); h.Last != 9 {
		t.Errorf("got %+v and %v", h, err)
	}
	(&Publisher{Dir: n.dir}).Publish(Applied{Cluster: "c", First: 1, Last: 10}, time.Time{})
	if h, err := ReadHistory(n.dir); h.Last != 10 || h.Current.Unix() != 100 {
		t.Errorf("while the node catches up: got %+v and %v", h, err)
	}
}

// Damage must be reported: an export would take an earlier flush for the last one.
func TestDamagedListOfFlushes(t *testing.T) {
	n := newNode(t)
	n.flush(1)
	n.flush(2)
	const first, second = `{"index":1}` + "\n", `{"index":2}` + "\n"
	for lines, damaged := range map[string]bool{first + second + `{"ind`: false, first: true, "x" + first + second: true, "": true} {
		n.must(os.WriteFile(filepath.Join(n.recorder.open.dir, flushesFile), []byte(lines), 0o600))
		if h, err := ReadHistory(n.recorder.open.dir); err != nil || (h.Damage != nil) != damaged || !h.Current.IsZero() {
			t.Errorf("%q: got %+v and %v", lines, h, err)
		}
	}
}
