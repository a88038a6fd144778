// Package snapshots keeps a group's snapshots on disk, for hashicorp/raft.
//
// A snapshot is a directory below snapshots/, named TERM-INDEX-MILLISECONDS, with two files: state.bin has the state of the machine, and
// meta.json its size and CRC-64, and the membership. The format is that of raft's own FileSnapshotStore, which is still used to list the
// snapshots. While a snapshot is written, its directory has the suffix .tmp. The suffix is removed when everything is on disk, so a
// snapshot without it is complete.
//
// This package adds the following to raft's store:
//
//   - A snapshot that fails leaves no files behind ([Store.Create]).
//   - A snapshot older than the newest is not completed. Otherwise, if the leader sent a snapshot while this node was writing its own, raft
//     would forget the leader's newer snapshot when the local one completed.
//   - The checksum is verified while a snapshot is read, not in a pass of its own. A damaged snapshot is replaced.
//   - A snapshot that a leader has sent is verified before it is complete, because completing it discards the older log.
package snapshots

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/cluster/liblog"
	"github.com/redraftdb/redraft/cluster/waitlock"
)

const (
	// Dir is the directory of the snapshots, inside the group's directory.
	Dir = "snapshots"
	// retained is how many snapshots stay on disk: the newest, and one to fall back on.
	retained = 2
	// stateFile is the file of a snapshot that holds the state.
	stateFile = "state.bin"
	// tmpSuffix is the suffix of a snapshot that is being written.
	tmpSuffix = ".tmp"
	// nameFormat formats a snapshot's name from its term, its index and the time in ms.
	nameFormat = "%d-%d-%d"
)

// Options is what a Store needs from its node. All functions may be nil.
type Options struct {
	// Disk performs all changes to files. The zero value uses the real file system.
	Disk fileutil.Disk
	Log  *slog.Logger
	// Verify reads all of a snapshot that a leader has sent, and reports what is wrong with it. nil: nothing is verified.
	Verify func(io.Reader) error
	// OnNewest is called with the path of the newest snapshot's state file. Open calls it, and so does each snapshot that completes, before
	// Newest starts to return that snapshot.
	OnNewest func(path string)
	// Replace is called when a snapshot turns out to be damaged: a new one has to be made.
	Replace func()
	// HasSpace reports whether more of a snapshot may be written. It is called after every CheckBytes. If it is nil, there is always space.
	HasSpace func() bool
	// SpaceShort reports whether the disk is low on space, so that only the newest snapshot is kept. If it is nil, space is never low.
	SpaceShort func() bool

	// Seeded bugs, for builds with the tag seededbug; see cluster/internal/seeded.
	BugUseDamaged, BugKeepFailed bool
}

// fill sets the defaults.
func (o *Options) fill() {
	if o.OnNewest == nil {
		o.OnNewest = func(string) {}
	}
	if o.Replace == nil {
		o.Replace = func() {}
	}
	if o.HasSpace == nil {
		o.HasSpace = func() bool { return true }
	}
	if o.SpaceShort == nil {
		o.SpaceShort = func() bool { return false }
	}
}

// Store implements raft.SnapshotStore. Its methods may be called from any goroutine.
type Store struct {
	options Options
	files   *raft.FileSnapshotStore
	dir     string

	completing waitlock.Mutex // one snapshot is completed at a time; guards damaged
	damaged    map[string]bool
	newest     atomic.Pointer[Info]
	written    atomic.Int64 // bytes of the snapshot that is being written

	installCheck atomic.Pointer[func(index, term uint64) error]
}

var _ raft.SnapshotStore = (*Store)(nil)

// Info describes a complete snapshot. The zero value stands for none.
type Info struct {
	Index       uint64
	Term        uint64    // of the entry at Index
	ConfigIndex uint64    // index of the newest change of the membership in it
	Size        int64     // in bytes
	Completed   time.Time // when the snapshot was completed
}

// Open opens the snapshots of the group in dir, and removes what a crash left unfinished.
func Open(dir string, o Options) (*Store, error) {
	o.fill()
	unfinished, err := filepath.Glob(filepath.Join(dir, Dir, "*"+tmpSuffix))
	if err != nil {
		return nil, err
	}
	for _, path := range unfinished {
		if err := o.Disk.RemoveAll(path); err != nil {
			return nil, err
		}
	}
	if err := o.Disk.MkdirAll(filepath.Join(dir, Dir), 0o755); err != nil {
		return nil, err
	}
	files, err := raft.NewFileSnapshotStoreWithLogger(dir, retained, liblog.New(o.Log, "raft.snapshot"))
	if err != nil {
		return nil, err
	}
	s := &Store{options: o, files: files, dir: filepath.Join(dir, Dir), damaged: map[string]bool{}}
	if err := s.options.Disk.Sync(s.dir); err != nil { // the previous process may have crashed before it synced
		return nil, err
	}
	if usable, err := s.List(); err == nil && len(usable) > 0 { // findNewest reports the error
		o.OnNewest(filepath.Join(s.dir, usable[0].ID, stateFile))
	}
	return s, s.findNewest()
}

// Create begins a snapshot, which this node either takes itself or receives from a leader; see [Store.SetInstallCheck].
func (s *Store) Create(version raft.SnapshotVersion, index, term uint64, members raft.Configuration,
	membersIndex uint64, _ raft.Transport) (raft.SnapshotSink, error) {
	installCheck := s.installCheck.Load()
	if installCheck != nil {
		if err := (*installCheck)(index, term); err != nil {
			return nil, err
		}
	}
	sink, err := s.newSink(raft.SnapshotMeta{Version: version, Index: index, Term: term, Configuration: members,
		ConfigurationIndex: membersIndex})
	if err != nil {
		return nil, fmt.Errorf("beginning a snapshot: %w", err)
	}
	if installCheck != nil {
		sink.verify = s.options.Verify
	}
	return sink, nil
}

// SetInstallCheck tells the store that new snapshots come from a leader, until it is called with nil. This node must not take a snapshot of
// its own meanwhile. Create calls check first, and fails if check does. raft calls Create on its main loop before it changes anything, so
// no entry is appended between check and the installation.
func (s *Store) SetInstallCheck(check func(index, term uint64) error) {
	if check == nil {
		s.installCheck.Store(nil)
		return
	}
	s.installCheck.Store(&check)
}

// Newest describes the newest snapshot that can be used, whether it was made here or sent by a leader.
func (s *Store) Newest() Info {
	if newest := s.newest.Load(); newest != nil {
		return *newest
	}
	return Info{}
}

// Written returns how many bytes of the snapshot that is being written have been written, 0 if there is none.
func (s *Store) Written() int64 { return s.written.Load() }

// removeOthers removes unneeded snapshots after the snapshot at index has completed. If space is low, only that snapshot is kept. Damaged
// snapshots are removed first: they may have higher indexes, and would then be retained instead of the new snapshot. The caller holds
// completing.
func (s *Store) removeOthers(index uint64) {
	for id := range s.damaged {
		if err := s.remove(id); err != nil {
			s.options.Log.Warn("a damaged snapshot cannot be removed", "id", id, "error", err)
			continue
		}
		delete(s.damaged, id)
	}
	if err := s.removeSurplus(); err != nil {
		s.options.Log.Warn("an older snapshot cannot be removed", "error", err) // the next snapshot tries again
	}
	if s.options.SpaceShort() {
		_ = s.removeBefore(index)
	}
}

// removeSurplus removes the snapshots that are older than the retained ones. A newer snapshot stays even if it cannot be listed, because
// the error may be temporary. The caller holds completing.
func (s *Store) removeSurplus() error {
	kept, err := s.files.List()
	if err != nil || len(kept) < retained {
		return err
	}
	all, err := list(filepath.Dir(s.dir)) // the newest first
	oldestKept := slices.IndexFunc(all, func(one listed) bool { return one.name == kept[retained-1].ID })
	if oldestKept < 0 {
		return err
	}
	for _, old := range all[oldestKept+1:] {
		err = errors.Join(err, s.remove(old.name))
	}
	return err
}

// RemoveOld removes the complete snapshots up to index, except for the newest undamaged one at index itself. It does nothing if there is no
// such snapshot at index, or while a snapshot is being completed, because completion removes old snapshots too.
func (s *Store) RemoveOld(index uint64) error {
	if !s.completing.TryLock() {
		return nil
	}
	defer s.completing.Unlock()
	return s.removeBefore(index)
}

// removeBefore is like RemoveOld, but for a caller that holds completing. There may be several snapshots at the same index.
func (s *Store) removeBefore(index uint64) error {
	all, err := list(filepath.Dir(s.dir)) // the newest first
	kept := slices.IndexFunc(all, func(one listed) bool { return one.index == index && !s.damaged[one.name] })
	if kept < 0 {
		return err // without an undamaged snapshot at index, the older ones are still needed
	}
	for i, old := range all {
		if i == kept || old.index > index {
			continue
		}
		err = errors.Join(err, s.remove(old.name))
	}
	return err
}

// remove removes a complete snapshot, if it exists. It renames the directory first, so that a crash cannot leave half a snapshot.
func (s *Store) remove(id string) error {
	path := filepath.Join(s.dir, id)
	if err := s.options.Disk.Rename(path, path+tmpSuffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return s.options.Disk.RemoveAll(path + tmpSuffix)
}
