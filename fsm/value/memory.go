package value

import (
	"github.com/zeebo/xxh3"

	"github.com/redraftdb/redraft/fsm/arena"
)

// Memory is where the values of one database are stored: an arena of cells, the epochs that protect a view, and
// scratch buffers for building small values.
//
// A view is the database as it was when Pin was called. Another goroutine reads it without a lock, so nothing that it can see may be
// modified or reused until Unpin. Epochs determine what a view can see:
//
//  1. Everything that is created records the current epoch.
//  2. Pin begins a new epoch.
//  3. Until Unpin, the view sees what was created in an earlier epoch. Private reports whether no view sees something.
//
// Memory is not synchronized. It has one writer; readers may share it while nobody writes. The goroutine that reads a view uses an
// arena.Reader instead of the Memory.
type Memory struct {
	Arena      *arena.Arena
	Seed       uint64 // seed of the hash that orders keys and fields; the same on every node of a cluster
	Epoch      uint32 // the current epoch
	Generation uint64 // like Epoch, but savepoints advance it too; see Exclusive
	Frozen     bool   // whether there is a view

	RetiredBytes int64       // size of the cells that are no longer part of a value, and are kept for views
	Retired      []arena.Ref // the retired cells, listed only for a view that was begun by Freeze

	pins        []*Pin // the pins of all views, oldest first
	privateFrom uint32 // the epoch of the newest view; 0 if there is none
	only        *Pin   // the pin of the view that Freeze has begun, or nil

	savepoint savepoint

	scratch [2][]byte // buffers in which small values are built, alternately
	last    int       // index of the buffer that was written last
}

// maxScratch is the capacity in bytes above which a scratch buffer is discarded when the next value is smaller.
const maxScratch = 64 << 10

// Cells gives access to the contents of cells: an arena.Arena, or the arena.Reader of a view.
type Cells interface {
	Bytes(r arena.Ref) []byte
}

// NewMemory returns a Memory for an empty arena. seed is the hash seed, which is the same on every node of a cluster.
func NewMemory(a *arena.Arena, seed uint64) Memory { return Memory{Arena: a, Seed: seed} }

// Fragment returns the upper 32 bits of b's hash. Hash tables are ordered by this value.
func (m *Memory) Fragment(b []byte) uint32 { return uint32(xxh3.HashSeed(b, m.Seed) >> 32) }

// Private reports whether data that was created in the epoch born may be modified in place, because no view sees it.
func (m *Memory) Private(born uint32) bool { return born >= m.privateFrom }

// Free frees a cell that was created in the epoch born. If a view can see the cell, it is kept until Unpin.
func (m *Memory) Free(r arena.Ref, born uint32) {
	if m.Private(born) {
		m.Arena.Free(r)
		return
	}
	newest := m.pins[len(m.pins)-1]
	newest.push(retired{id: uint32(r), born: born})
	if newest == m.only {
		m.Retired = append(m.Retired, r)
	}
	m.RetiredBytes += int64(len(m.Arena.Bytes(r)))
}

// nextScratch returns the scratch buffer that was not written last, for building a value of about n bytes. oldValue is the value that is
// being changed, and may lie in either buffer. nextScratch returns nil, so that the caller allocates, if the buffer holds oldValue or is
// far too large.
func (m *Memory) nextScratch(oldValue []byte, n int) []byte {
	b := m.scratch[1-m.last]
	if sameMemory(b, oldValue) || (cap(b) > maxScratch && n < maxScratch) {
		return nil
	}
	return b[:0]
}

// setScratch records that b was built in the buffer that nextScratch returned.
func (m *Memory) setScratch(b []byte) {
	m.last = 1 - m.last
	m.scratch[m.last] = b
}

// isLastScratch reports whether b lies in the scratch buffer that was written last. If so, it may grow in place.
func (m *Memory) isLastScratch(b []byte) bool { return sameMemory(m.scratch[m.last], b) }

// updateScratch records the result of growing the buffer that was written last.
func (m *Memory) updateScratch(b []byte) { m.scratch[m.last] = b }

// sameMemory reports whether two slices begin at the same byte.
func sameMemory(a, b []byte) bool {
	return cap(a) > 0 && cap(b) > 0 && &a[:1][0] == &b[:1][0]
}
