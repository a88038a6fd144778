package elementary

import (
	"math"
	"math/big"
	"math/rand/v2"
	"testing"
)

// bigSin returns the sine of x, calculated as a Taylor series with 300 bits.
func bigSin(x *big.Float) *big.Float {
	sum, term := new(big.Float).SetPrec(300), new(big.Float).SetPrec(300).Set(x)
	square := new(big.Float).SetPrec(300).Mul(x, x)
	for n := 1; n < 120; n += 2 {
		sum.Add(sum, term)
		term.Mul(term, square)
		term.Quo(term, big.NewFloat(float64(-(n+1)*(n+2))))
	}
	return sum
}

func bigOf(x float64) *big.Float { return new(big.Float).SetPrec(300).SetFloat64(x) }

// halfPi returns π/2 with 300 bits.
func halfPi() *big.Float {
	const digits = "1.570796326794896619231321691639751442098584699687552910487472296153908203143104499314017412671058533991074"
	f, _, err := big.ParseFloat(digits, 10, 300, big.ToNearestEven)
	if err != nil {
		panic(err)
	}
	return f
}

// randomAngle returns an angle, usually between -π and π. Many are near 0 or near a multiple of π/4.
func randomAngle(r *rand.Rand) float64 {
	switch r.IntN(4) {
	case 0:
		return r.NormFloat64() * math.Pow10(-r.IntN(12))
	case 1:
		return float64(r.IntN(9)-4)*math.Pi/4 + r.NormFloat64()*math.Pow10(-r.IntN(16))
	}
	return (r.Float64()*2 - 1) * math.Pi
}

// accuracy is the minimum number of correct bits of a result before it is rounded. The rounded result is then the
// nearest double, except if the exact value is extremely close to the midpoint between two doubles. That happens about
// once in ten million results.
const accuracy = 75

// roundedOnce reports whether got has the required accuracy, and whether got.hi is the double nearest to it.
func roundedOnce(got pair, exact *big.Float) bool {
	deviation := new(big.Float).SetPrec(300).Add(bigOf(got.hi), bigOf(got.lo))
	deviation.Sub(deviation, exact).Abs(deviation)
	limit := new(big.Float).SetPrec(300).Abs(exact)
	return got.hi+got.lo == got.hi && deviation.Cmp(limit.SetMantExp(limit, -accuracy)) <= 0
}

// TestSinesAreRoundedOnce checks that Sin and Cos return the double nearest to the exact result.
func TestSinesAreRoundedOnce(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	r := rand.New(rand.NewPCG(seed, 1))
	for range 5000 {
		x := randomAngle(r)
		rest, quarters := reduce(x)
		if got, want := sinePlusQuarters(rest, quarters), bigSin(bigOf(x)); got.hi != Sin(x) || !roundedOnce(got, want) {
			t.Fatalf("Sin(%v) = %v, want %v", x, Sin(x), want)
		}
		want := bigSin(new(big.Float).SetPrec(300).Sub(halfPi(), bigOf(x)))
		if got := sinePlusQuarters(rest, quarters+1); got.hi != Cos(x) || !roundedOnce(got, want) {
			t.Fatalf("Cos(%v) = %v, want %v", x, Cos(x), want)
		}
	}
}

// TestArcSineIsRoundedOnce checks that Asin returns the double nearest to the exact result. So x must lie between
// the sines of the two values that are half a unit below and above the result, with a tolerance that follows from
// accuracy.
func TestArcSineIsRoundedOnce(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	r := rand.New(rand.NewPCG(seed, 2))
	for range 5000 {
		x := r.Float64()
		switch r.IntN(4) {
		case 0:
			x = math.Pow10(-r.IntN(12)) * r.Float64()
		case 1:
			x = 1 - math.Pow10(-r.IntN(16))*r.Float64()
		}
		y := Asin(x)
		half := func(to float64) *big.Float {
			s := new(big.Float).SetPrec(300).Add(bigOf(y), bigOf(math.Nextafter(y, to)))
			beyond := new(big.Float).SetPrec(300).SetMantExp(s, -accuracy)
			if to < y {
				beyond.Neg(beyond)
			}
			return s.Add(s, beyond).Quo(s, bigOf(2))
		}
		if above := half(4); above.Cmp(halfPi()) < 0 && bigSin(above).Cmp(bigOf(x)) < 0 || bigSin(half(-4)).Cmp(bigOf(x)) > 0 {
			t.Fatalf("Asin(%v) = %v, which is not the nearest double", x, y)
		}
	}
	if Asin(1) != math.Pi/2 || !math.IsNaN(Asin(1.5)) || Asin(0) != 0 {
		t.Error("got a wrong result for 0, 1 or 1.5")
	}
}
