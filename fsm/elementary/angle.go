package elementary

import "math"

// Asin returns the arc sine of x.
func Asin(x float64) float64 {
	a := math.Abs(x)
	switch {
	case a < tiny:
		return x
	case !(a <= 1):
		return math.NaN()
	}
	return math.Copysign(angle(pair{hi: a}, otherLeg(a)).hi, x)
}

// Acos returns the arc cosine of x.
func Acos(x float64) float64 {
	a := math.Abs(x)
	if !(a <= 1) {
		return math.NaN()
	}
	y := angle(otherLeg(a), pair{hi: a})
	if x < 0 {
		y = pair{2 * halfPi1, 2 * halfPi2}.minus(y)
	}
	return y.hi
}

// otherLeg returns the other leg of a right triangle with hypotenuse 1 and a leg x.
func otherLeg(x float64) pair {
	if x == 1 {
		return pair{}
	}
	return sum(1, x).times(sum(1, -x)).root()
}

// Atan returns the arc tangent of x.
func Atan(x float64) float64 { return Atan2(x, 1) }

// Atan2 returns the angle at which the point (x, y) lies, from -π to π.
func Atan2(y, x float64) float64 {
	if x == 0 || y == 0 || math.IsInf(x, 0) || math.IsInf(y, 0) || math.IsNaN(x) || math.IsNaN(y) {
		return math.Atan2(y, x) // special cases, whose results are constants and so the same on every CPU
	}
	const far = 0x1p40
	a, b := math.Abs(y), math.Abs(x)
	var z pair
	switch ratio := a / b; {
	case ratio < 1/far:
		z = pair{hi: ratio}
	case ratio > far:
		z = pair{halfPi1, halfPi2}.minus(pair{hi: b / a})
	default:
		_, e := math.Frexp(b)
		z = angle(pair{hi: math.Ldexp(a, -e)}, pair{hi: math.Ldexp(b, -e)})
	}
	if x < 0 {
		z = pair{2 * halfPi1, 2 * halfPi2}.minus(z)
	}
	return math.Copysign(z.hi, y)
}

// angle returns the angle, 0 to π/2, at which the point (x, y) lies. Neither coordinate may be negative, and one must be about 1.
func angle(y, x pair) pair {
	if y.hi > x.hi {
		return pair{halfPi1, halfPi2}.minus(angle(x, y))
	}
	// Rotate the point back by its angle, rounded to a multiple of 1/32 radian. The remaining angle is so small that only a few terms of
	// the series matter.
	ratio := y.hi / x.hi
	approx := float64(math.Round(32*ratio*(0.785+float64(0.273*(1-ratio)))) / 32)
	if approx != 0 {
		sine := sinePlusQuarters(pair{hi: approx}, 0)
		cosine := sinePlusQuarters(pair{hi: approx}, 1)
		y, x = y.times(cosine).minus(x.times(sine)), x.times(cosine).plus(y.times(sine))
	}
	t := y.over(x)
	return pair{hi: approx}.plus(t.times(oddSeries(t.times(t).negative())))
}
