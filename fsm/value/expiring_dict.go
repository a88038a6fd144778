package value

import "github.com/redraftdb/redraft/snapshot/bigcopy"

// ExpiringDict is the large form of a hash with field deadlines: a Dict with all fields, and a SortedDict with those
// that have a deadline (an expiry time), sorted by deadline. A hash that never had deadlines is only a Dict.
//
// Deadlines are the scores of the SortedDict, in ms since the Unix epoch. They are integers below 2^53, so a float64 holds them exactly.
type ExpiringDict struct {
	dict      *Dict
	deadlines *SortedDict
}

var _ Large = (*ExpiringDict)(nil)

// newExpiringDict returns an ExpiringDict that takes over the fields of d, without deadlines.
func newExpiringDict(m *Memory, d *Dict) *ExpiringDict { return &ExpiringDict{d, NewSortedDict(m)} }

// Dict returns the fields and their values.
func (t *ExpiringDict) Dict() *Dict { return t.dict }

// Len returns the number of fields, expired ones included.
func (t *ExpiringDict) Len() int { return t.dict.Len() }

// Bytes estimates the memory that the fields and deadlines take. The result depends on the contents alone.
func (t *ExpiringDict) Bytes() int64 { return t.dict.Bytes() + t.deadlines.Bytes() }

// CellBytes returns the total size of the cells of fields and deadlines.
func (t *ExpiringDict) CellBytes() int64 { return t.dict.CellBytes() + t.deadlines.CellBytes() }

// writable returns t itself if it may be changed, and a clone otherwise.
func (t *ExpiringDict) writable(m *Memory) *ExpiringDict {
	m.Expect(1)
	if t.dict.Private(m) && t.deadlines.Private(m) {
		return t
	}
	return t.clone(m)
}

// clone is like Dict.Clone.
func (t *ExpiringDict) clone(m *Memory) *ExpiringDict {
	return &ExpiringDict{t.dict.Clone(m), t.deadlines.Clone(m)}
}

// Fork returns a writable ExpiringDict: see Large.
func (t *ExpiringDict) Fork(m *Memory) Large { return t.clone(m) }

// CopyTo returns an independent copy with the same fields and deadlines.
func (t *ExpiringDict) CopyTo(to *Memory, from Cells) Large {
	return &ExpiringDict{t.dict.Copy(from, to), t.deadlines.CopyTo(to, from).(*SortedDict)}
}

// FreeSome frees about limit cells of fields, and as many cells of deadlines. Its result counts only the cells of fields, so that the
// results of all calls add up to Len.
func (t *ExpiringDict) FreeSome(m *Memory, limit int) (freed int, done bool) {
	freed, done = t.dict.FreeSome(m, limit)
	_, deadlinesDone := t.deadlines.FreeSome(m, limit)
	return freed, done && deadlinesDone
}

// Defragment is like Dict.Defragment, for both fields and deadlines. Both are in the order of the fields' hashes, so
// they share one position. Defragment returns the smaller of their next positions.
func (t *ExpiringDict) Defragment(m *Memory, from uint32, limit int) (next uint32, more bool) {
	next, more = t.dict.Defragment(m, from, limit)
	deadlinesNext, deadlinesMore := t.deadlines.Defragment(m, from, limit)
	switch {
	case !more:
		return deadlinesNext, deadlinesMore
	case deadlinesMore:
		return min(next, deadlinesNext), true
	}
	return next, true
}

// deadline returns the deadline of a field, or 0 if it has none.
func (t *ExpiringDict) deadline(m *Memory, field []byte) int64 {
	at, _ := t.deadlines.Score(m, field)
	return int64(at)
}

// setDeadline sets the deadline of an existing field; 0 removes it.
func (t *ExpiringDict) setDeadline(m *Memory, field []byte, at int64) {
	if at == 0 {
		t.deadlines.Delete(m, field)
		return
	}
	t.deadlines.Set(m, field, float64(at))
}

// delete removes an existing field and its deadline.
func (t *ExpiringDict) delete(m *Memory, field []byte) {
	t.deadlines.Delete(m, field)
	t.dict.Delete(m, field)
}

// nextDeadline returns the earliest deadline after a time, or 0 if there is none.
func (t *ExpiringDict) nextDeadline(m *Memory, after int64) int64 {
	n := t.countExpired(after)
	if n == t.deadlines.Len() {
		return 0
	}
	_, at := t.deadlines.Nth(m, n)
	return int64(at)
}

// countExpired returns the number of fields whose deadline is not later than now.
func (t *ExpiringDict) countExpired(now int64) int {
	return t.deadlines.ranks.seek(func(e rankEntry) bool { return e.score <= float64(now) })
}

// removeExpired removes up to limit expired fields, the earliest first, and returns copies of them.
func (t *ExpiringDict) removeExpired(m *Memory, now int64, limit int) (removed [][]byte) {
	for range min(limit, t.countExpired(now)) {
		field, _ := t.deadlines.Nth(m, 0)
		removed = append(removed, bigcopy.Append(nil, field))
		t.dict.Delete(m, field)
		t.deadlines.DeleteRange(m, 0, 1)
	}
	return removed
}

// EachDeadline calls visit for the fields with deadlines, the earliest first, until it returns false. It may be
// called on a view, with the view's cells.
func (t *ExpiringDict) EachDeadline(cells Cells, visit func(field []byte, at int64) bool) {
	t.deadlines.Range(cells, 0, t.deadlines.Len(), false, func(field []byte, at float64) bool { return visit(field, int64(at)) })
}
