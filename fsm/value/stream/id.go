package stream

import (
	"bytes"
	"math"
	"strconv"

	"github.com/redraftdb/redraft/fsm/value/number"
	"github.com/redraftdb/redraft/snapshot"
)

// ID is the ID of an entry: a time in ms since the epoch and a sequence number.
type ID = snapshot.StreamID

// MaxID returns the greatest ID.
func MaxID() ID { return ID{MS: math.MaxUint64, Seq: math.MaxUint64} }

// NextID returns the ID after id. ok is false if id is the greatest one.
func NextID(id ID) (next ID, ok bool) {
	switch {
	case id.Seq < math.MaxUint64:
		return ID{MS: id.MS, Seq: id.Seq + 1}, true
	case id.MS < math.MaxUint64:
		return ID{MS: id.MS + 1}, true
	}
	return ID{}, false
}

// PrevID returns the ID before id. ok is false if id is 0-0.
func PrevID(id ID) (prev ID, ok bool) {
	switch {
	case id.Seq > 0:
		return ID{MS: id.MS, Seq: id.Seq - 1}, true
	case id.MS > 0:
		return ID{MS: id.MS - 1, Seq: math.MaxUint64}, true
	}
	return MaxID(), false
}

// AppendID appends the text of an ID to dst, such as "1526919030474-55".
func AppendID(dst []byte, id ID) []byte {
	dst = append(strconv.AppendUint(dst, id.MS, 10), '-')
	return strconv.AppendUint(dst, id.Seq, 10)
}

// maxIDText is the longest text in bytes that ParseID accepts.
const maxIDText = 127

// ParseID reads an ID. If the text has no sequence number, the ID gets defaultSeq. If autoSeq is not nil, the sequence number may be an
// asterisk; *autoSeq is then set to true, and the sequence number is 0. As in Redis, the text ends at a zero byte.
func ParseID(b []byte, defaultSeq uint64, autoSeq *bool) (id ID, ok bool) {
	if len(b) > maxIDText {
		return ID{}, false
	}
	b, _, _ = bytes.Cut(b, []byte{0})
	ms, seq, hasSeq := bytes.Cut(b, []byte{'-'})
	id.MS, ok = parseUint(ms)
	if !ok {
		return ID{}, false
	}
	switch {
	case !hasSeq:
		id.Seq = defaultSeq
	case autoSeq != nil && string(seq) == "*":
		*autoSeq = true
	default:
		id.Seq, ok = parseUint(seq)
	}
	return id, ok
}

// parseUint reads an unsigned 64-bit number as Redis does. It accepts a canonical integer that fits an int64, and
// otherwise what C's strtoull accepts if it consumes the whole text: leading spaces, a sign, leading zeros.
func parseUint(b []byte) (uint64, bool) {
	if n, ok := number.ParseInt(b); ok {
		return uint64(n), n >= 0
	}
	b = bytes.TrimLeft(b, " \t\n\v\f\r")
	negative := false
	if len(b) > 0 && (b[0] == '+' || b[0] == '-') {
		negative = b[0] == '-'
		b = b[1:]
	}
	n, err := strconv.ParseUint(string(b), 10, 64)
	if negative {
		n = -n
	}
	return n, err == nil
}
