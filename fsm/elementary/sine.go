package elementary

import (
	"math"
	"math/bits"
)

// π/2 as the sum of three numbers.
const (
	halfPi1 = 1.5707963267948966
	halfPi2 = 6.123233995736766e-17
	halfPi3 = -1.4973849048591698e-33
)

// tiny is the limit below which x³ is negligible compared to x. If |x| < tiny, a function with the series x + c·x³ + … returns x.
const tiny = 0x1p-27

// Sin returns the sine of x.
func Sin(x float64) float64 {
	if math.Abs(x) < tiny {
		return x
	}
	rest, quarters := reduce(x)
	return sinePlusQuarters(rest, quarters).hi
}

// Cos returns the cosine of x.
func Cos(x float64) float64 {
	rest, quarters := reduce(x)
	return sinePlusQuarters(rest, quarters+1).hi
}

// Tan returns the tangent of x.
func Tan(x float64) float64 {
	if math.Abs(x) < tiny {
		return x
	}
	rest, quarters := reduce(x)
	return sinePlusQuarters(rest, quarters).over(sinePlusQuarters(rest, quarters+1)).hi
}

// sinePlusQuarters returns sin(x + quarters·π/2). x must be from -π/4 to π/4.
func sinePlusQuarters(x pair, quarters int) pair {
	var s pair
	if quarters&1 == 0 {
		s = x.times(sineSeries(x.times(x)))
	} else {
		s = cosineSeries(x.times(x))
	}
	if quarters&2 != 0 {
		return s.negative()
	}
	return s
}

// sineSeries returns 1 - x/3! + x²/5! - x³/7! …. The sine of y is y · sineSeries(y²), and the hyperbolic sine is y
// · sineSeries(-y²).
func sineSeries(x pair) pair {
	return series(x, []pair{
		{1, 0}, {-0.16666666666666666, -9.25185853854297e-18}, {0.008333333333333333, 1.1564823173178714e-19},
		{-0.0001984126984126984, -1.7209558293420705e-22}, {2.7557319223985893e-06, -1.858393274046472e-22},
	}, []float64{
		6.446950284384474e-26, -3.868170170630684e-23, 1.9572941063391263e-20, -8.22063524662433e-18,
		2.8114572543455206e-15, -7.647163731819816e-13, 1.6059043836821613e-10, -2.505210838544172e-08,
	})
}

// cosineSeries returns 1 - x/2! + x²/4! - x³/6! …. The cosine of y is cosineSeries(y²), and the hyperbolic cosine
// is cosineSeries(-y²).
func cosineSeries(x pair) pair {
	return series(x, []pair{
		{1, 0}, {-0.5, 0}, {0.041666666666666664, 2.3129646346357427e-18},
		{-0.001388888888888889, 5.300543954373577e-20}, {2.48015873015873e-05, 2.1511947866775882e-23},
	}, []float64{
		1.6117375710961184e-24, -8.896791392450574e-22, 4.110317623312165e-19, -1.5619206968586225e-16,
		4.779477332387385e-14, -1.1470745597729725e-11, 2.08767569878681e-09, -2.755731922398589e-07,
	})
}

// reduce subtracts quarter turns from x, so that at most half a quarter turn is left. It returns the remainder and the
// number of quarter turns modulo 4.
func reduce(x float64) (rest pair, quarters int) {
	const nearLimit = 12 // keeps |k| at most 8, so that k·halfPi1 is exact
	switch {
	case math.IsNaN(x) || math.IsInf(x, 0):
		return pair{hi: math.NaN()}, 0
	case x > nearLimit:
		return reduceFar(x)
	case x < -nearLimit:
		rest, quarters = reduceFar(-x)
		return rest.negative(), -quarters & 3
	}
	k := math.Round(x / halfPi1)
	rest = sum(x, float64(-k*halfPi1)).plus(product(-k, halfPi2))
	return rest.plus(pair{hi: float64(-k * halfPi3)}), int(k) & 3
}

// reduceFar does what reduce does for x >= 1. It multiplies x by 2/π in integers, as M. Payne and R. Hanek do ("Radian
// reduction for trigonometric functions", 1983). Let x = m · 2^e with an integer m. Then the binary digits of 2/π that are worth more than
// 2^(1-e) only add whole turns. So the next 256 digits are enough, and only the lowest 256 digits of their product with m are needed.
func reduceFar(x float64) (rest pair, quarters int) {
	b := math.Float64bits(x)
	m, e := b&(1<<52-1)|1<<52, int(b>>52)-1075
	var turns [4]uint64 // x · 2/π modulo 4: two digits, the binary point, and 254 digits
	carry := uint64(0)
	for i := 3; i >= 0; i-- {
		hi, lo := bits.Mul64(m, digitsOfTwoOverPi(e+62+64*i))
		var overflow uint64
		turns[i], overflow = bits.Add64(lo, carry, 0)
		carry = hi + overflow
	}
	quarters = int(turns[0] >> 62)
	turns[0] &= 1<<62 - 1
	roundUp := turns[0]>>61 != 0 // more than half a quarter turn: measure the remainder from the next quarter turn
	if roundUp {
		quarters++
		turns[0] ^= 1<<62 - 1
		turns[1] = ^turns[1]
		turns[2] = ^turns[2]
		turns[3] = ^turns[3]
	}
	for i := 3; i >= 0; i-- {
		unit := -62 - 64*i
		rest = pair{hi: math.Ldexp(float64(turns[i]&(1<<32-1)), unit)}.plus(rest)
		rest = pair{hi: math.Ldexp(float64(turns[i]>>32), unit+32)}.plus(rest)
	}
	rest = rest.times(pair{halfPi1, halfPi2})
	if roundUp {
		rest = rest.negative()
	}
	return rest, quarters & 3
}

// digitsOfTwoOverPi returns 64 binary digits of 2/π, beginning with digit number firstDigit. Digits 0 to 63 come before the binary point.
func digitsOfTwoOverPi(firstDigit int) uint64 {
	word, bit := firstDigit/64, firstDigit%64
	return twoOverPi[word]<<bit | twoOverPi[word+1]>>(64-bit)
}

var twoOverPi = [...]uint64{
	0x0000000000000000, 0xa2f9836e4e441529, 0xfc2757d1f534ddc0, 0xdb6295993c439041, 0xfe5163abdebbc561,
	0xb7246e3a424dd2e0, 0x06492eea09d1921c, 0xfe1deb1cb129a73e, 0xe88235f52ebb4484, 0xe99c7026b45f7e41,
	0x3991d639835339f4, 0x9c845f8bbdf9283b, 0x1ff897ffde05980f, 0xef2f118b5a0a6d1f, 0x6d367ecf27cb09b7,
	0x4f463f669e5fea2d, 0x7527bac7ebe5f17b, 0x3d0739f78a5292ea, 0x6bfb5fb11f8d5d08, 0x56033046fc7b6bab,
	0xf0cfbc209af4361d,
}
