package storage

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/cluster/storage/snapshots"
	"github.com/redraftdb/redraft/cluster/storage/wal"
)

// maxEntry is the size in bytes beyond which a Log rejects an entry. raft-wal accepts an entry over 64 MiB without an error, and can never
// read it again.
const maxEntry = 56 << 20

// Backend is the log on disk, as raft-wal and raft-boltdb implement it.
type Backend interface {
	raft.LogStore
	io.Closer
}

// Log is the log of a group. It implements raft.LogStore, between raft and the log on disk:
//
//   - A write that fails stops the node, see failStop. On its own, hashicorp/raft (the library) would only step down and try again.
//   - An entry over maxEntry is refused.
//   - An entry that cannot be read from the disk stops the node, see GetLog.
//   - Recent entries are kept in memory: the library reads each entry back once for every follower, and once more to apply
//     it on a follower.
//   - A leader's commands are written asynchronously, see asyncWrites.
//
// The library calls it from several goroutines. Writes come one at a time.
type Log struct {
	backend   Backend
	disk      fileutil.Disk
	dir       string
	kind      string
	guard     *failStop
	async     asyncWrites
	cache     entryCache
	sizes     atomic.Pointer[entrySizes] // from the last call of FirstEntryToKeep; nil before the first
	large     largeEntries
	reached   *reachedMark
	log       *slog.Logger
	closed    atomic.Bool
	compacted atomic.Uint64 // see Compacted
	stored    func(took time.Duration)
	growth    growthReporter

	newestSnapshot func() snapshots.Info // if nil, an empty log accepts an entry with any index

	ignoreDamage, keepUnconnected bool // see Options
}

// OpenLog opens or creates the log of the group in dir. If the log does not connect with the newest snapshot, OpenLog empties
// it; see Options.NewestSnapshot.
func OpenLog(dir string, o Options) (*Log, error) {
	o.fill()
	l := &Log{
		disk:            o.Disk,
		dir:             filepath.Join(dir, logDir),
		kind:            o.Kind,
		guard:           newFailStop(o.Fatal),
		log:             o.Log,
		stored:          o.Stored,
		newestSnapshot:  o.NewestSnapshot,
		ignoreDamage:    o.BugIgnoreLogDamage,
		keepUnconnected: o.BugKeepUnconnectedLog,
	}
	l.async.leads = o.Leads
	if err := l.open(&o); err != nil {
		if l.backend != nil {
			_ = l.backend.Close()
		}
		return nil, fmt.Errorf("opening the log in %s: %w", l.dir, err)
	}
	l.backend = o.WrapLog(&closable{backend: l.backend})
	if err := l.matchSnapshot(); err != nil {
		_ = l.Close()
		return nil, err
	}
	return l, nil
}

func (l *Log) open(o *Options) error {
	if err := l.disk.MkdirAll(l.dir, 0o700); err != nil {
		return err
	}
	var err error
	if l.kind == BoltDB {
		l.growth = growthReporter{segmentBytes: o.SegmentBytes, grown: o.Grown}
		l.backend, err = openBoltLog(l.disk, filepath.Join(l.dir, boltLogFile))
	} else {
		l.backend, err = wal.Open(l.dir, o.wal(l.guard.fail))
	}
	if err != nil {
		l.backend = nil // don't leave a nil pointer in a non-nil interface
		return err
	}
	first, err := l.backend.FirstIndex()
	if err != nil {
		return err
	}
	last, err := l.backend.LastIndex()
	if err != nil {
		return err
	}
	l.reached, err = openReached(l.disk, l.dir, last)
	if err != nil {
		return err
	}
	l.reached.fatal = l.guard.abort
	l.compacted.Store(max(first, 1) - 1)
	l.async.durable.Store(last)
	return nil
}

// IsMonotonic tells raft to empty the log after installing a snapshot. raft-wal allows no gaps, and with either backend, entries kept from
// before the snapshot might differ from those of the other nodes.
func (l *Log) IsMonotonic() bool { return true }

// GetLog reads an entry. The entry's bytes are shared and must not be changed.
//
// An entry that cannot be read, or has a wrong checksum, stops the node, and the next start finds the damage. Until then GetLog returns a
// command without data, which is neither applied nor sent; see entry.IsUnreadable. Returning an error would make the library panic. Entries
// in memory are not verified: they were checked when they came from the leader, or were made here.
func (l *Log) GetLog(index uint64, e *raft.Log) error {
	if index > l.async.durable.Load() {
		if l.async.leads() && l.cache.get(index, e) {
			return nil
		}
		l.async.wait()
	}
	if l.cache.get(index, e) {
		return nil
	}
	if index <= l.compacted.Load() { // raft-wal still finds such entries in the segment that it writes to
		return raft.ErrLogNotFound
	}
	err := readEntry(l.backend, index, e, l.ignoreDamage)
	if err == nil || errors.Is(err, raft.ErrLogNotFound) || l.closed.Load() || l.ignoreDamage {
		return err
	}
	_ = l.guard.fail(&unreadableEntry{index, err}) // fail reports the error
	*e = raft.Log{Index: index, Type: raft.LogCommand}
	return nil
}

// FirstIndex returns the index of the first entry, 0 if there is none.
func (l *Log) FirstIndex() (uint64, error) { return l.backend.FirstIndex() }

// LastIndex returns the index of the last entry, 0 if there is none.
func (l *Log) LastIndex() (uint64, error) {
	l.async.wait()
	return l.backend.LastIndex()
}

// StoreLog writes one entry.
func (l *Log) StoreLog(e *raft.Log) error { return l.StoreLogs([]*raft.Log{e}) }

// StoreLogs writes entries. It returns when they are on disk, or earlier on a leader; see asyncWrites.
func (l *Log) StoreLogs(entries []*raft.Log) error {
	for _, e := range entries {
		if len(e.Data) > maxEntry {
			return l.guard.fail(fmt.Errorf("entry %d: %d bytes, the log takes %d", e.Index, len(e.Data), maxEntry))
		}
	}
	l.async.wait()
	if err := l.checkConnects(entries[0].Index); err != nil {
		return err
	}
	if l.async.allowed(entries) && !l.guard.hasFailed() {
		l.cache.add(entries)
		l.async.start(func() { _ = l.store(entries) }) // an error is fatal
		return nil
	}
	if err := l.store(entries); err != nil {
		return err
	}
	l.cache.add(entries)
	return nil
}

// store writes entries to the disk. A panic counts as a failed write.
func (l *Log) store(entries []*raft.Log) (err error) {
	defer panics.Catch(l.guard.abort, &err)
	started := time.Now()
	_, removals := l.large.termOf(entries[0].Index)
	if err := l.guard.write(func() error { return l.backend.StoreLogs(entries) }); err != nil {
		return l.guard.fail(fmt.Errorf("writing entry %d to the log: %w", entries[0].Index, err))
	}
	l.stored(time.Since(started))
	l.growth.add(entries)
	for _, e := range entries {
		l.large.add(e, removals)
	}
	if before := entries[0].Index - 1; before < l.compacted.Load() {
		l.compacted.Store(before) // the log was emptied and begins earlier now
	}
	last := entries[len(entries)-1].Index
	l.async.durable.Store(last)
	l.reached.note(last)
	return nil
}

// DeleteRange removes the entries in the range from..to, inclusive. The range must be at the start or the end of the log.
func (l *Log) DeleteRange(from, to uint64) error {
	l.async.wait()
	l.cache.remove(from, to)
	defer l.large.remove(from, to)
	first, err := l.FirstIndex()
	if err == nil {
		err = l.guard.write(func() error { return l.delete(first, from, to) })
	}
	if err != nil {
		return l.guard.fail(fmt.Errorf("removing entries %d to %d from the log: %w", from, to, err))
	}
	if from <= first {
		l.compacted.Store(to)
	}
	if to >= l.async.durable.Load() {
		l.async.durable.Store(from - 1)
	}
	return nil
}

// delete removes the entries in the range from..to. firstIndex is the index of the log's first entry.
func (l *Log) delete(firstIndex, from, to uint64) error {
	if to >= l.async.durable.Load() {
		last := from - 1
		if from <= firstIndex {
			last = 0 // nothing is left
		}
		if err := l.reached.retreat(last); err != nil {
			return err
		}
	}
	return l.backend.DeleteRange(from, to)
}

// Close closes the log.
func (l *Log) Close() error {
	l.async.wait()
	l.closed.Store(true)
	l.reached.close()
	return l.backend.Close()
}

// unreadableEntry is the error that stops a node when an entry on its disk is damaged.
type unreadableEntry struct {
	index uint64
	why   error
}

func (e *unreadableEntry) Error() string {
	return fmt.Sprintf("entry %d cannot be read from this disk: %v", e.index, e.why)
}

func (e *unreadableEntry) Unwrap() error { return e.why }

// StartAgain reports that restarting the node fixes the fault, because the next start finds the damage.
func (e *unreadableEntry) StartAgain() bool { return true }
