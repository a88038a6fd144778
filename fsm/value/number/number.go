// Package number converts between numbers and text exactly as Redis does.
//
// Redis has three kinds of numbers, and each has its own rules for what is accepted:
//
//   - 64-bit integers (INCR, lengths, indexes): ParseInt.
//   - Doubles (scores of sorted sets): ParseFloat, or Strtod for the bounds of a range.
//   - 80-bit long doubles (INCRBYFLOAT): LongDouble, computed in software, so that every CPU
//     gives the same digits.
package number

import (
	"bytes"
	"math"
	"strconv"
)

// ParseInt reads the canonical decimal form of a 64-bit integer: an optional minus sign and digits
// without a leading zero. ok is false for any other text ("+1", "01", "-0", " 1", ""), so that an
// integer and the text it was read from can always replace each other.
func ParseInt(b []byte) (n int64, ok bool) {
	if len(b) == 0 || len(b) > 20 {
		return 0, false
	}
	digits, negative := b, b[0] == '-'
	if negative {
		digits = b[1:]
	}
	if len(digits) == 0 || digits[0]-'1' > 8 { // the first byte is not 1 to 9, so only "0" is valid
		return 0, len(b) == 1 && b[0] == '0'
	}
	var u uint64
	for _, c := range digits {
		d := uint64(c - '0')
		if d > 9 || u > (math.MaxUint64-9)/10 {
			return 0, false
		}
		u = u*10 + d
	}
	switch {
	case !negative && u <= math.MaxInt64:
		return int64(u), true
	case negative && u <= 1<<63:
		return -int64(u), true
	}
	return 0, false
}

// ParseFloat reads a double as Redis reads a score. It accepts what C's strtod accepts if it consumes the whole text:
// decimal and hexadecimal numbers with or without exponent, and "inf" or "infinity" in upper or lower case. It rejects
// leading spaces, NaN, numbers that are too large for a double, and numbers that are so small that they would become
// zero.
func ParseFloat(b []byte) (f float64, ok bool) {
	n, ok := scan(b)
	if !ok {
		return 0, false
	}
	f, err := n.double(b)
	return f, err == nil && (f != 0 || n.zero())
}

// Strtod reads a double as Redis reads the bound of a range of scores. It differs from ParseFloat where C's
// strtod does: the text ends at a zero byte, the empty text is 0, leading spaces are skipped, and a number
// that is too large is infinite.
func Strtod(b []byte) (f float64, ok bool) {
	b, _, _ = bytes.Cut(b, []byte{0})
	if len(b) == 0 {
		return 0, true
	}
	b = bytes.TrimLeft(b, " \t\n\v\f\r")
	n, ok := scan(b)
	if !ok {
		return 0, false
	}
	f, _ = n.double(b)
	return f, true
}

// AppendFloat appends f in the format "%.17g" of C's printf, in which Redis 7.0 shows a score: up to 17
// digits that read back as the same number ("0.10000000000000001"), "inf" or "-inf".
func AppendFloat(dst []byte, f float64) []byte {
	switch {
	case math.IsInf(f, 1):
		return append(dst, "inf"...)
	case math.IsInf(f, -1):
		return append(dst, "-inf"...)
	}
	return strconv.AppendFloat(dst, f, 'g', 17, 64)
}
