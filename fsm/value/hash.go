package value

import (
	"errors"

	"github.com/redraftdb/redraft/fsm/value/listpack"
	"github.com/redraftdb/redraft/snapshot"
)

// ErrEmpty is returned for a value in a snapshot that has no elements. Redis deletes a key when its value becomes
// empty.
var ErrEmpty = errors.New("a value without elements")

// HashLimits are the limits of a small hash: hash-max-listpack-entries and hash-max-listpack-value. All nodes of the
// cluster have the same limits.
type HashLimits struct {
	Entries int // maximum number of fields
	Value   int // maximum size in bytes of a field or a value
}

// Hash is a hash in either form, for command handlers. The small form is a listpack of alternating fields and values;
// the large form is a Dict. Set converts a hash to the large form when it exceeds the limits. Deleting fields does not make it small again.
//
// Fields may have deadlines (see hash_expire.go). Then the forms are a listpack of fields, values and deadlines,
// and an ExpiringDict.
//
// A Hash does not know its key, and changing it stores nothing. After a change the caller must store Small or Large,
// whichever is not nil: a small value lies in a scratch buffer of the Memory, which is overwritten two changes later; a large value may
// have been replaced by a clone. Methods that only read may run in parallel. The zero Hash is not valid.
type Hash struct {
	m    *Memory
	pack listpack.Listpack // nil in the large form
	dict *Dict

	expiring     *ExpiringDict // the large form with deadlines, of which dict is a part; or nil
	expiringPack bool          // pack has a deadline after each value
	sorts        bool          // see SortByDeadline
	now          int64         // the time passed to HideExpired, if a field had expired by then; else 0
}

// NewHash returns an empty small hash.
func NewHash(m *Memory) Hash {
	h := Hash{m: m}
	h.setPack(listpack.New(m.nextScratch(nil, 0)))
	return h
}

// SmallHash returns the hash whose fields and values are in a well-formed listpack.
func SmallHash(m *Memory, pack listpack.Listpack) Hash { return Hash{m: m, pack: pack} }

// LargeHash returns the hash whose fields are in a Dict.
func LargeHash(m *Memory, d *Dict) Hash { return Hash{m: m, dict: d} }

// Pack returns the listpack of a small hash, or nil if the hash is large.
func (h *Hash) Pack() listpack.Listpack { return h.pack }

// Dict returns the Dict of a large hash, or nil if the hash is small.
func (h *Hash) Dict() *Dict { return h.dict }

// Small returns the bytes of a small hash, or nil if the hash is large.
func (h *Hash) Small() []byte { return h.pack }

// Large returns the structure of a large hash, or nil if the hash is small.
func (h *Hash) Large() Large {
	switch {
	case h.expiring != nil:
		return h.expiring
	case h.dict != nil:
		return h.dict
	}
	return nil // not h.dict: a nil *Dict in an interface is not nil
}

// Encoding returns what OBJECT ENCODING returns.
func (h *Hash) Encoding() string {
	if h.dict != nil {
		return "hashtable"
	}
	if h.expiringPack {
		return "listpackex"
	}
	return "listpack"
}

// Bytes estimates the memory that the hash takes.
func (h *Hash) Bytes() int64 {
	if l := h.Large(); l != nil {
		return l.Bytes()
	}
	return int64(len(h.pack))
}

// Len returns the number of fields, expired ones included.
func (h *Hash) Len() int {
	if h.dict != nil {
		return h.dict.Len()
	}
	return h.pack.Count() / h.stride()
}

// Get returns the value of a field.
func (h *Hash) Get(field []byte) (v Value, ok bool) {
	if h.Hidden(field) {
		return Value{}, false
	}
	if h.dict != nil {
		b, ok := h.dict.Get(h.m, field)
		return Text(b), ok
	}
	e, ok := h.pack.Find(field, h.stride()-1)
	if !ok {
		return Value{}, false
	}
	return h.pack.At(e.End).Value, true
}

// Exists reports whether a field exists.
func (h *Hash) Exists(field []byte) bool {
	_, ok := h.Get(field)
	return ok
}

// Each calls visit for the fields until it returns false. Fields of a small hash come in the order in which they were
// added (but see SortByDeadline), and fields of a large hash in the order of the Dict.
func (h *Hash) Each(visit func(field, v Value) bool) {
	if h.dict != nil {
		h.dict.Each(h.m.Arena, func(field, v []byte) bool {
			return h.Hidden(field) || visit(Text(field), Text(v))
		})
		return
	}
	if h.expiringPack {
		eachTriple(h.pack, func(field, v, d listpack.Element) bool {
			return h.isExpired(deadlineIn(d)) || visit(field.Value, v.Value)
		})
		return
	}
	for e, ok := h.pack.First(); ok; e, ok = h.pack.Next(e) {
		field := e
		e, _ = h.pack.Next(e)
		if !visit(field.Value, e.Value) {
			return
		}
	}
}

// Nth returns the field at a position in the order of Each, 0 ≤ n < Len(). Expired fields count.
func (h *Hash) Nth(n int) (field, v Value) {
	if h.dict != nil {
		f, b := h.dict.Nth(h.m, n)
		return Text(f), Text(b)
	}
	e, ok := h.pack.Index(h.stride() * n)
	if !ok {
		panic("value: there is no such field")
	}
	next, _ := h.pack.Next(e)
	return e.Value, next.Value
}

// Scan calls visit for about count fields, beginning at a cursor, and returns the next cursor. Cursor 0 starts an
// iteration, and a result of 0 ends it. A small hash is always visited completely, whatever the cursor is.
func (h *Hash) Scan(cursor uint32, count int, visit func(field, v Value)) (next uint32) {
	if h.dict != nil {
		return h.dict.Scan(h.m, cursor, count, func(field, v []byte) {
			if !h.Hidden(field) {
				visit(Text(field), Text(v))
			}
		})
	}
	h.Each(func(field, v Value) bool {
		visit(field, v)
		return true
	})
	return 0
}

// Set sets a field to a value, removes its deadline, and reports whether the field is new. It copies the strings,
// which may point into the hash as it was before its first change.
func (h *Hash) Set(field, v []byte, limits HashLimits) (added bool) {
	if !h.Expiring() {
		return h.setKeepingDeadline(field, v, limits)
	}
	at := h.deadlineOf(field)
	added = h.setKeepingDeadline(field, v, limits)
	if at != 0 {
		h.SetDeadline(field, 0)
	}
	return added || h.isExpired(at)
}

// Update is like Set, but the field keeps its deadline unless it has expired.
func (h *Hash) Update(field, v []byte, limits HashLimits) (added bool) {
	if h.Hidden(field) {
		return h.Set(field, v, limits)
	}
	return h.setKeepingDeadline(field, v, limits)
}

// makeWritable replaces the structure of a large hash with a clone if a view sees it.
func (h *Hash) makeWritable() {
	if h.expiring == nil {
		h.dict = h.dict.Writable(h.m)
		return
	}
	h.expiring = h.expiring.writable(h.m)
	h.dict = h.expiring.dict
}

// setKeepingDeadline sets a field to a value, without regard to its deadline, and reports whether the field is
// new.
func (h *Hash) setKeepingDeadline(field, v []byte, limits HashLimits) (added bool) {
	if h.dict == nil {
		tooLong := max(len(field), len(v)) > limits.Value
		room := listpack.Room(field) + listpack.Room(v) + listpack.Room(nil)
		if tooLong || !h.pack.Fits(room) {
			h.convertToLarge()
		}
	}
	if h.dict != nil {
		h.makeWritable()
		return h.dict.Set(h.m, field, v)
	}
	elements := [...][]byte{field, v, {'0'}} // 0 means no deadline
	e, found := h.pack.Find(field, h.stride()-1)
	switch {
	case found:
		e, _ = h.pack.Next(e)
		h.setPack(h.pack.Replace(h.m.nextScratch(h.pack, len(h.pack)+len(v)), e.Offset, v))
	case h.m.isLastScratch(h.pack):
		h.pack = h.pack.Append(h.pack, elements[:h.stride()]...)
		h.m.updateScratch(h.pack)
	default:
		h.setPack(h.pack.Append(h.m.nextScratch(h.pack, len(h.pack)+len(field)+len(v)), elements[:h.stride()]...))
	}
	if h.Len() > limits.Entries {
		h.convertToLarge()
	}
	return !found
}

// Delete removes a field and reports whether it existed. The caller deletes the key when no field is left.
func (h *Hash) Delete(field []byte) bool {
	if h.Hidden(field) {
		return false
	}
	if h.dict != nil {
		if _, ok := h.dict.Get(h.m, field); !ok {
			return false // this avoids a clone that the caller would have to store
		}
		h.makeWritable()
		if h.expiring != nil {
			h.expiring.delete(h.m, field)
			return true
		}
		return h.dict.Delete(h.m, field)
	}
	e, ok := h.pack.Find(field, h.stride()-1)
	if ok {
		h.setPack(h.pack.Delete(h.m.nextScratch(h.pack, len(h.pack)), e.Offset, h.stride()))
	}
	return ok
}

// setPack makes a listpack that was built in Memory.nextScratch the contents of the hash.
func (h *Hash) setPack(pack listpack.Listpack) {
	h.m.setScratch(pack)
	h.pack = pack
}

// MakeLarge converts a small hash to the large form. A large one stays as it is.
func (h *Hash) MakeLarge() {
	if h.dict == nil {
		h.convertToLarge()
	}
}

// convertToLarge converts a small hash to the large form.
func (h *Hash) convertToLarge() {
	d := NewDict(h.m)
	var a, b [20]byte
	if h.expiringPack {
		t := newExpiringDict(h.m, d)
		eachTriple(h.pack, func(field, v, at listpack.Element) bool {
			d.Set(h.m, field.Bytes(a[:]), v.Bytes(b[:]))
			t.setDeadline(h.m, field.Bytes(a[:]), deadlineIn(at))
			return true
		})
		h.expiring = t
		h.expiringPack = false
	} else {
		h.Each(func(field, v Value) bool {
			d.Set(h.m, field.Bytes(a[:]), v.Bytes(b[:]))
			return true
		})
	}
	h.dict = d
	h.pack = nil
}

// ConvertForm converts a hash from another server's snapshot to the form that it should have on this server: small if it is within the
// limits, and large if it has too many fields. A hash that is an ExpiringDict stays large.
func (h *Hash) ConvertForm(limits HashLimits) {
	switch {
	case h.dict == nil && h.Len() > limits.Entries:
		h.convertToLarge()
	case h.dict != nil && h.expiring == nil && h.Len() <= limits.Entries:
		h.convertToSmall(limits)
	}
}

// convertToSmall converts a large hash to a small one unless one of its strings is too long for that.
func (h *Hash) convertToSmall(limits HashLimits) {
	d := h.dict
	small, size := true, 0
	d.Each(h.m.Arena, func(field, v []byte) bool {
		size += listpack.Room(field) + listpack.Room(v)
		small = max(len(field), len(v)) <= limits.Value
		return small
	})
	if !small || !listpack.New(nil).Fits(size) {
		return
	}
	pack := listpack.New(h.m.nextScratch(nil, size))
	d.Each(h.m.Arena, func(field, v []byte) bool {
		pack = pack.Append(pack, field, v)
		return true
	})
	h.dict = nil
	h.setPack(pack)
	d.Free(h.m)
}

// SnapshotType returns the type of the hash in a snapshot, which depends on the form.
func (h *Hash) SnapshotType() snapshot.Type {
	if h.dict != nil {
		return snapshot.TypeHash
	}
	return snapshot.TypeHashListpack
}

// Encode writes the hash as the value of a key of type SnapshotType. It omits deadlines.
func (h *Hash) Encode(w *snapshot.Writer) {
	switch {
	case h.dict != nil:
		h.dict.Encode(w, h.m.Arena)
	case h.expiringPack:
		w.Listpack(PackPairs(h.pack))
	default:
		w.Listpack(h.pack)
	}
}

// Encode writes the Dict as the value of a key of type snapshot.TypeHash: the number of fields, then alternating fields
// and values. It may be called on a view, with the view's cells.
func (d *Dict) Encode(w *snapshot.Writer, cells Cells) {
	w.Length(uint64(d.Len()))
	d.Each(cells, func(field, v []byte) bool {
		w.String(field)
		w.String(v)
		return true
	})
}

// DecodeHash reads the value of a key of one of the hash types. The type determines the form: snapshot.TypeHash
// gives a Dict, however few fields it has, and snapshot.TypeHashListpack a listpack. The other types
// give the form that the limits allow.
//
// A listpack refers to the reader's buffer or to the Memory's scratch and is valid until either is used again.
// An error is either the reader's error, ErrEmpty, or snapshot.ErrFormat for a duplicate field.
func DecodeHash(r *snapshot.Reader, t snapshot.Type, m *Memory, limits HashLimits) (Hash, error) {
	if t == snapshot.TypeHashListpack {
		pack, err := readPairs(r)
		return SmallHash(m, pack), err
	}
	if t > snapshot.TypeHashListpack {
		return decodeFields(r, t, m, limits)
	}
	h := LargeHash(m, NewDict(m))
	if t != snapshot.TypeHash {
		h = NewHash(m)
	}
	err := r.Hash(t, func(field, v []byte) error {
		isNew := h.Set(field, v, limits)
		if !isNew {
			return duplicateField()
		}
		return nil
	})
	if err == nil && h.Len() == 0 {
		err = ErrEmpty
	}
	if err != nil && h.dict != nil {
		h.dict.Free(m)
	}
	return h, err
}
