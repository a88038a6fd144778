package value

import (
	"math"

	"github.com/redraftdb/redraft/fsm/arena"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// A savepoint lets all changes to the values of a Memory be undone. It has two phases:
//
//  1. Journaling. Values change in place, and each change adds an Undo to the journal. That costs next to nothing, but the journal grows
//     with every change, even if a loop changes the same element over and over.
//  2. Copying, once the journal holds too much. The savepoint takes a Pin, so values are copied on write as if a view saw them. That keeps
//     at most one old version of anything, however long the script runs.
//
// A structure that has no Undo for its changes is copied on write in both phases; see Memory.Exclusive.
//
// Nodes may be in different phases at the same command, because views affect the size of the journal. So replies, counted work and the
// size of the data must not depend on the phase.
type savepoint struct {
	open       bool
	journaling bool
	generation uint64 // the Memory's generation when the savepoint began, which identifies it
	pin        *Pin   // nil unless it is copying

	journal []Undo
	bytes   []byte    // the storage of what Save has copied
	freed   []retired // cells that a rollback would need. They are freed at the commit
	held    int       // the memory that the journal takes or keeps alive, in bytes
	limit   int       // the value of held at which copying begins

	spare     Reusable // see Memory.TakeSpare
	usesSpare bool
}

// JournalLimit is how many bytes the journal of a savepoint may usually hold. Beyond that, values are copied on write.
const JournalLimit = 8 << 20

// An Undo is an element of the journal: a change, with what is needed to reverse it. Its Target gives the other fields their meaning.
type Undo struct {
	Target Undoer
	At     int
	N      uint64
	A, B   uint32
	Bytes  []byte
}

// undoSize is the size of an Undo in bytes.
const undoSize = 64

// An Undoer reverses one kind of change. Most are a defined type for the changed structure, so that journaling allocates nothing.
type Undoer interface {
	// Undo reverses a change. All later changes have been reversed already.
	Undo(m *Memory, u *Undo)
}

// A Reusable is an Undoer with storage of its own. The Memory keeps one for the next savepoint, which saves an allocation per script.
type Reusable interface {
	Undoer
	// Clear drops everything that it refers to.
	Clear()
}

// TakeSpare returns the Reusable that an earlier savepoint has left, or nil. It belongs to the caller until the savepoint is closed.
func (m *Memory) TakeSpare() Reusable {
	s := &m.savepoint
	if s.usesSpare || s.spare == nil {
		return nil
	}
	s.usesSpare = true
	return s.spare
}

// LeaveSpare offers r, which the open savepoint uses, to later calls of TakeSpare.
func (m *Memory) LeaveSpare(r Reusable) {
	m.savepoint.spare = r
	m.savepoint.usesSpare = true
}

// UndoFunc is an Undoer for a change that is too rare to deserve a type.
type UndoFunc func()

// Undo calls f.
func (f UndoFunc) Undo(*Memory, *Undo) { f() }

// BeginSavepoint opens a savepoint, which Commit or Rollback must close. Savepoints do not nest, and no view may begin or end meanwhile.
// journalLimit is in bytes; see JournalLimit.
func (m *Memory) BeginSavepoint(journalLimit int) {
	m.Generation++
	s := &m.savepoint
	s.open = true
	s.journaling = true
	s.generation = m.Generation
	s.limit = journalLimit
}

// InSavepoint reports whether a savepoint is open.
func (m *Memory) InSavepoint() bool { return m.savepoint.open }

// Journaling reports whether changes in place must be added to the journal.
func (m *Memory) Journaling() bool { return m.savepoint.journaling }

// Exclusive is like Private, but for a structure that records the Generation in which it was created, instead of the epoch. It also reports
// false if a rollback may need the structure. So its changes need no journal.
func (m *Memory) Exclusive(generation uint64) bool {
	return generation == m.Generation || (!m.Frozen && !m.savepoint.open)
}

// Journal adds a change to the journal. A savepoint must be open.
func (m *Memory) Journal(u Undo) {
	m.savepoint.journal = append(m.savepoint.journal, u)
	m.savepoint.held += undoSize
}

// Hold counts bytes that stay in memory only because a rollback may need them.
func (m *Memory) Hold(bytes int) { m.savepoint.held += bytes }

// Save returns a copy of b that is valid until the savepoint is closed.
func (m *Memory) Save(b []byte) []byte {
	s := &m.savepoint
	s.held += len(b)
	if len(b) > cap(s.bytes)-len(s.bytes) {
		if len(b) > savedBlock {
			return bigcopy.Clone(b)
		}
		s.bytes = make([]byte, 0, savedBlock)
	}
	at := len(s.bytes)
	s.bytes = append(s.bytes, b...)
	return s.bytes[at:len(s.bytes):len(s.bytes)]
}

// savedBlock is the size in bytes of the blocks in which Save stores its copies. One block is kept for the next savepoint.
const savedBlock = 32 << 10

// Overwriting must be called before b is changed in place. b must not be in a cell that a rollback frees.
func (m *Memory) Overwriting(b []byte) {
	if m.savepoint.journaling && len(b) > 0 {
		m.journalBytes(b)
	}
}

func (m *Memory) journalBytes(b []byte) {
	const wordSize = 8
	if len(b) > wordSize {
		m.Journal(Undo{Target: overwritten{}, Bytes: b})
		m.Journal(Undo{Target: savedBytes{}, Bytes: m.Save(b)})
		return
	}
	var word uint64
	for i, old := range b {
		word |= uint64(old) << (8 * i)
	}
	m.Journal(Undo{Target: savedWord{}, Bytes: b, N: word})
}

// A savedWord is an overwritten slice that is so short that Undo.N has its old contents. Filters and sketches journal several for each item
// (BenchmarkSavepoint).
type savedWord struct{}

// Undo implements Undoer.
func (savedWord) Undo(_ *Memory, u *Undo) {
	for i := range u.Bytes {
		u.Bytes[i] = byte(u.N >> (8 * i))
	}
}

// A longer overwritten slice takes two elements of the journal: the slice, and then its old contents.
type (
	overwritten struct{}
	savedBytes  struct{}
)

// Undo implements Undoer. The other element has done the work.
func (overwritten) Undo(*Memory, *Undo) {}

// Undo implements Undoer.
func (savedBytes) Undo(m *Memory, u *Undo) {
	journal := m.savepoint.journal
	copy(journal[len(journal)-1].Bytes, u.Bytes)
}

// Expect begins the copying phase if the journal has no room for the given number of changes. From then on no existing value is Private. So
// the caller must not be in the middle of a change.
func (m *Memory) Expect(changes int) {
	s := &m.savepoint
	hasEpochs := m.Epoch <= math.MaxInt32 // the others are reserved for snapshots
	if s.journaling && s.held+changes*undoSize > s.limit && hasEpochs {
		s.journaling = false
		s.pin = m.Pin()
	}
}

// freeAtCommit frees a cell, unless the savepoint is rolled back. The cell stops counting as data at once.
func (m *Memory) freeAtCommit(r arena.Ref, born uint32) {
	size := len(m.Arena.Bytes(r))
	m.RetiredBytes += int64(size)
	m.savepoint.held += size
	m.savepoint.freed = append(m.savepoint.freed, retired{id: uint32(r), born: born})
}

// Commit closes the savepoint, and keeps all changes. freeObject is as for Unpin.
func (m *Memory) Commit(freeObject func(object uint32)) {
	m.endPhases(freeObject)
	for _, r := range m.savepoint.freed {
		m.RetiredBytes -= int64(len(m.Arena.Bytes(arena.Ref(r.id))))
		m.Free(arena.Ref(r.id), r.born)
	}
	m.savepoint.reset()
}

// Rollback closes the savepoint. Every large value that existed when it began has its old contents again, and the values that were created
// or forked since then must not be used or freed. freeObject is as for Unpin.
func (m *Memory) Rollback(freeObject func(object uint32)) {
	m.endPhases(freeObject)
	s := &m.savepoint
	for _, r := range s.freed {
		m.RetiredBytes -= int64(len(m.Arena.Bytes(arena.Ref(r.id))))
	}
	for last := len(s.journal) - 1; last >= 0; last-- {
		u := s.journal[last]
		s.journal[last] = Undo{}
		s.journal = s.journal[:last]
		u.Target.Undo(m, &u)
	}
	s.reset()
}

func (m *Memory) endPhases(freeObject func(object uint32)) {
	s := &m.savepoint
	s.open = false
	s.journaling = false
	if s.pin != nil {
		m.Unpin(s.pin, math.MaxInt, freeObject)
		s.pin = nil
	}
}

func (s *savepoint) reset() {
	const keep = 1024 // elements
	clear(s.journal)
	s.journal = s.journal[:0]
	s.freed = s.freed[:0]
	s.bytes = s.bytes[:0]
	s.held = 0
	if s.usesSpare {
		s.spare.Clear()
		s.usesSpare = false
	}
	if cap(s.journal) > keep || cap(s.freed) > keep {
		s.journal = nil
		s.freed = nil
	}
}
