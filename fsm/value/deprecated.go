package value

import (
	"strconv"

	"github.com/redraftdb/redraft/fsm/value/listpack"
	"github.com/redraftdb/redraft/fsm/value/number"
	"github.com/redraftdb/redraft/snapshot"
)

// Listpack is the former name of a type.
//
// Deprecated: Use [listpack.Listpack].
type Listpack = listpack.Listpack

// Element is the former name of a type.
//
// Deprecated: Use [listpack.Element].
type Element = listpack.Element

// LongDouble is the former name of a type.
//
// Deprecated: Use [number.LongDouble].
type LongDouble = number.LongDouble

// Ranked is the former name of a type.
//
// Deprecated: Use [SortedDict].
type Ranked = SortedDict

// Timed is the former name of a type.
//
// Deprecated: Use [ExpiringDict].
type Timed = ExpiringDict

// StreamID is the former name of a type.
//
// Deprecated: Use [snapshot.StreamID].
type StreamID = snapshot.StreamID

// MaxListpack is the former name of a constant.
//
// Deprecated: Use [listpack.MaxSize].
const MaxListpack = listpack.MaxSize

// New returns an empty listpack that is built in dst[:0].
//
// Deprecated: Use [listpack.New].
func New(dst []byte) listpack.Listpack { return listpack.New(dst) }

// Valid reports whether b is a well-formed listpack.
//
// Deprecated: Use [snapshot.ValidateListpack].
func Valid(b []byte) bool {
	_, err := snapshot.ValidateListpack(b)
	return err == nil
}

// AppendInt appends n in decimal.
//
// Deprecated: Use [strconv.AppendInt].
func AppendInt(dst []byte, n int64) []byte { return strconv.AppendInt(dst, n, 10) }

// AppendFloat appends f as Redis shows a score.
//
// Deprecated: Use [number.AppendFloat].
func AppendFloat(dst []byte, f float64) []byte { return number.AppendFloat(dst, f) }

// ParseInt parses the canonical decimal form of an integer.
//
// Deprecated: Use [number.ParseInt].
func ParseInt(b []byte) (n int64, ok bool) { return number.ParseInt(b) }

// ParseFloat parses a number as Redis parses a score.
//
// Deprecated: Use [number.ParseFloat].
func ParseFloat(b []byte) (f float64, ok bool) { return number.ParseFloat(b) }

// ParseLongDouble parses a number as C's strtold does.
//
// Deprecated: Use [number.ParseLongDouble].
func ParseLongDouble(b []byte) (x *number.LongDouble, ok bool) { return number.ParseLongDouble(b) }

// LongInt returns n as a long double.
//
// Deprecated: Use [number.NewLongDouble].
func LongInt(n int64) *number.LongDouble { return number.NewLongDouble(n) }

// NewRanked returns an empty SortedDict.
//
// Deprecated: Use [NewSortedDict].
func NewRanked(m *Memory) *SortedDict { return NewSortedDict(m) }

// TimedHash returns the hash that an ExpiringDict holds.
//
// Deprecated: Use [LargeExpiringHash].
func TimedHash(m *Memory, t *ExpiringDict) Hash { return LargeExpiringHash(m, t) }

// TimedPack returns the hash that a listpack of fields, values and deadlines holds.
//
// Deprecated: Use [SmallExpiringHash].
func TimedPack(m *Memory, pack listpack.Listpack) Hash { return SmallExpiringHash(m, pack) }

// Fit returns n + delta, limited to the field's range.
//
// Deprecated: Use [BitField.Add].
func (f BitField) Fit(n, delta int64, onOverflow Overflow) (result int64, fits bool) {
	return f.Add(n, delta, onOverflow)
}

// At hides the fields that have expired at now.
//
// Deprecated: Use [Hash.HideExpired].
func (h *Hash) At(now int64) { h.HideExpired(now) }

// Fit converts the hash to the form that the limits demand.
//
// Deprecated: Use [Hash.ConvertForm].
func (h *Hash) Fit(limits HashLimits) { h.ConvertForm(limits) }

// Live returns the number of fields that are not hidden.
//
// Deprecated: Use [Hash.LiveLen].
func (h *Hash) Live() int { return h.LiveLen() }

// NextDue returns the earliest deadline after a time, or 0.
//
// Deprecated: Use [Hash.NextDeadline].
func (h *Hash) NextDue(after int64) int64 { return h.NextDeadline(after) }

// RemoveDue removes up to limit expired fields, and returns how many it removed.
//
// Deprecated: Use [Hash.RemoveExpired].
func (h *Hash) RemoveDue(now int64, limit int) int { return len(h.RemoveExpired(now, limit)) }

// Timed reports whether the hash has room for deadlines.
//
// Deprecated: Use [Hash.Expiring].
func (h *Hash) Timed() bool { return h.Expiring() }

// Type returns the type of the hash in a snapshot.
//
// Deprecated: Use [Hash.SnapshotType].
func (h *Hash) Type() snapshot.Type { return h.SnapshotType() }

// Type returns the type of the sorted set in a snapshot.
//
// Deprecated: Use [ZSet.SnapshotType].
func (z *ZSet) Type() snapshot.Type { return z.SnapshotType() }

// Find returns the index of the first element that equals v, or -1.
//
// Deprecated: Use [List.Each] and [Matcher].
func (l *List) Find(v []byte) int {
	i := -1
	found := false
	same := Matcher(v)
	l.Each(0, false, func(e Value) bool {
		i++
		found = same(e)
		return !found
	})
	if !found {
		return -1
	}
	return i
}

// Above reports whether the interval starts after an element.
//
// Deprecated: Use [ScoreInterval.StartsAfter].
func (in ScoreInterval) Above(member []byte, score float64) bool {
	return in.StartsAfter(member, score)
}

// Below reports whether the interval ends before an element.
//
// Deprecated: Use [ScoreInterval.EndsBefore].
func (in ScoreInterval) Below(member []byte, score float64) bool { return in.EndsBefore(member, score) }

// Above reports whether the interval starts after an element.
//
// Deprecated: Use [LexInterval.StartsAfter].
func (in LexInterval) Above(member []byte, score float64) bool { return in.StartsAfter(member, score) }

// Below reports whether the interval ends before an element.
//
// Deprecated: Use [LexInterval.EndsBefore].
func (in LexInterval) Below(member []byte, score float64) bool { return in.EndsBefore(member, score) }

// Cells returns the total size of the cells.
//
// Deprecated: Use [Dict.CellBytes].
func (d *Dict) Cells() int64 { return d.CellBytes() }

// Evacuate moves cells out of slabs that are nearly empty.
//
// Deprecated: Use [Dict.Defragment].
func (d *Dict) Evacuate(m *Memory, from uint32, limit int) (next uint32, more bool) {
	return d.Defragment(m, from, limit)
}

// Cells returns the total size of the cells.
//
// Deprecated: Use [ExpiringDict.CellBytes].
func (t *ExpiringDict) Cells() int64 { return t.CellBytes() }

// Evacuate moves cells out of slabs that are nearly empty.
//
// Deprecated: Use [ExpiringDict.Defragment].
func (t *ExpiringDict) Evacuate(m *Memory, from uint32, limit int) (next uint32, more bool) {
	return t.Defragment(m, from, limit)
}

// Cells returns the total size of the cells.
//
// Deprecated: Use [SortedDict.CellBytes].
func (z *SortedDict) Cells() int64 { return z.CellBytes() }

// Evacuate moves cells out of slabs that are nearly empty.
//
// Deprecated: Use [SortedDict.Defragment].
func (z *SortedDict) Evacuate(m *Memory, from uint32, limit int) (next uint32, more bool) {
	return z.Defragment(m, from, limit)
}

// Cells returns the total size of the cells.
//
// Deprecated: Use [Quicklist.CellBytes].
func (q *Quicklist) Cells() int64 { return q.CellBytes() }

// Evacuate moves cells out of slabs that are nearly empty.
//
// Deprecated: Use [Quicklist.Defragment].
func (q *Quicklist) Evacuate(m *Memory, from uint32, limit int) (next uint32, more bool) {
	return q.Defragment(m, from, limit)
}
