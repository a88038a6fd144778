package storage

import (
	"errors"
	"os"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/entry"
)

// readEntry reads an entry from a log on disk and verifies its checksum.
func readEntry(log entry.Reader, index uint64, e *raft.Log, ignoreDamage bool) error {
	if err := entry.Read(log, index, e); err != nil || ignoreDamage {
		return err
	}
	return entry.Check(e)
}

// ReadCommitted reads an entry that is committed and on disk. Unlike GetLog, it returns an error for a damaged entry, and does not stop the
// node: an entry that a snapshot covers may be damaged without harm. The entry's bytes are shared and must not be changed.
func (l *Log) ReadCommitted(index uint64, e *raft.Log) error {
	if l.cache.get(index, e) {
		return nil
	}
	if index <= l.compacted.Load() {
		return raft.ErrLogNotFound
	}
	return readEntry(l.backend, index, e, false)
}

// WaitDurable waits until the entry at index is on disk, and returns false if the write failed. The entry must have been passed to
// StoreLogs.
func (l *Log) WaitDurable(index uint64) bool {
	if l.async.durable.Load() < index {
		l.async.wait()
	}
	return l.async.durable.Load() >= index
}

// Durable returns the index of the last entry that is on disk. It does not wait.
func (l *Log) Durable() uint64 { return l.async.durable.Load() }

// Compacted returns the index of the last entry that was removed from the front of the log.
func (l *Log) Compacted() uint64 { return l.compacted.Load() }

// Term returns the term of the entry at index, 0 if the log does not have it.
func (l *Log) Term(index uint64) uint64 {
	var e raft.Log
	if err := l.GetLog(index, &e); err != nil {
		return 0
	}
	return e.Term
}

// HasEntry reports whether the log has an entry at index with that term. An error means that the log cannot be read there.
func (l *Log) HasEntry(index, term uint64) (bool, error) {
	var e raft.Log
	err := l.GetLog(index, &e)
	if errors.Is(err, raft.ErrLogNotFound) {
		return false, nil
	}
	if err == nil && entry.IsUnreadable(&e) {
		err = entry.ErrUnreadable
	}
	return err == nil && e.Term == term, err
}

// LastCommand returns the newest command in the log, and false if there is none. It reads the log backwards, skipping hashicorp/raft's own
// entries.
func (l *Log) LastCommand() (e raft.Log, ok bool, err error) {
	first, err := l.FirstIndex()
	if err != nil {
		return e, false, err
	}
	last, err := l.LastIndex()
	if err != nil {
		return e, false, err
	}
	for i := last; i >= max(first, 1); i-- {
		err := l.GetLog(i, &e)
		switch {
		case errors.Is(err, raft.ErrLogNotFound): // removed meanwhile
		case err != nil:
			return e, false, err
		case entry.IsUnreadable(&e):
			return e, false, entry.ErrUnreadable
		case e.Type == raft.LogCommand:
			return e, true, nil
		}
	}
	return e, false, nil
}

// Size returns the size of the log's files in bytes. A file that is removed meanwhile is not counted.
func (l *Log) Size() int64 {
	files, err := os.ReadDir(l.dir)
	if err != nil {
		return 0
	}
	var bytes int64
	for _, f := range files {
		if info, err := f.Info(); err == nil {
			bytes += info.Size()
		}
	}
	return bytes
}

// Hanging returns how long the oldest write under way has taken, 0 if there is none.
func (l *Log) Hanging() time.Duration { return l.guard.hanging() }

// TrimCache removes all entries except the newest from memory, unless an entry was stored since the last call. Housekeeping calls it every
// second.
func (l *Log) TrimCache() { l.cache.trim() }
