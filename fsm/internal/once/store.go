package once

import (
	"bytes"
	"encoding/binary"
	"errors"

	"github.com/zeebo/xxh3"

	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/fsm/table"
)

const (
	blockSize  = 16 << 10 // a longer record has a block of its own
	indexBytes = 12       // the bytes that Store.Bytes counts for each record's place in the index
	refMask    = 1<<31 - 1
)

// A Store holds the records of a group, in the order in which they were added. The zero value is empty. It has one writer at a time, or
// any number of readers. Times are in ms since the epoch.
type Store struct {
	blocks [][]byte    // append-only: bytes that were written never change. blocks[0] is not empty
	first  int         // the sequence number of blocks[0]; blocks are numbered consecutively
	index  table.Table // maps a token's hash (see fragment) to its block. No block has two records with the same hash
	seed   uint64      // seeds that hash, so that clients cannot choose tokens that collide
	inSlot *[NoSlot + 1]int
	bytes  int64
	swept  *sweep // nil before the first Sweep
}

// A sweep remembers how far Sweep has got: blocks with a sequence number below sweep.before have no records in sweep.slots.
type sweep struct {
	slots  slots.Set
	before int
}

// New returns an empty Store. The seed affects only the layout in memory, and not the result of any method.
func New(seed uint64) Store { return Store{seed: seed} }

// Len returns the number of records.
func (s *Store) Len() int { return s.index.Len() }

// Bytes returns the memory that the records take. It depends only on the records, so it is the same on all nodes.
func (s *Store) Bytes() int64 { return s.bytes }

// InSlot returns the number of records in a slot.
func (s *Store) InSlot(slot int) int {
	if s.inSlot == nil {
		return 0
	}
	return s.inSlot[slot]
}

// Oldest returns the creation time of the record that Expire removes next. The Store must not be empty.
func (s *Store) Oldest() int64 { return record(s.blocks[0]).createdAt() }

// fragment returns the 32-bit hash under which the index stores a token.
func (s *Store) fragment(t *Token) uint32 { return uint32(xxh3.HashSeed(t[:userAt], s.seed)) }

// ref returns the value that the index stores for blocks[i]: the block's number, wrapped to 31 bits, plus 1.
func (s *Store) ref(i int) uint32 { return uint32(s.first+i)&refMask + 1 }

// A Use says what a token was used for.
type Use int

// The results of Find.
const (
	Unused    Use = iota
	ForOthers     // for other commands, or by another user
	ForThis       // for the same commands, by the same user
)

// Find looks for a token among the records that were created after cutoff. If the result is ForThis, it also returns the encoded reply.
//
// Several records may have the client's token: two groups may each have accepted it before their slots moved to the same group, or the
// client used it again after it had expired. Find chooses the newest record that has the same user and commands.
func (s *Store) Find(t *Token, cutoff int64) (encoded []byte, use Use) {
	newest := cutoff
	s.index.Find(s.fragment(t), func(ref uint32) bool {
		var r record
		for rest := s.blocks[(ref-s.ref(0))&refMask]; len(rest) > 0; {
			r, rest = cut(rest)
			switch {
			case r.token().id() != t.id() || r.createdAt() <= newest: // another token, or too old
			case *r.token() == *t:
				encoded = r.reply()
				use = ForThis
				newest = r.createdAt()
			default:
				use = max(use, ForOthers)
			}
		}
		return false
	})
	return encoded, use
}

// Add adds a record. It copies its arguments.
func (s *Store) Add(t *Token, createdAt int64, encoded []byte) {
	fragment := s.fragment(t)
	size := headSize + binary.MaxVarintLen32 + len(encoded)
	last := len(s.blocks) - 1
	_, collides := s.index.Find(fragment, func(ref uint32) bool { return ref == s.ref(last) })
	if last < 0 || collides || size > cap(s.blocks[last])-len(s.blocks[last]) {
		s.addBlock(size)
		last++
	}
	before := len(s.blocks[last])
	s.blocks[last] = appendRecord(s.blocks[last], t, createdAt, encoded)
	s.index.Insert(fragment, s.ref(last), func(uint32) bool { return false }, 0)
	s.inSlot[t.Slot()]++
	s.bytes += int64(len(s.blocks[last]) - before + indexBytes)
}

// addBlock adds a block with room for at least size bytes. If much of the previous block is unused, it frees that space.
func (s *Store) addBlock(size int) {
	if s.inSlot == nil {
		s.inSlot = new([NoSlot + 1]int)
	}
	if last := len(s.blocks) - 1; last >= 0 && cap(s.blocks[last])-len(s.blocks[last]) > blockSize/8 {
		s.blocks[last] = bytes.Clone(s.blocks[last])
	}
	s.blocks = append(s.blocks, make([]byte, 0, max(size, blockSize)))
}

// uncount takes a record of blocks[i] out of the index and the counts.
func (s *Store) uncount(i int, r record) {
	s.index.Delete(s.fragment(r.token()), s.ref(i), 0)
	s.inSlot[r.token().Slot()]--
	s.bytes -= int64(len(r) + indexBytes)
}

// trim removes empty blocks from the front.
func (s *Store) trim() {
	for len(s.blocks) > 0 && len(s.blocks[0]) == 0 {
		s.blocks[0] = nil
		s.blocks = s.blocks[1:]
		s.first++
	}
}

// Expire removes at most limit records from the front, and stops at the first record that was created after cutoff. So a record that has
// arrived from another group is not removed before the records that were already here, even if it is older.
func (s *Store) Expire(cutoff int64, limit int) {
	for ; limit > 0 && len(s.blocks) > 0 && s.Oldest() <= cutoff; limit-- {
		var r record
		r, s.blocks[0] = cut(s.blocks[0])
		s.uncount(0, r)
		s.trim()
	}
}

// count returns the number of records in a set of slots.
func (s *Store) count(set *slots.Set) (n int) {
	for slot := range set.Slots() {
		n += s.InSlot(slot)
	}
	return n
}

// Sweep removes at most limit records that belong to a set of slots, starting at the front.
func (s *Store) Sweep(set *slots.Set, limit int) {
	if s.Len() == 0 {
		return
	}
	if s.swept == nil || !set.Minus(s.swept.slots).IsEmpty() {
		s.swept = &sweep{}
	}
	s.swept.slots = *set
	for i, left := max(0, s.swept.before-s.first), min(limit, s.count(set)); left > 0; i++ {
		left -= s.sweepBlock(i, set, left)
		s.swept.before = s.first + i
	}
	s.trim()
}

// sweepBlock is like Sweep, but for blocks[i], and returns the number of removed records. It copies the remaining records, because a View
// may share the block.
func (s *Store) sweepBlock(i int, set *slots.Set, limit int) (removed int) {
	var kept []byte
	block, copied := s.blocks[i], 0
	for at := 0; at < len(block) && removed < limit; {
		r, _ := cut(block[at:])
		if r.token().in(set) {
			s.uncount(i, r)
			kept = append(kept, block[copied:at]...)
			copied = at + len(r)
			removed++
		}
		at += len(r)
	}
	if removed > 0 {
		s.blocks[i] = append(kept, block[copied:]...)
	}
	return removed
}

var errDamaged = errors.New("the record of a token is damaged")

// Load adds records that come from a View or an Outbox. If allowed is not nil, every record must belong to one of its slots. If Load
// returns an error, it may have added some of the records.
func (s *Store) Load(records []byte, allowed *slots.Set) error {
	for len(records) > 0 {
		if !beginsWithRecord(records) || (allowed != nil && !record(records).token().in(allowed)) {
			return errDamaged
		}
		var r record
		r, records = cut(records)
		s.Add(r.token(), r.createdAt(), r.reply())
	}
	return nil
}
