package undo

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/event"
	"github.com/redraftdb/redraft/cluster/fileutil"
)

const (
	// dirName is the directory of the sets, in the data directory.
	dirName = "undo"
	// setFormat makes the name of a set from the number of the group, the index of the first flush, and the id of the cluster.
	setFormat = setPrefix + "%d-%d-%s"
	setPrefix = "flush-"
	// maxSets bounds the work of measure.
	maxSets = 1000
	// maxListed is how many flushes of each set Store.Histories returns.
	maxListed = 128
	// negligibleBytes is how much space the sets may take even when the disk is nearly full. So a set is not removed while the node itself
	// still uses all of the set's large files.
	negligibleBytes = 64 << 10
)

// Limits say how much a node keeps. If one of them is 0, it keeps nothing.
type Limits struct {
	Age     time.Duration // how long a flush is kept
	Percent int64         // the maximum share of the disk
}

// Status says what a node keeps.
type Status struct {
	Flushes int   // a flush counts once for each group
	Bytes   int64 // the space that removing them would free
}

// Options configure a Store. All are required, except for Disk.
type Options struct {
	Disk    fileutil.Disk
	DataDir string
	Limits  func() Limits
	Now     func() time.Time
	Log     *slog.Logger
}

// Store has the sets of all groups of a node. The sets are kept even when the node leaves a group. Any goroutine may call its methods.
type Store struct {
	options Options
	dir     string
	status  atomic.Pointer[Status]
	listed  atomic.Pointer[[]History]

	mu   sync.Mutex // held while the sets change on disk
	sets []*set     // ordered by their last flushes
}

// Open reads the sets in a data directory, and removes those that a crash has left unfinished. It only logs errors: the node can run
// without its sets.
func Open(o Options) *Store {
	s := &Store{options: o, dir: filepath.Join(o.DataDir, dirName)}
	files, _ := os.ReadDir(s.dir) // ignore the error: the directory does not exist until the first set is created
	for _, f := range files {
		matched, _ := fmt.Sscanf(f.Name(), setFormat, new(int), new(uint64), new(string))
		if matched < 3 || !f.IsDir() {
			continue // not a set
		}
		stored := &set{disk: o.Disk, dir: filepath.Join(s.dir, f.Name())}
		h, err := ReadHistory(stored.dir)
		if err != nil || len(h.Flushes) == 0 {
			o.Log.Warn("unfinished or damaged files for undo are removed", "dir", stored.dir, "error", errors.Join(err, stored.remove()))
			continue
		}
		stored.applied = h.Applied
		stored.flushes = len(h.Flushes)
		stored.remember(h.Flushes)
		stored.newest = h.Flushes[len(h.Flushes)-1].Time
		s.sets = append(s.sets, stored)
	}
	s.update()
	return s
}

// Status reports what the node keeps. It does not wait.
func (s *Store) Status() Status { return *s.status.Load() }

// Histories describes the sets, each with its last maxListed flushes. The caller must not change the result. Histories does not wait.
func (s *Store) Histories() []History { return *s.listed.Load() }

// update orders the sets, and publishes their status. The caller holds mu.
func (s *Store) update() {
	slices.SortStableFunc(s.sets, func(a, b *set) int { return cmp.Compare(a.newest, b.newest) })
	status := new(Status)
	var listed []History
	for _, stored := range s.sets {
		status.Flushes += stored.flushes
		status.Bytes += stored.bytes
		listed = append(listed, History{Dir: stored.dir, Applied: stored.applied, Flushes: stored.recent})
	}
	s.listed.Store(&listed)
	s.status.Store(status)
}

// keeps reports whether the limits allow keeping a flush with the given timestamp.
func (s *Store) keeps(timestamp int64) bool {
	l := s.options.Limits()
	return l.Age > 0 && l.Percent > 0 && s.options.Now().Sub(time.UnixMilli(timestamp)) < l.Age
}

// keptUpTo returns the index of the last flush of a group that is in a set, or 0. The caller holds mu.
func (s *Store) keptUpTo(cluster string, group int) (index uint64) {
	for _, stored := range s.sets {
		if stored.applied.Cluster == cluster && stored.applied.Group == group {
			index = max(index, stored.applied.Last)
		}
	}
	return index
}

// Trim removes the oldest sets until the remaining sets are within the limits. diskSize is the size of the disk in bytes, or 0 if that is
// unknown. Trim does nothing while a set is being written.
func (s *Store) Trim(diskSize int64) {
	if s.Status().Flushes == 0 || !s.mu.TryLock() {
		return
	}
	defer s.mu.Unlock()
	measure(s.sets)
	s.update()
	s.removeWhile("undo-keep has passed, or undo is off", func() bool { return !s.keeps(s.sets[0].newest) })
	s.removeWhile("there are too many newer ones", func() bool { return len(s.sets) > maxSets })
	share := diskSize / 100 * s.options.Limits().Percent
	s.removeWhile("the files took more than undo-disk-percent", func() bool { return diskSize > 0 && s.Status().Bytes > share })
}

// Release removes the oldest sets for as long as isShort reports that the node needs their space.
func (s *Store) Release(isShort func() bool) {
	if s.Status().Flushes == 0 || !isShort() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	measure(s.sets)
	s.update()
	s.removeWhile("the disk is short of space", func() bool { return s.Status().Bytes > negligibleBytes && isShort() })
}

// removeWhile removes the oldest set for as long as there is a set and shouldRemove returns true. The caller holds mu.
func (s *Store) removeWhile(reason string, shouldRemove func() bool) {
	for len(s.sets) > 0 && shouldRemove() {
		oldest := s.sets[0]
		s.sets = s.sets[1:]
		s.update()
		s.options.Log.Info(fmt.Sprintf("this node can no longer undo the flushes%s up to entry %d: %s",
			event.Of(oldest.applied.Group), oldest.applied.Last, reason), event.Flush.Attr())
		if err := oldest.remove(); err != nil {
			s.options.Log.Warn("files for undo cannot be removed; the next start tries again", "dir", oldest.dir, "error", err)
		}
	}
}
