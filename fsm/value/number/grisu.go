package number

import (
	"math"
	"math/big"
	"math/bits"
	"sort"
)

// grisu returns n and power such that n × 10^power reads back as f, which must be positive and finite.
//
// It uses Florian Loitsch's algorithm Grisu2, as Redis does. Package strconv would find the shortest string of digits, and among those the
// nearest to f. Grisu2 calculates with only 64 bits, so its result differs for about one double in 700: 1e23 becomes
// 99999999999999990000000. Scripts store these strings, so the digits must match Redis.
//
//  1. Take the interval of the real numbers that round to f.
//  2. Multiply it by a power of ten, so that its ends are fixed-point numbers. Shrink it by the possible error.
//  3. Find the coarsest decimal grid with a point in the interval, and on it the point nearest to f.
func grisu(f float64) (n uint64, power int) {
	low, exact, high, exponent := roundingInterval(f)
	const maxPlaces = 60 // binary places; leaves 4 bits free, so that multiplying a fraction by ten cannot overflow
	s := scales[sort.Search(len(scales), func(i int) bool { return exponent+scales[i].binary >= -maxPlaces })]
	n, power = coarsestDecimal(s.times(low)+1, s.times(exact), s.times(high)-1, -exponent-s.binary)
	return n, power - s.decimal
}

// roundingInterval returns f and the midpoints between f and its neighbours, in units of 2^exponent. The top bit of high is set.
func roundingInterval(f float64) (low, exact, high uint64, exponent int) {
	const precision, minExponent = 53, -1074
	_, exponent = math.Frexp(f)
	exponent = max(exponent-precision, minExponent)
	mantissa := uint64(math.Ldexp(f, -exponent))
	shift := bits.LeadingZeros64(mantissa)
	exact = mantissa << shift
	above := uint64(1) << (shift - 1)
	below := above
	if mantissa == 1<<(precision-1) {
		below /= 2 // doubles are twice as dense below a power of two
	}
	return exact - below, exact, exact + above, exponent - shift
}

// coarsestDecimal is step 3 of grisu, for numbers with the given number of binary places.
func coarsestDecimal(low, exact, high uint64, places int) (n uint64, power int) {
	// The candidate is n × 10^power. gap, target and width are the distances from high down to it, to exact and to low.
	spacing := uint64(1) << places
	n = high >> places
	gap := high & (spacing - 1)
	target := high - exact
	width := high - low
	for n >= 10 && gap+n%10*spacing <= width {
		gap += n % 10 * spacing
		n /= 10
		spacing *= 10
		power++
	}
	for gap > width || (gap == width && power < 0) {
		gap *= 10
		target *= 10
		width *= 10
		n = n*10 + gap>>places
		gap &= (spacing - 1)
		power--
	}
	for gap < target && target-gap > spacing/2 && width-gap >= spacing {
		n--
		gap += spacing
	}
	return n, power
}

// A scale is 10^decimal, rounded to fraction/2^64 × 2^binary. The top bit of fraction is set.
type scale struct {
	fraction        uint64
	binary, decimal int
}

// times returns x × fraction/2^64, rounded.
func (s scale) times(x uint64) uint64 {
	high, low := bits.Mul64(x, s.fraction)
	return high + low>>63
}

// scales holds every eighth power of ten, in ascending order. A different choice of powers would change the digits that grisu returns.
var scales = func() (all []scale) {
	for decimal := -308; decimal <= 324; decimal += 8 {
		exact := new(big.Rat).SetInt(new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(max(decimal, -decimal))), nil))
		if decimal < 0 {
			exact.Inv(exact)
		}
		rounded := new(big.Float).SetPrec(64).SetRat(exact)
		binary := rounded.MantExp(rounded)
		fraction, _ := rounded.SetMantExp(rounded, 64).Uint64()
		all = append(all, scale{fraction, binary, decimal})
	}
	return all
}()
