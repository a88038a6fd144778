package value

import (
	"fmt"
	"math"

	"github.com/redraftdb/redraft/fsm/value/listpack"
	"github.com/redraftdb/redraft/snapshot"
)

// EncodeSet writes the fields as the value of a key of type snapshot.TypeSet: the number of members, then the members
// in order. It may be called on a view, with the view's cells.
func (d *Dict) EncodeSet(w *snapshot.Writer, cells Cells) {
	w.Length(uint64(d.Len()))
	d.Each(cells, func(member, _ []byte) bool {
		w.String(member)
		return true
	})
}

// EncodeListpackSet writes a key whose value is a set in a listpack. If the RDB version has no such type, it writes a plain set with the
// members in their order. It then writes the count with snapshot.Writer.WideLength, which tells DecodeSet that the set was a listpack.
func EncodeListpackSet(w *snapshot.Writer, key []byte, pack listpack.Listpack) {
	if w.HasListpackSets() {
		w.Key(snapshot.TypeSetListpack, key)
		w.String(pack)
		return
	}
	w.Key(snapshot.TypeSet, key)
	w.WideLength(uint16(pack.Count()))
	for e, ok := pack.First(); ok; e, ok = pack.Next(e) {
		if n, isInt := e.Int(); isInt {
			w.Int(n)
		} else {
			w.String(e.Bytes(nil))
		}
	}
}

// DecodeSet reads the value of a key of one of the set types. A set from a Raft snapshot gets the form and the order that it had.
// Raft snapshots never contain snapshot.TypeSetListpack, which yields a Dict. An Intset is valid until the reader is used again.
// Errors are the reader's, ErrEmpty, or snapshot.ErrFormat for a duplicate member.
func DecodeSet(r *snapshot.Reader, t snapshot.Type, m *Memory, limit int) (Set, error) {
	d := setDecoder{set: Set{m: m, limit: limit}}
	d.set.UseLimits(SetLimits{Entries: maxListpackSet, Listpack: t == snapshot.TypeSet})
	return d.decode(r, t)
}

// DecodeForeignSet is like DecodeSet, but for a DUMP payload, or a file from another server. With limits.Listpack, the set gets the form
// that Redis 8.6 gives it. Otherwise all sets except an Intset are large.
func DecodeForeignSet(r *snapshot.Reader, t snapshot.Type, m *Memory, limit int, limits SetLimits) (Set, error) {
	d := setDecoder{set: Set{m: m, limit: limit, packLimits: limits}, converts: limits.Listpack}
	return d.decode(r, t)
}

// A setDecoder reads one set. It never takes quadratic time, however large the limits of the small forms are.
type setDecoder struct {
	set      Set  // has no form while collecting is true
	converts bool // the form depends on the limits, and not only on the type in the file

	collecting bool            // all members so far are integers, and may become an Intset
	numbers    []int64         // the members, while collecting is true
	seen       map[string]bool // the members, for finding duplicates until the set is large
}

func (d *setDecoder) decode(r *snapshot.Reader, t snapshot.Type) (_ Set, err error) {
	s := &d.set
	switch t {
	case snapshot.TypeSetIntset:
		s.ints, err = r.Intset()
		if err == nil && d.converts && s.Len() > s.limit {
			s.convertToLarge()
		}
	case snapshot.TypeSetListpack:
		d.begin(0, true)
		err = r.ListpackSet(d.add)
	default:
		err = r.CountedSet(d.begin, d.add)
	}
	d.endNumbers()
	if err == nil && s.Len() == 0 {
		err = ErrEmpty
	}
	if err != nil && s.dict != nil {
		s.dict.Free(s.m)
	}
	s.UseLimits(SetLimits{})
	return *s, err
}

// begin chooses the form in which the set starts out, given the number of members that the file announces.
func (d *setDecoder) begin(members uint64, wasListpack bool) {
	s := &d.set
	switch {
	case wasListpack && s.packLimits.Listpack:
		s.packLimits.Value = math.MaxInt // Redis checks only the number of members
		s.beginListpack()
	case d.converts && members <= uint64(min(s.limit, maxIntset)):
		d.collecting = true
	default:
		s.dict = NewDict(s.m)
		return
	}
	d.seen = map[string]bool{}
}

func (d *setDecoder) add(member []byte) error {
	if !d.addDistinct(member) {
		return fmt.Errorf("%w: a set with a duplicate member", snapshot.ErrFormat)
	}
	return nil
}

func (d *setDecoder) addDistinct(member []byte) bool {
	if d.set.dict == nil {
		if d.seen[string(member)] {
			return false
		}
		d.seen[string(member)] = true
	}
	if d.collecting {
		if n, ok := Text(member).ParseInt(); ok {
			d.numbers = append(d.numbers, n)
			return true
		}
		d.endNumbers()
	}
	return d.set.addNew(Text(member))
}

// endNumbers stops collecting, and stores the collected integers in the set as an Intset.
func (d *setDecoder) endNumbers() {
	if d.collecting {
		d.collecting = false
		d.set.setInts(intsetOf(d.set.m.nextScratch(nil, 0), d.numbers))
	}
}
