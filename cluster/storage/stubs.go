package storage

import (
	"bytes"
	"fmt"
	"maps"
	"sync"

	"github.com/hashicorp/raft"
)

// hashicorp/raft counts entries, not bytes. It reads a whole entry just to learn its term, and it reads 128 entries for a message that has
// room for only four entries of 1 MiB. Its main loop reads all committed entries at once, while votes wait. So instead of a large entry
// that is not in memory, raft gets a stub, which has only the index and the term. Code that sends or applies a stub calls Fill first. A
// stub counts as entry.IsUnreadable, so it cannot be mistaken for the entry.

// stubBytes is the minimum size of an entry that is replaced by a stub.
const stubBytes = 32 << 10

// stubMark is in the Extensions of a stub.
var stubMark = []byte("stub")

// GetLogOrStub is like GetLog, but it may return a stub instead of reading the disk.
func (l *Log) GetLogOrStub(index uint64, e *raft.Log) error {
	if index > l.async.durable.Load() {
		return l.GetLog(index, e)
	}
	if l.cache.get(index, e) {
		return nil
	}
	term, removals := l.large.termOf(index)
	if term != 0 {
		*e = raft.Log{Index: index, Term: term, Type: raft.LogCommand, Extensions: stubMark}
		return nil
	}
	err := l.GetLog(index, e)
	if err == nil {
		l.large.add(e, removals)
	}
	return err
}

// Fill returns the full entry if e is a stub, and e itself otherwise. It fails if the log no longer has that entry.
func (l *Log) Fill(e *raft.Log) (*raft.Log, error) {
	if len(e.Data) > 0 || !bytes.Equal(e.Extensions, stubMark) {
		return e, nil
	}
	whole := new(raft.Log)
	if err := l.GetLog(e.Index, whole); err != nil {
		return nil, fmt.Errorf("reading entry %d: %w", e.Index, err)
	}
	if (whole.Term != e.Term && len(whole.Data) > 0) || whole.Type != raft.LogCommand { // unreadable: no term to compare
		return nil, fmt.Errorf("entry %d of term %d was replaced", e.Index, e.Term)
	}
	return whole, nil
}

// largeEntries has the terms of the large entries that were written or read since the log was opened. The zero value is empty.
type largeEntries struct {
	mu       sync.Mutex
	terms    map[uint64]uint64 // by index
	removals uint64            // calls of remove
}

// termOf returns the term of an entry, or 0 if it is not known. It also returns the number of removals so far, which the caller passes to
// add.
func (l *largeEntries) termOf(index uint64) (term, removals uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.terms[index], l.removals
}

// add records an entry if it is large. It does nothing if entries were removed since termOf, because e may be one of them.
func (l *largeEntries) add(e *raft.Log, removals uint64) {
	if e.Type != raft.LogCommand || len(e.Data) < stubBytes {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.terms == nil {
		l.terms = map[uint64]uint64{}
	}
	if removals == l.removals {
		l.terms[e.Index] = e.Term
	}
}

// remove forgets the entries from firstIndex through lastIndex. It is called when the log can no longer return them.
func (l *largeEntries) remove(firstIndex, lastIndex uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.removals++
	maps.DeleteFunc(l.terms, func(index, _ uint64) bool { return index >= firstIndex && index <= lastIndex })
}
