package storage

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/entry"
	"github.com/redraftdb/redraft/cluster/storage/snapshots"
	"github.com/redraftdb/redraft/cluster/storage/wal"
)

var errReadOnly = errors.New("this log is read-only")

// Salvaged is what can be read of damaged stores: a snapshot, and the entries after it up to the first that is missing or
// has a wrong checksum. It implements raft.LogStore with these entries.
type Salvaged struct {
	Snapshot uint64 // index of the snapshot; 0: there is none
	Last     uint64 // index of the last entry, in the log or in the snapshot; 0: nothing can be read
	Term     uint64 // at least the term of every entry
	Reached  uint64 // the highest index that the stores are known to have had; entries after Last up to this index are lost
	Why      string // what is wrong with the entry after Last; empty if no entry is known to be missing

	options     Options
	log         entry.Reader // nil: there is none
	closer      io.Closer    // of log
	first, last uint64       // the range of readable entries in log; both 0 if there are none
}

var _ Backend = (*Salvaged)(nil)

// Salvage reads what is left of the stores of a group in srcDir, and changes none of it. It links the newest readable snapshot
// into dstDir, which must have no snapshots yet. The caller must close the result.
func Salvage(srcDir, dstDir string, o Options) (*Salvaged, error) {
	s := &Salvaged{options: o}
	var err error
	s.Snapshot, s.Term, err = snapshots.LinkNewestOn(o.Disk, srcDir, dstDir)
	if err != nil {
		return nil, err
	}
	end, err := s.open(filepath.Join(srcDir, logDir))
	if err != nil {
		return nil, err
	}
	mark, err := readReached(filepath.Join(srcDir, logDir))
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	s.Reached = s.Snapshot
	if !s.logConflicts() {
		s.Reached = max(s.Snapshot, end, mark)
	}
	s.findLastEntry()
	s.Last = max(s.Snapshot, s.last)
	return s, nil
}

// logConflicts reports whether the entries at the snapshot's index and at the next one have the same term, and that term differs from the
// snapshot's. Then they and all later ones were never committed; see Log.matchSnapshot. One entry alone is not proof: its term may be
// damaged, or it may be left over in the file of a removed segment.
func (s *Salvaged) logConflicts() bool {
	if s.log == nil || s.Snapshot == 0 {
		return false
	}
	var at, next raft.Log
	if entry.Read(s.log, s.Snapshot, &at) != nil || entry.Read(s.log, s.Snapshot+1, &next) != nil {
		return false
	}
	return at.Term != s.Term && next.Term == at.Term
}

// findLastEntry finds out which entries after the snapshot can be used, and why the next one cannot.
func (s *Salvaged) findLastEntry() {
	for i := s.Snapshot + 1; i <= s.Reached; i++ {
		if s.log == nil {
			s.Why = cmp.Or(s.Why, "the log is missing")
			return
		}
		var e raft.Log
		err := readEntry(s.log, i, &e, s.options.BugIgnoreLogDamage)
		if err == nil && i == s.Snapshot+1 && e.Term < s.Term {
			err = fmt.Errorf("its term %d is lower than the snapshot's term %d", e.Term, s.Term)
		}
		if err != nil {
			s.Why = fmt.Sprintf("entry %d: %v", i, err)
			return
		}
		s.first = s.Snapshot + 1
		s.last = i
		s.Term = max(s.Term, e.Term)
	}
}

// open opens the log in dir, and returns the last index that it may have.
func (s *Salvaged) open(dir string) (end uint64, err error) {
	if s.options.Kind == BoltDB {
		log, end, why, err := openDamagedBoltLog(filepath.Join(dir, boltLogFile))
		if log != nil {
			s.log, s.closer = log, log
		}
		s.Why = why
		return end, err
	}
	log, err := wal.OpenReader(dir)
	if err != nil {
		return 0, err
	}
	s.log, s.closer = log, log
	return log.Last, nil
}

// Log returns a Log with the entries, for code that needs to know which entries are durable and what their terms are. Nothing may be
// written to it, and it must not be closed.
func (s *Salvaged) Log() *Log {
	l := &Log{backend: s, guard: newFailStop(s.options.Fatal), ignoreDamage: s.options.BugIgnoreLogDamage, reached: &reachedMark{}}
	l.async.leads = func() bool { return false }
	l.async.durable.Store(s.last)
	return l
}

// GetLog reads an entry.
func (s *Salvaged) GetLog(index uint64, e *raft.Log) error {
	if index < s.first || index > s.last {
		return raft.ErrLogNotFound
	}
	return readEntry(s.log, index, e, s.options.BugIgnoreLogDamage)
}

// FirstIndex returns the index of the first entry, 0 if there is none.
func (s *Salvaged) FirstIndex() (uint64, error) { return s.first, nil }

// LastIndex returns the index of the last entry, 0 if there is none.
func (s *Salvaged) LastIndex() (uint64, error) { return s.last, nil }

// StoreLog returns an error.
func (s *Salvaged) StoreLog(*raft.Log) error { return errReadOnly }

// StoreLogs returns an error.
func (s *Salvaged) StoreLogs([]*raft.Log) error { return errReadOnly }

// DeleteRange does nothing. hashicorp/raft calls it after taking a snapshot of all entries, and the log is not used after that.
func (s *Salvaged) DeleteRange(_, _ uint64) error { return nil }

// Close closes the files.
func (s *Salvaged) Close() error {
	if s.closer == nil {
		return nil
	}
	return s.closer.Close()
}
