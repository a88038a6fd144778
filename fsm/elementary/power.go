package elementary

import (
	"math"
	"math/bits"
)

// The natural logarithm of 2, and the reciprocal of the natural logarithm of 10.
const (
	ln2Hi, ln2Lo           = 0.6931471805599453, 2.3190468138462996e-17
	log10OfEHi, log10OfELo = 0.4342944819032518, 1.098319650216765e-17
)

// Limits of the argument of Exp, beyond which the result is infinite or 0.
const (
	maxExpArg = 710
	minExpArg = -746
)

// Exp returns e^x.
func Exp(x float64) float64 {
	switch {
	case math.IsNaN(x):
		return x
	case x > maxExpArg:
		return math.Inf(1)
	case x < minExpArg:
		return 0
	}
	return scaled(exponential(pair{hi: x}))
}

// Log returns the natural logarithm of x.
func Log(x float64) float64 {
	if !(x > 0) || math.IsInf(x, 1) {
		return math.Log(x) // special cases, whose results are constants and so the same on every CPU
	}
	return logarithm(x).hi
}

// Log10 returns the decimal logarithm of x.
func Log10(x float64) float64 {
	if !(x > 0) || math.IsInf(x, 1) {
		return math.Log(x)
	}
	return logarithm(x).times(pair{log10OfEHi, log10OfELo}).hi
}

// Pow returns x^y.
func Pow(x, y float64) float64 {
	if x == 0 || x == 1 || y == 0 || math.IsInf(x, 0) || math.IsInf(y, 0) || math.IsNaN(x) || math.IsNaN(y) {
		return math.Pow(x, y) // special cases, whose results are constants and so the same on every CPU
	}
	sign := 1.0
	if x < 0 {
		if y != math.Trunc(y) {
			return math.NaN()
		}
		if math.Mod(y, 2) != 0 {
			sign = -1
		}
	}
	switch y {
	case 2:
		return x * x
	case 0.5:
		return math.Sqrt(x)
	}
	x = math.Abs(x)
	exponent := logarithm(x)
	switch approx := y * exponent.hi; {
	case approx > maxExpArg:
		return sign * math.Inf(1)
	case approx < minExpArg:
		return sign * 0
	}
	m, n := exponential(exponent.times(pair{hi: y}))
	// If m.hi is odd and m.lo is very close to half a unit in its last place, the exact result may be a tie.
	if math.Float64bits(m.hi)&1 != 0 && m.hi+float64(m.lo*(1+0x1p-26)) != m.hi && isHalfway(x, y) {
		m = pair{hi: m.hi + 2*m.lo} // round to even
	}
	return sign * scaled(m, n)
}

// isHalfway reports whether x^y is exactly halfway between two adjacent float64 values, as 3^34 is. That is the case if its largest odd
// factor has 54 bits. x must be positive and not 1.
func isHalfway(x, y float64) bool {
	for y != math.Trunc(y) { // x^1.5 is (√x)^3
		r := math.Sqrt(x)
		if product(r, r) != (pair{hi: x}) {
			return false
		}
		x, y = r, 2*y
	}
	const digits = 53
	fraction, _ := math.Frexp(x)
	odd := uint64(float64(fraction * (1 << digits)))
	odd >>= bits.TrailingZeros64(odd)
	power := odd
	for n := 1.0; n < y && n <= digits; n++ {
		var overflow uint64
		overflow, power = bits.Mul64(power, odd)
		if overflow != 0 {
			return false
		}
	}
	return y > 0 && bits.Len64(power) == digits+1
}

// Sinh returns the hyperbolic sine of x.
func Sinh(x float64) float64 {
	a := math.Abs(x)
	switch {
	case a < tiny || math.IsNaN(x):
		return x
	case a < small:
		return smallSinh(x).hi
	case a > far:
		return math.Copysign(halfExp(a), x)
	}
	up, down := expBothSigns(a)
	return math.Copysign(up.minus(down).hi/2, x)
}

// Cosh returns the hyperbolic cosine of x.
func Cosh(x float64) float64 {
	a := math.Abs(x)
	if a > far || math.IsNaN(x) {
		return halfExp(a)
	}
	up, down := expBothSigns(a)
	return up.plus(down).hi / 2
}

// Tanh returns the hyperbolic tangent of x.
func Tanh(x float64) float64 {
	a := math.Abs(x)
	switch {
	case a < tiny || math.IsNaN(x):
		return x
	case a < small:
		return smallSinh(x).over(cosineSeries(product(x, x).negative())).hi
	case a > far:
		return math.Copysign(1, x)
	}
	up, down := expBothSigns(a)
	return math.Copysign(up.minus(down).over(up.plus(down)).hi, x)
}

// The hyperbolic functions use power series if |x| < small. If x > far, e^-x is negligible compared to e^x.
const (
	small = 0.75
	far   = 40
)

func smallSinh(x float64) pair { return pair{hi: x}.times(sineSeries(product(x, x).negative())) }

// expBothSigns returns e^x and e^-x. x must be at most far.
func expBothSigns(x float64) (up, down pair) {
	m, n := exponential(pair{hi: x})
	up = m.shifted(n)
	return up, pair{hi: 1}.over(up)
}

// halfExp returns e^x / 2.
func halfExp(x float64) float64 {
	if !(x <= maxExpArg+1) {
		return x * math.Inf(1)
	}
	m, n := exponential(pair{hi: x})
	return scaled(m, n-1)
}

// exponential returns e^x as m · 2^n with m between 0.7 and 1.5. |x| must be at most 1000.
func exponential(x pair) (m pair, n int) {
	k := math.Round(x.hi / ln2Hi)
	x = x.plus(product(-k, ln2Hi)).plus(product(-k, ln2Lo))
	// Compute the series for an eighth of the remainder, and raise the result to the eighth power.
	const squares = 3
	m = series(pair{x.hi / (1 << squares), x.lo / (1 << squares)}, []pair{
		{1, 0}, {1, 0}, {0.5, 0}, {0.16666666666666666, 9.25185853854297e-18},
		{0.041666666666666664, 2.3129646346357427e-18}, {0.008333333333333333, 1.1564823173178714e-19}, {0.001388888888888889, -5.300543954373577e-20},
	}, []float64{
		1.6059043836821613e-10, 2.08767569878681e-09, 2.505210838544172e-08, 2.755731922398589e-07, 2.7557319223985893e-06,
		2.48015873015873e-05, 0.0001984126984126984,
	})
	for range squares {
		m = m.times(m)
	}
	return m, int(k)
}

// logarithm returns the natural logarithm of x, which must be positive and finite.
func logarithm(x float64) pair {
	m, n := math.Frexp(x)
	if m < math.Sqrt2/2 {
		m = float64(2 * m)
		n--
	}
	// With t = (m-1)/(m+1), the logarithm of m is 2·atanh(t).
	t := pair{hi: m - 1}.over(sum(m, 1))
	t = t.times(oddSeries(t.times(t)))
	return product(float64(n), ln2Hi).plus(product(float64(n), ln2Lo)).plus(pair{2 * t.hi, 2 * t.lo})
}

// scaled returns m · 2^n, rounded once. m must be between a half and two.
func scaled(m pair, n int) float64 {
	if n < -1021 {
		// The result may be subnormal, so that its last bit is worth 2^-1074 whatever the precision of m. Adding m to a number
		// whose last bit has that value rounds m at the right place.
		base := math.Ldexp(1.5, 52-1074-n)
		s := sum(base, m.hi)
		m.hi = s.hi + (s.lo + m.lo) - base
	}
	return math.Ldexp(m.hi, n)
}
