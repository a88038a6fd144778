package number

import (
	"math"
	"strconv"
)

// AppendShortest appends f in the format in which Redis 7.2 and later show a score. An integer within ±2^62 is written in full, and NaN is
// "nan". Other numbers, and -0, are formatted by AppendCompact.
func AppendShortest(dst []byte, f float64) []byte {
	switch {
	case math.IsNaN(f):
		return append(dst, "nan"...)
	case f != 0 && math.Abs(f) <= 1<<62 && f == math.Trunc(f):
		return strconv.AppendInt(dst, int64(f), 10)
	}
	return AppendCompact(dst, f)
}

// AppendCompact appends a short text that reads back as f: "0.1", "-0", "1e+9", "1.5e-7", "inf". It has at most 25 bytes.
// Redis uses it for all scores in DEBUG DIGEST.
func AppendCompact(dst []byte, f float64) []byte {
	if math.Signbit(f) {
		dst = append(dst, '-')
	}
	f = math.Abs(f)
	switch {
	case f == 0:
		return append(dst, '0')
	case math.IsNaN(f):
		return append(dst, "nan"...)
	case math.IsInf(f, 0):
		return append(dst, "inf"...)
	}
	var room [20]byte
	n, power := grisu(f)
	return appendScaled(dst, strconv.AppendUint(room[:0], n, 10), power)
}

// appendScaled appends digits × 10^power. Three kinds of numbers have no exponent: integers that end in at most seven zeros, numbers with at
// most six decimal places, and those from 0.001 to 10000.
func appendScaled(dst, digits []byte, power int) []byte {
	const zeros = "0000000"
	point := len(digits) + power // how many digits precede the point
	moderate := -2 <= point && point <= 4
	switch {
	case power > len(zeros), power < -6 && !moderate:
		return appendScientific(dst, digits, point-1)
	case power >= 0:
		return append(append(dst, digits...), zeros[:power]...)
	case point > 0:
		dst = append(append(dst, digits[:point]...), '.')
		return append(dst, digits[point:]...)
	}
	dst = append(append(dst, "0."...), zeros[:-point]...)
	return append(dst, digits...)
}

// appendScientific appends digits with a point after the first, and an exponent without leading zeros.
func appendScientific(dst, digits []byte, exponent int) []byte {
	dst = append(dst, digits[0])
	if len(digits) > 1 {
		dst = append(append(dst, '.'), digits[1:]...)
	}
	dst = append(dst, 'e')
	if exponent >= 0 {
		dst = append(dst, '+')
	}
	return strconv.AppendInt(dst, int64(exponent), 10)
}
