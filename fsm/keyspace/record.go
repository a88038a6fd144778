package keyspace

import (
	"encoding/binary"

	"github.com/redraftdb/redraft/fsm/arena"
)

// A record is a key with its value, or with the number of the object that is its value. It fills one cell of
// the arena:
//
//	0  u32  epoch of birth, which determines whether a view can see the record (value.Memory)
//	4  u8   encoding: data type and encoding of the value
//	5  u8   flags
//	6  u16  length of the key, or keyInObject if the key is in the object
//	8  u32  length of the value after the key
//	12 u32  access word
//	16 i64  deadline in ms since the epoch, if flagDeadline is set
//	…       the key, then the value
//
// With flagObject the value is a u32, the object's number. All integers are little-endian.
//
// A record lives in the arena. It is valid until its database changes, and never after the lock that guards the
// database is released.
type record []byte

const (
	recordHeader = 16
	keyInObject  = 1<<16 - 1
	maxInlineKey = 4 << 10 // longer keys are in the object

	flagDeadline = 1 << 0
	flagObject   = 1 << 1
)

func (r record) born() uint32           { return binary.LittleEndian.Uint32(r) }
func (r record) Encoding() Encoding     { return Encoding(r[4]) }
func (r record) has(flag byte) bool     { return r[5]&flag != 0 }
func (r record) keyLen() int            { return int(binary.LittleEndian.Uint16(r[6:])) }
func (r record) valueLen() int          { return int(binary.LittleEndian.Uint32(r[8:])) }
func (r record) setEncoding(e Encoding) { r[4] = byte(e) }
func (r record) setValueLen(n int)      { binary.LittleEndian.PutUint32(r[8:], uint32(n)) }

// Type returns the data type of the value.
func (r record) Type() Type { return r.Encoding().typ() }

// Deadline returns when the key expires, in ms since the epoch, or 0 if it does not or if there is no key.
func (r record) Deadline() int64 {
	if len(r) < recordHeader || !r.has(flagDeadline) {
		return 0
	}
	return int64(binary.LittleEndian.Uint64(r[recordHeader:]))
}

// setDeadline changes the deadline of a record that has one.
func (r record) setDeadline(at int64) {
	binary.LittleEndian.PutUint64(r[recordHeader:], uint64(at))
}

// keyAt returns the offset of the key, if the record contains it.
func (r record) keyAt() int {
	if r.has(flagDeadline) {
		return recordHeader + 8
	}
	return recordHeader
}

// valueAt returns the offset of the value.
func (r record) valueAt() int {
	if n := r.keyLen(); n != keyInObject {
		return r.keyAt() + n
	}
	return r.keyAt()
}

// inline returns the value's bytes in the record.
func (r record) inline() []byte {
	at := r.valueAt()
	return r[at : at+r.valueLen()]
}

// object returns the number of the object that is the value. The record must have flagObject.
func (r record) object() uint32 { return binary.LittleEndian.Uint32(r[r.valueAt():]) }

// recordSize returns the size of a record with a key of keyLen bytes and a value of valueLen bytes. If keyLen is keyInObject, the key takes
// no room in the record.
func recordSize(keyLen, valueLen int, deadline bool) int {
	n := recordHeader + valueLen
	if deadline {
		n += 8
	}
	if keyLen != keyInObject {
		n += keyLen
	}
	return n
}

// fits reports whether one cell has room for a key with a value of valueLen bytes.
func fits(key []byte, valueLen int) bool {
	return len(key) <= maxInlineKey && recordSize(len(key), valueLen, true) <= arena.MaxCell
}

// writeHeader writes the header and the key of a new record and returns the room for its value.
func (r record) writeHeader(born uint32, e Encoding, flags byte, key []byte, valueLen int, deadline int64) []byte {
	binary.LittleEndian.PutUint32(r, born)
	r.setEncoding(e)
	keyLen := len(key)
	if keyLen > maxInlineKey {
		keyLen = keyInObject
	}
	binary.LittleEndian.PutUint16(r[6:], uint16(keyLen))
	r.setValueLen(valueLen)
	binary.LittleEndian.PutUint32(r[accessAt:], 0)
	r[5] = flags
	if deadline != 0 {
		r[5] |= flagDeadline
		r.setDeadline(deadline)
	}
	if keyLen != keyInObject {
		copy(r[r.keyAt():], key)
	}
	at := r.valueAt()
	return r[at : at+valueLen]
}

// copyTo copies r to dst, which must be as long, and aligned like a cell.
func (r record) copyTo(dst record) {
	copy(dst, r[:accessAt])
	dst.SetAccess(r.Access()) // copied separately, because a reader of a view may be changing this word
	copy(dst[recordHeader:], r[recordHeader:])
}
