package once

import (
	"encoding/binary"

	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/fsm/wire"
)

// A record is a Token with its time and reply, in the format that the package comment describes. The methods assume that it is valid.
type record []byte

const headSize = tokenSize + 8

func appendRecord(dst []byte, t *Token, createdAt int64, encoded []byte) []byte {
	return wire.AppendBytes(binary.LittleEndian.AppendUint64(append(dst, t[:]...), uint64(createdAt)), encoded)
}

// cut splits the first record off a sequence of valid records.
func cut(records []byte) (r record, rest []byte) {
	size, n := binary.Uvarint(records[headSize:])
	end := headSize + n + int(size)
	return records[:end], records[end:]
}

// beginsWithRecord reports whether b begins with a valid record.
func beginsWithRecord(b []byte) bool {
	if len(b) < headSize {
		return false
	}
	_, ok := ParseToken(b[:tokenSize])
	r := wire.NewReader(b[headSize:])
	encoded := r.Bytes()
	if !ok || r.Failed() || record(b).createdAt() < 0 {
		return false
	}
	return len(encoded) == 0 || Replay(encoded, reply.Discard)
}

func (r record) token() *Token { return (*Token)(r) }

func (r record) createdAt() int64 { return int64(binary.LittleEndian.Uint64(r[tokenSize:])) }

func (r record) reply() []byte {
	_, n := binary.Uvarint(r[headSize:])
	return r[headSize+n:]
}

func (t *Token) in(set *slots.Set) bool { return t.Slot() != NoSlot && set.Has(t.Slot()) }
