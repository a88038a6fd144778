package clib

import (
	"math"
	"strconv"
)

// ToInt64 converts a double to int64 by truncation. Numbers out of range and NaN give the smallest integer.
func ToInt64(f float64) int64 {
	if f >= -1<<63 && f < 1<<63 {
		return int64(f)
	}
	return math.MinInt64
}

// ToUint64 converts a double to uint64. A negative number gives the same bits as ToInt64.
func ToUint64(f float64) uint64 {
	if f >= 1<<63 {
		return uint64(ToInt64(f-1<<63)) ^ 1<<63
	}
	return uint64(ToInt64(f))
}

// ToInt32 converts a double to int32. Numbers out of range and NaN give the smallest integer.
func ToInt32(f float64) int32 {
	if f > -1<<31-1 && f < 1<<31 {
		return int32(f)
	}
	return math.MinInt32
}

// FormatG formats f as "%.<digits>g" does. NaN is always "-nan", which is what x86-64 CPUs produce for 0/0; the sign of any other NaN is
// arbitrary.
func FormatG(f float64, digits int) string {
	smallInteger := math.Abs(f) < 1e14 && f == float64(int64(f))
	negativeZero := f == 0 && math.Signbit(f)
	switch {
	case digits >= 14 && smallInteger && !negativeZero: // the same result, but faster
		return strconv.FormatInt(int64(f), 10)
	case math.IsNaN(f):
		return "-nan"
	case math.IsInf(f, 1):
		return "inf"
	case math.IsInf(f, -1):
		return "-inf"
	}
	return strconv.FormatFloat(f, 'g', digits, 64)
}
