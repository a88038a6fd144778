package value

import (
	"bytes"
	"fmt"
	"strconv"

	"github.com/redraftdb/redraft/fsm/arena"
	"github.com/redraftdb/redraft/fsm/value/listpack"
	"github.com/redraftdb/redraft/snapshot"
)

func duplicateField() error {
	return fmt.Errorf("%w: a hash with a duplicate field", snapshot.ErrFormat)
}

// readPairs reads the listpack of a hash or a sorted set. It returns ErrEmpty if the listpack has no elements.
func readPairs(r *snapshot.Reader) (listpack.Listpack, error) {
	pack, err := r.PairListpack()
	if err != nil {
		return nil, err
	}
	if _, ok := listpack.Listpack(pack).First(); !ok {
		return nil, ErrEmpty
	}
	return pack, nil
}

// decodeFields is like DecodeHash, but for the types that were added after RDB version 10. A small hash keeps the order that its fields
// have in the file. Fields that have expired are kept. A deadline after MaxDeadline (in the year 4199) is clamped to MaxDeadline.
func decodeFields(r *snapshot.Reader, t snapshot.Type, m *Memory, limits HashLimits) (Hash, error) {
	b := hashBuilder{h: NewHash(m), limits: limits, names: map[string]bool{}}
	b.h.expiringPack = t.HasFieldDeadlines()
	err := r.Fields(t, b.add)
	if err == nil && b.h.Len() == 0 {
		err = ErrEmpty
	}
	if err != nil && b.h.dict != nil {
		b.h.dict.Free(m)
	}
	if err != nil && b.h.expiring != nil {
		b.h.expiring.deadlines.Free(m)
	}
	return b.h, err
}

// hashBuilder builds a hash from fields that must be distinct. Unlike Hash.Set, it does not search the listpack for each field.
type hashBuilder struct {
	h      Hash
	limits HashLimits
	names  map[string]bool // the fields of the small form; never iterated
}

func (b *hashBuilder) add(field, v []byte, at int64) error {
	h, at := &b.h, min(at, MaxDeadline)
	var digits [20]byte
	elements := [...][]byte{field, v, strconv.AppendInt(digits[:0], at, 10)}
	if h.dict == nil {
		tooMany := len(b.names) >= b.limits.Entries
		tooLong := max(len(field), len(v)) > b.limits.Value
		room := listpack.Room(field) + listpack.Room(v) + listpack.Room(elements[2])
		if tooMany || tooLong || !h.pack.Fits(room) {
			h.convertToLarge()
		}
	}
	switch {
	case h.dict == nil && !b.names[string(field)]:
		b.names[string(field)] = true
		h.pack = h.pack.Append(h.pack, elements[:h.stride()]...)
		h.m.updateScratch(h.pack)
	case h.dict == nil:
		return duplicateField()
	default:
		added := h.dict.Set(h.m, field, v)
		if !added {
			return duplicateField()
		}
		if at != 0 {
			h.expiring.setDeadline(h.m, field, at)
		}
	}
	return nil
}

// Deadlines returns the number of fields that have a deadline, expired ones included.
func (h *Hash) Deadlines() int {
	switch {
	case h.expiring != nil:
		return h.expiring.deadlines.Len()
	case h.expiringPack:
		return describePack(h.pack).Deadlines
	}
	return 0
}

// describePack counts the fields and deadlines of a listpack with deadlines, and finds the earliest deadline.
func describePack(pack listpack.Listpack) (h snapshot.ExpiringHash) {
	eachTriple(pack, func(_, _, d listpack.Element) bool {
		h.Fields++
		if at := deadlineIn(d); at != 0 {
			h.Deadlines++
			if h.Deadlines == 1 || at < h.Earliest {
				h.Earliest = at
			}
		}
		return true
	})
	return h
}

// EncodeExpiringPack writes a key whose value is a listpack with deadlines. It writes nothing and returns false if no field has a deadline,
// or if the writer's RDB version cannot store deadlines.
func EncodeExpiringPack(w *snapshot.Writer, key []byte, pack listpack.Listpack) bool {
	h := describePack(pack)
	if h.Deadlines == 0 || !w.ExpiringHash(key, h) {
		return false
	}
	var a, b [20]byte
	eachTriple(pack, func(field, v, d listpack.Element) bool {
		w.ExpiringField(h, field.Bytes(a[:]), v.Bytes(b[:]), deadlineIn(d))
		return true
	})
	return true
}

// EncodeKey is like EncodeExpiringPack, but for the large form. It may be called on a view, with the view's cells.
func (t *ExpiringDict) EncodeKey(w *snapshot.Writer, key []byte, cells Cells) bool {
	h := snapshot.ExpiringHash{Fields: t.Len(), Deadlines: t.deadlines.Len()}
	if h.Deadlines == 0 {
		return false
	}
	h.Earliest = int64(t.deadlines.ranks.at(0).score)
	if !w.ExpiringHash(key, h) {
		return false
	}
	// A view cannot look up a field. But the deadlines are in a Dict, too, so they come in the same order as the fields, and the two can
	// be walked together.
	deadlineDict := t.deadlines.dict
	deadlineCells := make([]arena.Ref, 0, h.Deadlines)
	deadlineDict.table.Scan(0, func(_, cell uint32) bool {
		deadlineCells = append(deadlineCells, arena.Ref(cell))
		return true
	})
	t.dict.Each(cells, func(field, v []byte) bool {
		var at int64
		if len(deadlineCells) > 0 {
			if name, score := deadlineDict.pair(cells.Bytes(deadlineCells[0])); bytes.Equal(name, field) {
				at = int64(scoreOf(score))
				deadlineCells = deadlineCells[1:]
			}
		}
		w.ExpiringField(h, field, v, at)
		return true
	})
	return true
}
