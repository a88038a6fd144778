package value

import (
	"bytes"
	"math"
	"strconv"

	"github.com/redraftdb/redraft/fsm/value/listpack"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// ZSetLimits are the limits of a small sorted set: zset-max-listpack-entries and zset-max-listpack-value. All nodes of
// the cluster have the same limits.
type ZSetLimits struct {
	Entries int // maximum number of members
	Value   int // maximum size in bytes of a member
}

// ZSet is a sorted set in either form, for command handlers. The small form is a listpack of alternating members and
// scores, in order; the large form is a SortedDict. Set converts a sorted set to the large form when it exceeds the
// limits. It never becomes small again.
//
// Members are sorted by score and, where scores are equal, by their bytes. A rank is a position in this order, starting at 0.
//
// As with Hash, after a change the caller must write the result of Small or Large back to the keyspace.
type ZSet struct {
	m      *Memory
	pack   listpack.Listpack // nil in the large form
	sorted *SortedDict
	short  bool // see UseShortScores
}

// UseShortScores sets the format in which Set writes scores into a listpack: number.AppendShortest if short is true, otherwise 17 digits
// (the default). The choice is not stored with the value. A listpack may mix both formats.
func (z *ZSet) UseShortScores(short bool) { z.short = short }

// NewZSet returns an empty small sorted set.
func NewZSet(m *Memory) ZSet {
	z := ZSet{m: m}
	z.setPack(listpack.New(m.nextScratch(nil, 0)))
	return z
}

// SmallZSet returns the sorted set whose members and scores are in a well-formed, sorted listpack.
func SmallZSet(m *Memory, pack listpack.Listpack) ZSet { return ZSet{m: m, pack: pack} }

// LargeZSet returns the sorted set whose members are in a SortedDict.
func LargeZSet(m *Memory, r *SortedDict) ZSet { return ZSet{m: m, sorted: r} }

// Small returns the listpack of a small sorted set, or nil if it is large.
func (z *ZSet) Small() []byte { return z.pack }

// Large returns the structure of a large sorted set, or nil if it is small.
func (z *ZSet) Large() Large {
	if z.sorted == nil {
		return nil // not z.sorted: a nil pointer in an interface is not nil
	}
	return z.sorted
}

// Encoding returns what OBJECT ENCODING returns.
func (z *ZSet) Encoding() string {
	if z.sorted != nil {
		return "skiplist"
	}
	return "listpack"
}

// Len returns the number of members.
func (z *ZSet) Len() int {
	if z.sorted != nil {
		return z.sorted.Len()
	}
	return z.pack.Count() / 2
}

// Score returns the score of a member.
func (z *ZSet) Score(member []byte) (score float64, ok bool) {
	if z.sorted != nil {
		return z.sorted.Score(z.m, member)
	}
	e, ok := z.pack.Find(member, 1)
	if !ok {
		return 0, false
	}
	return scoreIn(z.pack.At(e.End)), true
}

// Set sets the score of a member and reports whether the member is new. The score must not be NaN. Set copies the
// member, which may alias the bytes that this ZSet was created from, but not bytes returned after a change.
func (z *ZSet) Set(member []byte, score float64, limits ZSetLimits) (added bool) {
	if z.sorted == nil {
		e, found := z.pack.Find(member, 1)
		switch {
		case found:
			return z.rescore(e, member, score) // always false
		case z.Len() < limits.Entries && len(member) <= limits.Value && z.pack.Fits(listpack.Room(member)+scoreRoom):
			z.insert(member, score)
			return true
		}
		z.MakeLarge()
	}
	z.m.Expect(1)
	if !z.sorted.Private(z.m) {
		if old, found := z.sorted.Score(z.m, member); found && old == score {
			return false // this avoids a clone that the caller would have to store
		}
		z.sorted = z.sorted.Clone(z.m)
	}
	return z.sorted.Set(z.m, member, score)
}

// Delete removes a member and reports whether it existed. The caller deletes the key when no member is left.
func (z *ZSet) Delete(member []byte) bool {
	if z.sorted != nil {
		if _, ok := z.sorted.Score(z.m, member); !ok {
			return false
		}
		z.sorted = z.sorted.Writable(z.m)
		return z.sorted.Delete(z.m, member)
	}
	e, ok := z.pack.Find(member, 1)
	if ok {
		z.remove(e, 1)
	}
	return ok
}

// DeleteRange removes the members with ranks in [from, to). If that is all of them, z becomes an empty small sorted set. A SortedDict is
// then left untouched, so that the owner can free it in steps.
func (z *ZSet) DeleteRange(from, to int) {
	switch {
	case from >= to:
	case to-from == z.Len():
		z.sorted = nil
		z.setPack(listpack.New(z.m.nextScratch(z.pack, 0)))
	case z.sorted != nil:
		z.m.Expect(2 * (to - from))
		z.sorted = z.sorted.Writable(z.m)
		z.sorted.DeleteRange(z.m, from, to)
	default:
		e, _ := z.pack.Index(2 * from)
		z.remove(e, to-from)
	}
}

// Rank returns the rank of a member.
func (z *ZSet) Rank(member []byte) (rank int, ok bool) {
	if z.sorted != nil {
		return z.sorted.Rank(z.m, member)
	}
	z.Range(0, z.Len(), false, func(other Value, _ float64) bool {
		ok = other.Equal(member)
		if !ok {
			rank++
		}
		return !ok
	})
	return rank, ok
}

// Find returns the range of ranks whose members lie in an interval; it is empty if from equals to. For a lexicographic interval (BYLEX),
// all scores must be equal. If they are not, the result is meaningless but the same on all nodes.
func (z *ZSet) Find(interval Interval) (from, to int) {
	if z.sorted != nil {
		return z.sorted.Find(z.m, interval)
	}
	var digits [20]byte
	z.Range(0, z.Len(), false, func(member Value, score float64) bool {
		text := member.Bytes(digits[:])
		switch {
		case from == to && interval.StartsAfter(text, score):
			from++
			to++
		case interval.EndsBefore(text, score):
			return false
		default:
			to++
		}
		return true
	})
	return from, to
}

// Nth returns the member with the given rank, 0 ≤ n < Len().
func (z *ZSet) Nth(n int) (member Value, score float64) {
	if z.sorted != nil {
		m, score := z.sorted.Nth(z.m, n)
		return Text(m), score
	}
	e, ok := z.pack.Index(2 * n)
	if !ok {
		panic("value: there is no such member")
	}
	return e.Value, scoreIn(z.pack.At(e.End))
}

// Range calls visit, until it returns false, for the members with ranks in [from, to), in ascending or reverse order.
func (z *ZSet) Range(from, to int, reverse bool, visit func(member Value, score float64) bool) {
	switch {
	case from >= to:
	case z.sorted != nil:
		z.sorted.Range(z.m.Arena, from, to, reverse, func(member []byte, score float64) bool {
			return visit(Text(member), score)
		})
	case reverse:
		e, ok := z.pack.Index(2*to - 1)
		for range to - from {
			member, _ := z.pack.Prev(e)
			if !ok || !visit(member.Value, scoreIn(e)) {
				return
			}
			e, ok = z.pack.Prev(member)
		}
	default:
		e, ok := z.pack.Index(2 * from)
		for range to - from {
			score, _ := z.pack.Next(e)
			if !ok || !visit(e.Value, scoreIn(score)) {
				return
			}
			e, ok = z.pack.Next(score)
		}
	}
}

// Each calls visit for all members, in order, until it returns false.
func (z *ZSet) Each(visit func(member Value, score float64) bool) { z.Range(0, z.Len(), false, visit) }

// Scan calls visit for about count members and the text of their scores, beginning at a cursor, and returns the next
// cursor. Cursor 0 starts an iteration, and a result of 0 ends it. A small sorted set is always visited completely,
// whatever the cursor is. Its scores are returned exactly as stored in the listpack, so a large integral score is written in full, without
// an exponent.
func (z *ZSet) Scan(cursor uint32, count int, visit func(member, score Value)) (next uint32) {
	if z.sorted != nil {
		return z.sorted.Scan(z.m, cursor, count, func(member []byte, score float64) {
			visit(Text(member), Text(number.AppendFloat(nil, score)))
		})
	}
	for e, ok := z.pack.First(); ok; e, ok = z.pack.Next(e) {
		member := e
		e, _ = z.pack.Next(e)
		visit(member.Value, e.Value)
	}
	return 0
}

// scoreRoom is an upper bound on the size of a score's listpack element: 24 bytes for a score with 17 digits, plus the 10 that
// listpack.Room adds. number.AppendShortest may write 25 bytes, which fit too, because such a short element has only 2 bytes of overhead.
const scoreRoom = 24 + 10

// scoreIn returns the score in an element of a listpack.
func scoreIn(e listpack.Element) float64 {
	if n, ok := e.Int(); ok {
		return float64(n)
	}
	f, _ := number.ParseFloat(e.Bytes(nil))
	return f
}

// appendScore appends a score in the text form that is stored in a listpack. As in Redis, an integral score within ±2^62 is written as an
// integer, so -0 becomes 0.
func (z *ZSet) appendScore(dst []byte, score float64) []byte {
	const maxInteger = 1 << 62
	if score >= -maxInteger && score <= maxInteger && score == math.Trunc(score) {
		return strconv.AppendInt(dst, int64(score), 10)
	}
	if z.short {
		return number.AppendShortest(dst, score)
	}
	return number.AppendFloat(dst, score)
}

// insert adds a new member to a small sorted set.
func (z *ZSet) insert(member []byte, score float64) {
	var scoreBuf [25]byte
	var digits [20]byte
	text := z.appendScore(scoreBuf[:0], score)
	scratch := z.m.nextScratch(z.pack, len(z.pack)+len(member)+scoreRoom)
	for e, ok := z.pack.First(); ok; {
		next, _ := z.pack.Next(e)
		other := scoreIn(next)
		if score < other || (score == other && bytes.Compare(member, e.Bytes(digits[:])) < 0) {
			z.setPack(z.pack.Insert(scratch, e.Offset, member, text))
			return
		}
		e, ok = z.pack.Next(next)
	}
	z.setPack(z.pack.Append(scratch, member, text))
}

// rescore changes the score of the member at e in a small sorted set. It returns false, because no member is added.
func (z *ZSet) rescore(e listpack.Element, member []byte, score float64) (added bool) {
	if scoreIn(z.pack.At(e.End)) != score {
		z.remove(e, 1)
		z.insert(member, score)
	}
	return false
}

// remove removes n members from a small sorted set, beginning with the one at e.
func (z *ZSet) remove(e listpack.Element, n int) {
	z.setPack(z.pack.Delete(z.m.nextScratch(z.pack, len(z.pack)), e.Offset, 2*n))
}

// setPack replaces the contents of the sorted set with pack, which must have been built in Memory.nextScratch.
func (z *ZSet) setPack(pack listpack.Listpack) {
	z.m.setScratch(pack)
	z.pack = pack
}

// MakeLarge converts a small sorted set to the large form. A large one stays as it is.
func (z *ZSet) MakeLarge() {
	if z.sorted != nil {
		return
	}
	r := NewSortedDict(z.m)
	var digits [20]byte
	z.Each(func(member Value, score float64) bool {
		r.Set(z.m, member.Bytes(digits[:]), score)
		return true
	})
	z.sorted = r
	z.pack = nil
}
