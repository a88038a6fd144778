package value

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/redraftdb/redraft/fsm/value/listpack"
	"github.com/redraftdb/redraft/snapshot"
)

// Fields of a hash may have deadlines (expiry times), in ms since the epoch. The first deadline converts the hash to a form with room for
// deadlines, and the hash keeps that form. A small hash becomes a listpack of (field, value, deadline) triples, where 0 means no deadline;
// a large hash becomes an ExpiringDict. A hash that never had a deadline has no overhead.
const (
	pairElements   = 2 // listpack elements per field, without deadlines
	tripleElements = 3 // listpack elements per field, with deadlines

	// MaxDeadline is the latest deadline of a field, as in Redis.
	MaxDeadline = 1<<46 - 1
)

// SmallExpiringHash returns the hash whose fields, values and deadlines are in a well-formed listpack.
func SmallExpiringHash(m *Memory, pack listpack.Listpack) Hash {
	return Hash{m: m, pack: pack, expiringPack: true}
}

// LargeExpiringHash returns the hash whose fields are in an ExpiringDict.
func LargeExpiringHash(m *Memory, t *ExpiringDict) Hash { return Hash{m: m, dict: t.dict, expiring: t} }

// Expiring reports whether the hash is in a form with room for deadlines.
func (h *Hash) Expiring() bool { return h.expiringPack || h.expiring != nil }

// stride returns the number of listpack elements per field.
func (h *Hash) stride() int {
	if h.expiringPack {
		return tripleElements
	}
	return pairElements
}

// HideExpired makes the other methods treat a field as absent if its deadline is not later than now. Len still counts such fields.
func (h *Hash) HideExpired(now int64) {
	if next := h.NextDeadline(0); next != 0 && next <= now {
		h.now = now
	}
}

// ShowExpired undoes HideExpired.
func (h *Hash) ShowExpired() { h.now = 0 }

// Hides reports whether HideExpired has found a field to hide. It is false for the zero Hash.
func (h *Hash) Hides() bool { return h.now != 0 }

// Hidden reports whether the given field exists and is hidden by HideExpired.
func (h *Hash) Hidden(field []byte) bool { return h.now != 0 && h.isExpired(h.deadlineOf(field)) }

// SortByDeadline sets whether a field of a small hash moves when its deadline changes. If so, the field moves in front of the first field
// that does not expire earlier, or to the end if its deadline is removed. The setting is not stored with the value, so no method relies on
// the order.
func (h *Hash) SortByDeadline(sorts bool) { h.sorts = sorts }

// isExpired reports whether HideExpired hides a field whose deadline is at.
func (h *Hash) isExpired(at int64) bool { return at != 0 && at <= h.now }

// LiveLen returns the number of fields excluding those that HideExpired hides.
func (h *Hash) LiveLen() int {
	n := h.Len()
	switch {
	case h.now == 0:
		return n
	case h.expiring != nil:
		return n - h.expiring.countExpired(h.now)
	default:
		eachTriple(h.pack, func(_, _, d listpack.Element) bool {
			if h.isExpired(deadlineIn(d)) {
				n--
			}
			return true
		})
		return n
	}
}

// NextDeadline returns the earliest deadline that is later than the given time, or 0 if there is none.
func (h *Hash) NextDeadline(after int64) (next int64) {
	switch {
	case h.expiring != nil:
		return h.expiring.nextDeadline(h.m, after)
	case h.expiringPack:
		eachTriple(h.pack, func(_, _, d listpack.Element) bool {
			if deadlineIn(d) > after && (next == 0 || deadlineIn(d) < next) {
				next = deadlineIn(d)
			}
			return true
		})
	}
	return next
}

// Deadline returns the deadline of a field, or 0 if it has none. ok is false if the field does not exist.
func (h *Hash) Deadline(field []byte) (at int64, ok bool) {
	_, ok = h.Get(field)
	if ok {
		at = h.deadlineOf(field)
	}
	return at, ok
}

// deadlineOf returns the deadline of a field, even a hidden one, or 0 if there is none.
func (h *Hash) deadlineOf(field []byte) int64 {
	switch {
	case h.expiring != nil:
		return h.expiring.deadline(h.m, field)
	case h.expiringPack:
		if e, ok := h.pack.Find(field, tripleElements-1); ok {
			return deadlineIn(h.deadlineElement(e))
		}
	}
	return 0
}

// deadlineElement returns the listpack element that holds a field's deadline.
func (h *Hash) deadlineElement(field listpack.Element) listpack.Element {
	return h.pack.At(h.pack.Skip(field.End))
}

// deadlineIn returns the deadline in an element of a listpack.
func deadlineIn(e listpack.Element) int64 {
	at, _ := e.Int()
	return at
}

// SetDeadline sets the deadline of an existing field; 0 removes it. The caller stores the hash afterwards.
func (h *Hash) SetDeadline(field []byte, at int64) {
	if at == 0 && !h.Expiring() {
		return
	}
	h.makeExpiring(nil)
	if h.expiring != nil {
		h.makeWritable()
		h.expiring.setDeadline(h.m, field, at)
		return
	}
	e, _ := h.pack.Find(field, tripleElements-1)
	var digits [20]byte
	text := strconv.AppendInt(digits[:0], at, 10)
	if h.sorts {
		var room [64]byte
		v := h.pack.At(e.End).AppendValue(room[:0]) // copied, because the Insert below may overwrite this listpack
		h.setPack(h.pack.Delete(h.m.nextScratch(h.pack, len(h.pack)), e.Offset, tripleElements))
		h.setPack(h.pack.Insert(h.m.nextScratch(h.pack, len(h.pack)+len(field)+len(v)), h.offsetFor(at), field, v, text))
		return
	}
	h.setPack(h.pack.Replace(h.m.nextScratch(h.pack, len(h.pack)+len(text)), h.deadlineElement(e).Offset, text))
}

// offsetFor returns the offset at which a field with the deadline at belongs, in the order that SortByDeadline describes.
func (h *Hash) offsetFor(at int64) int {
	offset := len(h.pack) - 1 // offset of the end mark
	eachTriple(h.pack, func(field, _, d listpack.Element) bool {
		if other := deadlineIn(d); at != 0 && (other == 0 || other >= at) {
			offset = field.Offset
			return false
		}
		return at != 0
	})
	return offset
}

// MakeExpiring converts the hash to the form with room for deadlines. The caller stores it afterwards.
func (h *Hash) MakeExpiring() { h.makeExpiring(nil) }

// makeExpiring converts the hash to the form with room for deadlines. A small hash gets the given deadlines, which must be in the order
// of its fields.
func (h *Hash) makeExpiring(deadlines []FieldDeadline) {
	if h.pack != nil && !h.pack.Fits(listpack.Room(nil)*h.Len()) {
		h.convertToLarge()
	}
	switch {
	case h.Expiring():
	case h.dict != nil:
		h.expiring = newExpiringDict(h.m, h.dict.Clone(h.m)) // the clone owns the cells, so the caller may free the old Dict
		h.dict = h.expiring.dict
	default:
		h.widenPack(deadlines)
	}
}

// widenPack converts a listpack of fields and values to one with deadlines.
func (h *Hash) widenPack(deadlines []FieldDeadline) {
	pack := listpack.New(h.m.nextScratch(h.pack, len(h.pack)+listpack.Room(nil)*h.Len()))
	var a, b, digits [20]byte
	h.Each(func(field, v Value) bool {
		at := int64(0)
		if len(deadlines) > 0 && field.Equal(deadlines[0].Field) {
			at = deadlines[0].At
			deadlines = deadlines[1:]
		}
		pack = pack.Append(pack, field.Bytes(a[:]), v.Bytes(b[:]), strconv.AppendInt(digits[:0], at, 10))
		return true
	})
	h.setPack(pack)
	h.expiringPack = true
}

// RemoveExpired removes up to limit fields whose deadline is not later than now and returns copies of them.
// The caller deletes the key when no field is left.
func (h *Hash) RemoveExpired(now int64, limit int) (removed [][]byte) {
	if h.expiring != nil {
		h.makeWritable()
		return h.expiring.removeExpired(h.m, now, limit)
	}
	var gone []listpack.Element
	eachTriple(h.pack, func(field, v, d listpack.Element) bool {
		if deadlineIn(d) != 0 && deadlineIn(d) <= now {
			gone = append(gone, field, v, d)
			removed = append(removed, field.Value.AppendValue(nil))
		}
		return len(gone) < tripleElements*limit
	})
	if len(gone) > 0 {
		copied := listpack.Listpack(append(h.m.nextScratch(h.pack, len(h.pack)), h.pack...))
		h.setPack(copied.RemoveInPlace(gone))
	}
	return removed
}

// eachTriple calls visit for each field of a listpack with deadlines, until visit returns false.
func eachTriple(pack listpack.Listpack, visit func(field, v, deadline listpack.Element) bool) {
	for field, ok := pack.First(); ok; {
		v, _ := pack.Next(field)
		d, _ := pack.Next(v)
		if !visit(field, v, d) {
			return
		}
		field, ok = pack.Next(d)
	}
}

// PackPairs takes a listpack with deadlines, and returns a copy that has only the fields and values.
func PackPairs(pack listpack.Listpack) listpack.Listpack {
	var deadlines []listpack.Element
	eachTriple(pack, func(_, _, d listpack.Element) bool {
		deadlines = append(deadlines, d)
		return true
	})
	return slices.Clone(pack).RemoveInPlace(deadlines)
}

// EachPackDeadline calls visit for each field of pack that has a deadline, until visit returns false.
func EachPackDeadline(pack listpack.Listpack, visit func(field []byte, at int64) bool) {
	var digits [20]byte
	eachTriple(pack, func(field, _, d listpack.Element) bool {
		return deadlineIn(d) == 0 || visit(field.Bytes(digits[:]), deadlineIn(d))
	})
}

// FieldDeadline is a field and its deadline.
type FieldDeadline struct {
	Field []byte
	At    int64
}

// SetDeadlines sets the deadlines of a hash that was read from a snapshot. For a small hash they must be in the order
// of its fields. The hash gets the form with room for deadlines even if deadlines is empty. The error is
// snapshot.ErrFormat if the deadlines do not match the hash.
func (h *Hash) SetDeadlines(deadlines []FieldDeadline) error {
	invalid := func(what string, f FieldDeadline) error {
		return fmt.Errorf("%w: a deadline of field %.64q %s", snapshot.ErrFormat, f.Field, what)
	}
	for _, f := range deadlines {
		if f.At < 1 || f.At > MaxDeadline {
			return invalid("is out of range", f)
		}
	}
	if h.expiringPack {
		return fmt.Errorf("%w: duplicate deadlines of a small hash", snapshot.ErrFormat)
	}
	if h.pack != nil {
		rest := deadlines
		h.Each(func(field, _ Value) bool {
			if len(rest) > 0 && field.Equal(rest[0].Field) {
				rest = rest[1:]
			}
			return true
		})
		if len(rest) > 0 {
			return invalid("is not in the order of the fields", rest[0])
		}
	}
	h.makeExpiring(deadlines)
	if h.expiring == nil {
		return nil
	}
	for _, f := range deadlines {
		at, ok := h.Deadline(f.Field)
		switch {
		case !ok:
			return invalid("that does not exist", f)
		case at != 0:
			return invalid("is duplicate", f)
		}
		h.SetDeadline(f.Field, f.At)
	}
	return nil
}
