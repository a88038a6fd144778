package listpack

import (
	"encoding/binary"
	"math"

	"github.com/redraftdb/redraft/fsm/value/number"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// Open returns the listpack without its end mark, so that elements can be appended with AppendText and AppendInt.
// Close completes the result:
//
//	b := lp.Open()
//	b = listpack.AppendInt(b, 7)
//	lp = listpack.Close(b, 1)
//
// The appended elements overwrite the end mark, so the caller must be the listpack's only owner.
func (lp Listpack) Open() []byte { return lp[:lp.End()] }

// Close completes a listpack that was opened with Open: it adds the end mark and corrects the header. added is the number of elements that
// were appended.
func Close(b []byte, added int) Listpack { return seal(append(b, endMark), added) }

// seal corrects the header of a listpack whose number of elements has changed by delta. b must still have the old header. If the old count
// did not fit into the header and elements were removed, seal counts the elements again.
func seal(b []byte, delta int) Listpack {
	lp := Listpack(b)
	binary.LittleEndian.PutUint32(b, uint32(len(b)))
	count := lp.headerCount()
	switch {
	case count != uncounted:
		count = min(count+delta, uncounted)
	case delta < 0:
		count = min(lp.Count(), uncounted)
	}
	binary.LittleEndian.PutUint16(b[4:], uint16(count))
	return lp
}

// AppendText appends an element with the text v to dst.
func AppendText(dst, v []byte) []byte {
	if n, ok := number.ParseInt(v); ok {
		return AppendInt(dst, n)
	}
	n := len(v)
	switch {
	case n < 1<<6:
		dst = append(dst, encText6|byte(n))
		return append(append(dst, v...), byte(n+1))
	case n < 1<<12:
		dst = append(dst, encText12|byte(n>>8), byte(n))
		return appendBackLength(append(dst, v...), n+2)
	}
	dst = binary.LittleEndian.AppendUint32(append(dst, encText32), uint32(n))
	return appendBackLength(bigcopy.Append(dst, v), n+5)
}

// AppendInt appends an element that is the integer n to dst.
func AppendInt(dst []byte, n int64) []byte {
	switch {
	case n >= 0 && n < 1<<7:
		return append(dst, byte(n), 1)
	case n >= -1<<12 && n < 1<<12:
		return append(dst, encInt13|byte(n>>8)&0x1F, byte(n), 2)
	case n >= math.MinInt16 && n <= math.MaxInt16:
		return append(dst, encInt16, byte(n), byte(n>>8), 3)
	case n >= -1<<23 && n < 1<<23:
		return append(dst, encInt24, byte(n), byte(n>>8), byte(n>>16), 4)
	case n >= math.MinInt32 && n <= math.MaxInt32:
		dst = binary.LittleEndian.AppendUint32(append(dst, encInt32), uint32(n))
		return append(dst, 5)
	}
	dst = binary.LittleEndian.AppendUint64(append(dst, encInt64), uint64(n))
	return append(dst, 9)
}

// appendBackLength appends the size of an element so that it can be read backwards: seven bits per byte, the high bits
// first, and the top bit set in all bytes but the first.
func appendBackLength(dst []byte, size int) []byte {
	last := backSize(size) - 1
	dst = append(dst, byte(size>>(7*last))&0x7F)
	for i := last - 1; i >= 0; i-- {
		dst = append(dst, byte(size>>(7*i))|0x80)
	}
	return dst
}
