package entry

import (
	"encoding/binary"
	"time"
)

// Times say when the leader received the items of an entry. The items of a proposal share one time. Times are kept in their encoded form:
// for each proposal, a varint with the number of its items, and a signed varint with its time in µs, relative to Head.Timestamp.
type Times []byte

// Append adds the time of the next count items, and returns the result. offset is that time minus Head.Timestamp.
func (t Times) Append(count int, offset time.Duration) Times {
	if count == 0 {
		return t
	}
	t = binary.AppendUvarint(t, uint64(count))
	return binary.AppendVarint(t, offset.Microseconds())
}

// next decodes the first time. count is 0 if t is empty or invalid.
func (t Times) next() (count uint64, offset int64, rest Times) {
	count, countSize := binary.Uvarint(t)
	if countSize <= 0 || count > maxItems {
		return 0, 0, nil
	}
	offset, offsetSize := binary.Varint(t[countSize:])
	if offsetSize <= 0 {
		return 0, 0, nil
	}
	return count, offset, t[countSize+offsetSize:]
}

// cover reports whether t is valid, and has times for exactly the given number of items, which must not be 0.
func (t Times) cover(items int) bool {
	var total uint64
	for len(t) > 0 {
		count, _, rest := t.next()
		if count == 0 {
			return false
		}
		total += count
		t = rest
	}
	return items > 0 && total == uint64(items)
}

// AppendTimes appends the time of each item to dst, in µs since the epoch. It appends nothing if the entry has no times. The head must be as
// Decode has returned it.
func (h *Head) AppendTimes(dst []int64) []int64 {
	base := time.UnixMilli(h.Timestamp).UnixMicro()
	for t := h.Times; len(t) > 0; {
		count, offset, rest := t.next()
		for range count {
			dst = append(dst, base+offset)
		}
		t = rest
	}
	return dst
}
