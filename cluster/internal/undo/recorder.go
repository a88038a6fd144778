package undo

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cluster/event"
	"github.com/redraftdb/redraft/cluster/storage/snapshots"
)

// syncInterval is the shortest time between two writes by Run. A test suite may flush a thousand times a second.
const syncInterval = 250 * time.Millisecond

// Group is what a Recorder needs to know about a group on this node.
type Group struct {
	Cluster  string
	Number   int
	Stores   string                                     // the directory of the group's stores, which holds its snapshots
	Preserve func(dir string, first, last uint64) error // see storage.Log.Preserve
	Skipped  func() []string                            // the names of the entries that it has skipped
}

// A Recorder puts the flushes of one group into sets. Any goroutine may call its methods.
type Recorder struct {
	store *Store
	group Group
	wake  chan struct{}
	open  *set // the last set that this Recorder has written to; guarded by store.mu

	mu      sync.Mutex
	pending []Flush // flushes that are not in a set yet
}

// NewRecorder returns a Recorder for a group whose stores are being opened. It never extends an existing set, because the stores may be
// new, and may reuse the names of segments.
func (s *Store) NewRecorder(g Group) *Recorder {
	return &Recorder{store: s, group: g, wake: make(chan struct{}, 1)}
}

// Add notes a flush that was just applied. It does not wait.
func (r *Recorder) Add(f Flush) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pending = append(r.pending, f)
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// Run calls Sync after flushes, until ctx ends.
func (r *Recorder) Run(ctx context.Context) {
	for {
		select {
		case <-r.wake:
			r.Sync()
		case <-ctx.Done():
			return
		}
		select {
		case <-time.After(syncInterval):
		case <-ctx.Done():
		}
	}
}

// Sync waits until all flushes added so far are in a set on disk. If that fails, it logs the error. The group must call it before it
// removes a snapshot or entries.
func (r *Recorder) Sync() {
	if len(r.peek()) == 0 {
		return
	}
	s := r.store
	s.mu.Lock()
	defer s.mu.Unlock()
	flushes := r.peek()
	defer r.drop(len(flushes))
	kept := s.keptUpTo(r.group.Cluster, r.group.Number) // after a restart, a node replays flushes that are already in a set
	flushes = slices.DeleteFunc(flushes, func(f Flush) bool { return f.Index <= kept || !s.keeps(f.Time) })
	if len(flushes) == 0 {
		return
	}
	if err := r.keep(flushes); err != nil {
		r.open = nil
		s.options.Log.Warn(fmt.Sprintf("this node cannot keep what undoes the flush in entry %d%s; other nodes may have it",
			flushes[0].Index, event.Of(r.group.Number)), event.Flush.Attr(), "error", err)
	}
	s.update()
}

// peek returns the pending flushes. They stay pending while they are written, so that a concurrent Sync waits for the write.
func (r *Recorder) peek() []Flush {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.pending)
}

// drop removes the first n pending flushes.
func (r *Recorder) drop(n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pending = slices.Delete(r.pending, 0, n)
}

// keep adds flushes to the set of the newest snapshot before them.
func (r *Recorder) keep(flushes []Flush) error {
	files, err := snapshots.StateFiles(r.group.Stores)
	if err != nil {
		return err
	}
	var base snapshots.StateFile // if there is no snapshot, the log begins with the first entry
	if i := slices.IndexFunc(files, func(f snapshots.StateFile) bool { return f.Index < flushes[0].Index }); i >= 0 {
		base = files[i]
	}
	if slices.Contains(r.store.sets, r.open) && r.open.applied.First == base.Index+1 {
		return r.extend(r.open, flushes)
	}
	g, s := r.group, r.store
	created := &set{
		disk:    s.options.Disk,
		dir:     filepath.Join(s.dir, fmt.Sprintf(setFormat, g.Number, flushes[0].Index, g.Cluster)),
		applied: Applied{Cluster: g.Cluster, Group: g.Number, First: base.Index + 1, Last: base.Index},
	}
	if base.Path != "" {
		err = created.linkSnapshot(g.Stores, base.Path)
	}
	if err == nil {
		err = r.extend(created, flushes)
	}
	if err != nil {
		return errors.Join(err, created.remove())
	}
	r.open = created
	s.sets = append(s.sets, created)
	return errors.Join(created.disk.Sync(s.dir), created.disk.Sync(s.options.DataDir))
}

// extend adds flushes to a set, together with the log entries up to the last flush.
func (r *Recorder) extend(dst *set, flushes []Flush) error {
	if err := r.group.Preserve(dst.dir, dst.applied.Last+1, flushes[len(flushes)-1].Index); err != nil {
		return err
	}
	return dst.record(flushes, r.group.Skipped())
}
