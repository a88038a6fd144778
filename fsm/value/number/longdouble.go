package number

import (
	"math"
	"math/big"
	"slices"
)

// LongDouble is a number in the 80-bit extended format of x86, in which Redis computes INCRBYFLOAT and HINCRBYFLOAT: 64
// bits of precision, rounded to nearest, ties to even. It is computed in software, so that all nodes get the same
// digits whatever their CPU. It is never NaN.
//
// The x86 format loses precision gradually below 2^-16382 (subnormal numbers). LongDouble does not imitate that, because Append writes only
// 17 decimals and could not show the difference.
type LongDouble struct {
	f big.Float
}

const (
	longPrecision = 64
	longMax       = 16384  // every finite number is less than 2^longMax
	longMin       = -16446 // every number up to 2^longMin rounds to zero

	// maxLongText is the size of Redis' buffer for the text of a long double. Longer text is rejected.
	maxLongText = 5 * 1024
)

// NewLongDouble returns n as a LongDouble.
func NewLongDouble(n int64) *LongDouble {
	x := newZero()
	x.f.SetInt64(n)
	return x
}

// ParseLongDouble reads a number as C's strtold does. It accepts and rejects the same texts as ParseFloat, with the
// larger range of a long double, and rejects a text of 5 KiB or more.
func ParseLongDouble(b []byte) (x *LongDouble, ok bool) {
	if len(b) >= maxLongText {
		return nil, false
	}
	n, ok := scan(b)
	if !ok {
		return nil, false
	}
	x = newZero()
	switch {
	case n.infinite:
		x.f.SetInf(n.negative)
		return x, true
	case n.zero():
		return x, true
	case !n.nearLongRange():
		return nil, false
	}
	n.round(&x.f)
	if n.negative {
		x.f.Neg(&x.f)
	}
	return x, !x.overflows() && !x.underflows()
}

// Add returns x + y. ok is false if x, y or the sum is infinite.
func (x *LongDouble) Add(y *LongDouble) (sum *LongDouble, ok bool) {
	if x.IsInf() || y.IsInf() {
		return nil, false
	}
	sum = newZero()
	sum.f.Add(&x.f, &y.f)
	return sum, !sum.overflows()
}

// MaxLongDouble returns the greatest finite LongDouble.
func MaxLongDouble() *LongDouble {
	x := newZero()
	x.f.SetMantExp(x.f.SetUint64(math.MaxUint64), longMax-longPrecision)
	return x
}

// Neg returns -x.
func (x *LongDouble) Neg() *LongDouble {
	negated := newZero()
	negated.f.Neg(&x.f)
	return negated
}

// Cmp returns -1, 0 or 1 if x is less than y, equal to it, or greater.
func (x *LongDouble) Cmp(y *LongDouble) int { return x.f.Cmp(&y.f) }

// IsInf reports whether x is infinite.
func (x *LongDouble) IsInf() bool { return x.f.IsInf() }

// Append appends x in the form in which INCRBYFLOAT stores and returns it: rounded to 17 decimals, without
// trailing zeros and without an exponent; or "inf" or "-inf".
func (x *LongDouble) Append(dst []byte) []byte {
	switch {
	case x.IsInf() && x.f.Signbit():
		return append(dst, "-inf"...)
	case x.IsInf():
		return append(dst, "inf"...)
	case x.f.MantExp(nil) < -60: // rounds to zero at 17 decimals, and would be slow to format
		return append(dst, '0')
	}
	begin := len(dst)
	dst = x.f.Append(dst, 'f', 17)
	for dst[len(dst)-1] == '0' {
		dst = dst[:len(dst)-1]
	}
	if dst[len(dst)-1] == '.' {
		dst = dst[:len(dst)-1]
	}
	if string(dst[begin:]) == "-0" {
		dst = append(dst[:begin], '0')
	}
	return dst
}

func newZero() *LongDouble {
	x := new(LongDouble)
	x.f.SetPrec(longPrecision).SetMode(big.ToNearestEven)
	return x
}

func (x *LongDouble) overflows() bool { return x.f.MantExp(nil) > longMax }

func (x *LongDouble) underflows() bool {
	limit := new(big.Float).SetMantExp(big.NewFloat(1), longMin)
	return x.f.MantExp(nil) <= longMin+1 && new(big.Float).Abs(&x.f).Cmp(limit) <= 0
}

// nearLongRange reports whether a numeral other than zero is near enough to the range of a long double to be
// worth computing. It keeps a huge exponent from taking much time.
func (n *numeral) nearLongRange() bool {
	digits := len(n.whole) + len(n.fraction)
	size, limit := n.exponent, 3*maxLongText
	if n.hex {
		limit = 6 * maxLongText
		digits *= 4
	}
	return size+digits > -limit && size-digits < limit
}

// round sets z to the absolute value of the numeral, rounded once to z's precision.
func (n *numeral) round(z *big.Float) {
	base, exponent := 10, n.exponent-len(n.fraction)
	if n.hex {
		base = 16
		exponent = n.exponent - 4*len(n.fraction)
	}
	m, _ := new(big.Int).SetString(string(slices.Concat(n.whole, n.fraction)), base)
	exact := new(big.Float).SetInt(m) // its precision is large enough for all digits
	if n.hex {
		z.SetMantExp(z.Set(exact), exponent)
		return
	}
	power := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(max(exponent, -exponent))), nil)
	scale := new(big.Float).SetInt(power)
	if exponent < 0 {
		z.Quo(exact, scale)
	} else {
		z.Mul(exact, scale)
	}
}
