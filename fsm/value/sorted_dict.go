package value

import (
	"bytes"
	"encoding/binary"
	"math"

	"github.com/redraftdb/redraft/fsm/arena"
	"github.com/redraftdb/redraft/snapshot"
)

// SortedDict is the large form of a sorted set: a Dict that maps members to eight-byte scores, and a rankTree of the
// Dict's cells in the order of the sorted set. The bytes of a member are stored only once, in its cell.
//
// As with Dict, a SortedDict that a view can see must not be changed; Writable and Clone return one that may be changed.
type SortedDict struct {
	dict  *Dict
	ranks rankTree
}

var _ Large = (*SortedDict)(nil)

// NewSortedDict returns an empty SortedDict.
func NewSortedDict(m *Memory) *SortedDict { return &SortedDict{dict: NewDict(m)} }

// Len returns the number of members.
func (z *SortedDict) Len() int { return z.dict.Len() }

// Bytes estimates the memory that the SortedDict takes. The result depends on the contents alone, because each entry of the tree is counted
// at a fixed average size.
func (z *SortedDict) Bytes() int64 {
	const overhead, perMember = 64, 24
	return overhead + z.dict.Bytes() + perMember*int64(z.Len())
}

// CellBytes returns the total size of the cells, like Dict.CellBytes.
func (z *SortedDict) CellBytes() int64 { return z.dict.CellBytes() }

// Private reports whether the SortedDict may be changed because no view sees it.
func (z *SortedDict) Private(m *Memory) bool { return z.dict.Private(m) }

// Writable returns the SortedDict itself if it may be changed, and a Clone otherwise.
func (z *SortedDict) Writable(m *Memory) *SortedDict {
	m.Expect(1)
	if z.Private(m) {
		return z
	}
	return z.Clone(m)
}

// Clone returns a writable SortedDict that takes over the cells, like Dict.Clone.
func (z *SortedDict) Clone(m *Memory) *SortedDict { return &SortedDict{z.dict.Clone(m), z.ranks} }

// Fork is like Clone with the signature that Large requires.
func (z *SortedDict) Fork(m *Memory) Large { return z.Clone(m) }

// CopyTo returns an independent copy.
func (z *SortedDict) CopyTo(to *Memory, from Cells) Large {
	c := NewSortedDict(to)
	z.Range(from, 0, z.Len(), false, func(member []byte, score float64) bool {
		c.Set(to, member, score)
		return true
	})
	return c
}

// Free frees all cells, like Dict.Free.
func (z *SortedDict) Free(m *Memory) { z.dict.Free(m) }

// FreeSome frees about limit cells, like Dict.FreeSome.
func (z *SortedDict) FreeSome(m *Memory, limit int) (freed int, done bool) {
	return z.dict.FreeSome(m, limit)
}

// Defragment moves cells out of sparsely used slabs, like Dict.Defragment.
func (z *SortedDict) Defragment(m *Memory, from uint32, limit int) (next uint32, more bool) {
	return z.dict.defragment(m, from, limit, func(old, to arena.Ref) {
		member, v := z.dict.pair(m.Arena.Bytes(to))
		score := scoreOf(v)
		z.ranks.replace(m, z.rankOf(m, member, score), rankEntry{score, to})
	})
}

// Score returns the score of a member.
func (z *SortedDict) Score(m *Memory, member []byte) (score float64, ok bool) {
	v, ok := z.dict.Get(m, member)
	if !ok {
		return 0, false
	}
	return scoreOf(v), true
}

// Set sets the score of a member and reports whether the member is new. It copies the member, which may point into the SortedDict itself.
func (z *SortedDict) Set(m *Memory, member []byte, score float64) (added bool) {
	if old, found := z.Score(m, member); found {
		if old == score {
			return false
		}
		z.removeRank(m, z.rankOf(m, member, old))
	}
	var b [8]byte
	binary.LittleEndian.PutUint64(b[:], math.Float64bits(score))
	ref, added := z.dict.set(m, member, b[:])
	member = z.dict.field(m.Arena.Bytes(ref))
	z.addRank(m, z.rankOf(m, member, score), rankEntry{score, ref})
	return added
}

// Delete removes a member and reports whether it existed.
func (z *SortedDict) Delete(m *Memory, member []byte) bool {
	score, ok := z.Score(m, member)
	if ok {
		z.removeRank(m, z.rankOf(m, member, score))
		z.dict.Delete(m, member)
	}
	return ok
}

// DeleteRange removes the members with ranks in [from, to).
func (z *SortedDict) DeleteRange(m *Memory, from, to int) {
	for range to - from {
		member := z.dict.field(m.Arena.Bytes(z.ranks.at(from).ref))
		z.removeRank(m, from)
		z.dict.Delete(m, member)
	}
}

// Rank returns the rank of a member.
func (z *SortedDict) Rank(m *Memory, member []byte) (rank int, ok bool) {
	score, ok := z.Score(m, member)
	if !ok {
		return 0, false
	}
	return z.rankOf(m, member, score), true
}

// rankOf returns the rank that a member with a score has or would have.
func (z *SortedDict) rankOf(m *Memory, member []byte, score float64) int {
	return z.ranks.seek(func(e rankEntry) bool {
		if e.score != score {
			return e.score < score
		}
		return bytes.Compare(z.dict.field(m.Arena.Bytes(e.ref)), member) < 0
	})
}

// Find returns the range of ranks whose members lie in an interval.
func (z *SortedDict) Find(m *Memory, interval Interval) (from, to int) {
	member := func(e rankEntry) []byte {
		if interval.ByScore() {
			return nil
		}
		return z.dict.field(m.Arena.Bytes(e.ref))
	}
	from = z.ranks.seek(func(e rankEntry) bool { return interval.StartsAfter(member(e), e.score) })
	to = z.ranks.seek(func(e rankEntry) bool { return !interval.EndsBefore(member(e), e.score) })
	return from, max(from, to)
}

// Nth returns the member with the given rank, 0 ≤ n < Len().
func (z *SortedDict) Nth(m *Memory, n int) (member []byte, score float64) {
	e := z.ranks.at(n)
	return z.dict.field(m.Arena.Bytes(e.ref)), e.score
}

// Range calls visit, until it returns false, for the members with ranks in [from, to), in ascending or reverse order.
// It may be called on a view, with the view's cells.
func (z *SortedDict) Range(cells Cells, from, to int, reverse bool, visit func(member []byte, score float64) bool) {
	z.ranks.walk(from, to, reverse, func(e rankEntry) bool {
		return visit(z.dict.field(cells.Bytes(e.ref)), e.score)
	})
}

// Scan visits about count members, beginning at a cursor, like Dict.Scan.
func (z *SortedDict) Scan(m *Memory, cursor uint32, count int, visit func(member []byte, score float64)) (next uint32) {
	return z.dict.Scan(m, cursor, count, func(member, v []byte) { visit(member, scoreOf(v)) })
}

// Encode writes the SortedDict as the value of a key of type snapshot.TypeZSet2: the number of members, then
// alternating members and scores, the highest first. It may be called on a view, with the view's cells.
func (z *SortedDict) Encode(w *snapshot.Writer, cells Cells) {
	w.Length(uint64(z.Len()))
	z.Range(cells, 0, z.Len(), true, func(member []byte, score float64) bool {
		w.String(member)
		w.Double(score)
		return true
	})
}

func scoreOf(v []byte) float64 { return math.Float64frombits(binary.LittleEndian.Uint64(v)) }
