package keyspace

import (
	"encoding/binary"
	"math"
	"strconv"

	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/value/number"
	"github.com/redraftdb/redraft/snapshot"
)

// embstrMax is the length of the longest string whose encoding Redis calls embstr.
const embstrMax = 44

// TextAt returns the string at ref as a value.String, which may be in pages. If it is stored as an integer, its digits are appended to buf;
// otherwise the result refers to the database's memory.
func (db *Database) TextAt(ref Ref, buf []byte) value.String {
	v := db.objects.load(ref.record)
	if v.encoding == encodingInt {
		return value.String{Flat: strconv.AppendInt(buf, decodeInt(v.bytes), 10)}
	}
	return v.text()
}

// text returns v as a value.String. v must be a string that is not stored as an integer.
func (v content) text() value.String {
	paged, _ := v.large.(*value.PagedString)
	return value.String{Flat: v.bytes, Paged: paged}
}

// StringAt is like TextAt, but returns a single []byte. It may copy a long string (value.LongString).
func (db *Database) StringAt(ref Ref, buf []byte) []byte { return db.TextAt(ref, buf).Bytes() }

// ValueAt returns the string at ref as a value.Value. Unlike TextAt, it needs no buffer, because a Value can hold an integer directly. It
// may copy a long string.
func (db *Database) ValueAt(ref Ref) value.Value {
	v := db.objects.load(ref.record)
	if v.encoding == encodingInt {
		return value.Number(decodeInt(v.bytes))
	}
	return value.Text(v.text().Bytes())
}

// IntAt returns the string at ref as an integer. ok is false if the string is not a valid integer.
func (db *Database) IntAt(ref Ref) (n int64, ok bool) {
	v := db.objects.load(ref.record)
	if v.encoding == encodingInt {
		return decodeInt(v.bytes), true
	}
	return number.ParseInt(v.bytes)
}

func decodeInt(b []byte) int64 { return int64(binary.LittleEndian.Uint64(b)) }

// IsInt reports whether the value is a string that is stored as an integer.
func (ref Ref) IsInt() bool { return ref.Encoding() == encodingInt }

// IsRaw reports whether the encoding of the value is raw.
func (ref Ref) IsRaw() bool { return ref.Encoding() == encodingRaw }

// SetRaw sets the encoding of a string that is not stored as an integer to raw. It is called after a change to the
// bytes that MutableBytes returned.
func (ref Ref) SetRaw() { ref.setEncoding(encodingRaw) }

// PutString sets key to a string, with the encoding that SET chooses: a string that is a valid integer is stored as an integer.
func (db *Database) PutString(key, v []byte, deadline int64) {
	if n, ok := number.ParseInt(v); ok {
		db.PutInt(key, n, deadline)
		return
	}
	db.PutText(key, v, deadline)
}

// PutText is like PutString, but never stores the string as an integer.
func (db *Database) PutText(key, v []byte, deadline int64) {
	enc := encodingRaw
	if len(v) <= embstrMax {
		enc = encodingEmbstr
	}
	db.put(key, enc, v, deadline)
}

// PutInt sets key to an integer.
func (db *Database) PutInt(key []byte, n, deadline int64) {
	var b [8]byte
	binary.LittleEndian.PutUint64(b[:], uint64(n))
	db.put(key, encodingInt, b[:], deadline)
}

// PutRaw sets key to a string, with the raw encoding, as needed by commands that change part of a string. v may
// be part of the value that it replaces.
func (db *Database) PutRaw(key, v []byte, deadline int64) { db.put(key, encodingRaw, v, deadline) }

// PutRawOwned is like PutRaw, but takes ownership of v.
func (db *Database) PutRawOwned(key, v []byte, deadline int64) {
	if fits(key, len(v)) {
		db.PutRaw(key, v, deadline)
		return
	}
	db.putObject(key, encodingRaw, v, deadline)
}

// MutableBytes returns the bytes of the string at ref, which the caller may change in place. ok is false if a View can see the bytes, or
// if the string is stored as an integer or in pages.
func (db *Database) MutableBytes(ref Ref) (b []byte, ok bool) {
	return db.mutableRange(ref, 0, math.MaxInt)
}

// mutableRange is like MutableBytes, but the caller may change only the bytes in [from, to).
func (db *Database) mutableRange(ref Ref, from, to int) (b []byte, ok bool) {
	switch {
	case !db.mem.Private(ref.born()) || ref.IsInt():
		return nil, false
	case ref.has(flagObject):
		b, ok = db.objects.items[ref.object()].value.([]byte)
		db.changing(ref)
		db.mem.Overwriting(b[min(from, len(b)):min(to, len(b))])
		return b, ok
	}
	db.changing(ref)
	return ref.inline(), true
}

// Splice writes v into the string at ref, beginning at offset, if that can be done in place, and reports whether it did. A
// string in a record does not grow in place, and a long string grows only if it is in pages.
func (db *Database) Splice(ref Ref, offset int, v []byte) bool {
	b, ok := db.mutableRange(ref, offset, offset+len(v))
	if !ok {
		return db.splicePages(ref, offset, v)
	}
	end := offset + len(v)
	canGrow := ref.has(flagObject) && end < value.LongString
	// Give up if the string has to grow but cannot, or if v itself is a long string.
	if (end > len(b) && !canGrow) || len(v) >= value.LongString {
		return false
	}
	b = value.Splice(b, offset, v)
	if ref.has(flagObject) {
		db.objects.replace(ref.object(), b)
	}
	ref.SetRaw()
	return true
}

// splicePages is like Splice, but for a string that may be in pages.
func (db *Database) splicePages(ref Ref, offset int, v []byte) bool {
	p := db.objects.load(ref.record).text().Paged
	if p == nil || !db.mem.Private(ref.born()) {
		return false
	}
	p.Splice(&db.mem, offset, v)
	db.Resized(ref)
	return true
}

func writeString(out *snapshot.Writer, key []byte, v content, _ value.Cells) {
	out.Key(snapshot.TypeString, key)
	switch {
	case v.encoding == encodingInt:
		out.Int(decodeInt(v.bytes))
	case v.large != nil:
		s := v.text()
		out.StringPieces(s.Len(), s.Pieces(0, s.Len()))
	case v.encoding == encodingRaw && len(v.bytes) <= embstrMax:
		out.WideString(v.bytes)
	default:
		out.String(v.bytes)
	}
}

// readString reads a string. In our own snapshots, the snapshot.Form in which the string was written determines its encoding. A string
// from another server gets the encoding that SET would choose.
func readString(db *Database, rd *snapshot.Reader, e snapshot.Entry, o ReadOptions) error {
	v, form, err := rd.String()
	if len(v) > 1<<20 { // let the database keep v itself: copying a large value would briefly double its memory
		db.Offer(v)
		defer db.Offer(nil)
	}
	switch {
	case err != nil:
		return err
	case o.Foreign || form == snapshot.FormInt:
		db.PutString(e.Key, v, e.ExpireMS)
	case form == snapshot.FormShort && len(v) <= embstrMax:
		db.put(e.Key, encodingEmbstr, v, e.ExpireMS)
	default:
		db.PutRaw(e.Key, v, e.ExpireMS)
	}
	return nil
}

func digestString(_ *Database, v content, into *Digest) {
	if v.encoding == encodingInt {
		into.Mix(strconv.AppendInt(nil, decodeInt(v.bytes), 10))
	} else {
		into.Mix(v.text().Bytes())
	}
}
