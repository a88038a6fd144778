package aggregate

import "math"

// The variance is the difference between two large terms, which loses all digits if the values are far from zero and close together. So an
// Accumulator sums the distances from an origin, which is one of the values and stays near their mean. Unlike a running mean, that is exact
// for integers, in whatever order they come.
//
// The distances are multiplied by a scale, which is 1 unless their squares would overflow or underflow.
const (
	scaleStep                  = 0x1p600
	minScale, maxScale         = 1 / scaleStep, scaleStep
	tinyDistance, hugeDistance = 0x1p-400, 0x1p400
)

func (k Kind) isDeviation() bool { return k == StdP || k == StdS || k == VarP || k == VarS }

func (acc *Accumulator) addToVariance(v float64) {
	if acc.count == 0 {
		acc.origin = v
	}
	d := v // a legacy accumulator has its origin at zero
	if !acc.legacy {
		d = acc.fit(v)
	}
	acc.a += d
	acc.b += float64(d * d)
	acc.count++

	n := float64(acc.count)
	isOffCenter := float64(2*acc.a*acc.a) > float64(n*acc.b)
	if !acc.legacy && isOffCenter && math.Abs(float64(n*d)-acc.a) < math.Abs(acc.a)/2 {
		shift := float64(n * d)
		acc.b += float64(d * (shift - float64(2*acc.a)))
		acc.a -= shift
		acc.origin = v
	}
}

// fit returns the scaled distance of a value from the origin. It first changes the scale if that is necessary.
func (acc *Accumulator) fit(v float64) float64 {
	d := acc.distance(v)
	if acc.b == 0 && d != 0 && math.Abs(d) < tinyDistance && acc.scale < maxScale {
		acc.scale *= scaleStep
		d = acc.distance(v)
	}
	for math.Abs(d) > hugeDistance && acc.scale > minScale {
		acc.scale /= scaleStep
		acc.a = float64(acc.a / scaleStep)
		acc.b = float64(acc.b / scaleStep / scaleStep)
		d = acc.distance(v)
	}
	return d
}

func (acc *Accumulator) distance(v float64) float64 {
	return float64(v*acc.scale) - float64(acc.origin*acc.scale)
}

// deviation returns the result of StdP, StdS, VarP or VarS.
func (acc *Accumulator) deviation() float64 {
	v := acc.scaledVariance(acc.kind == StdS || acc.kind == VarS)
	if acc.kind == StdP || acc.kind == StdS {
		return math.Sqrt(v) / acc.scale
	}
	return v / acc.scale / acc.scale
}

func (acc *Accumulator) scaledVariance(ofSample bool) float64 {
	if acc.legacy {
		return acc.legacyVariance(ofSample)
	}
	n := float64(acc.count)
	degrees := n
	if ofSample {
		degrees = max(1, n-1)
	}
	return max(0, float64(n*acc.b)-float64(acc.a*acc.a)) / (n * degrees)
}

func (acc *Accumulator) legacyVariance(ofSample bool) float64 {
	n := float64(acc.count)
	mean := acc.a / n
	v := (acc.b - 2*acc.a*acc.a/n + float64(mean*mean*n)) / n
	v = max(0, v) // rounding can make it negative
	switch {
	case !ofSample:
		return v
	case acc.count == 1:
		return 0
	}
	return v * n / (n - 1)
}
