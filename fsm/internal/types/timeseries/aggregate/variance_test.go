package aggregate

import (
	"math"
	"math/big"
	"math/rand/v2"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/types/timeseries/chunk"
)

// TestDeviationIsAccurate compares StdP with a calculation that does not round.
func TestDeviationIsAccurate(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	number := func(v float64) *big.Float { return big.NewFloat(v).SetPrec(5000) }
	for name, value := range map[string]func(i int) float64{
		"constant":          func(int) float64 { return 123456789012.3 },
		"close together":    func(int) float64 { return 1e15 + rnd.Float64() },
		"an outlier first":  func(i int) float64 { return float64(min(i, 1)) * (1e9 + 0.1) },
		"a ramp":            func(i int) float64 { return 1.7e12 + 0.1*float64(i) },
		"huge":              func(int) float64 { return math.MaxFloat64 * (2*rnd.Float64() - 1) },
		"tiny":              func(int) float64 { return 1e-300 * rnd.Float64() },
		"from tiny to huge": func(i int) float64 { return math.Ldexp(rnd.Float64(), i-1000) },
	} {
		const n = 2000
		acc, sum, squares := New(StdP), number(0), number(0)
		for i := range n {
			v := value(i)
			acc.Add(chunk.Sample{Value: v})
			sum.Add(sum, number(v))
			squares.Add(squares, number(0).Mul(number(v), number(v)))
		}
		squares.Mul(squares, number(n))
		squares.Sub(squares, sum.Mul(sum, sum))
		want, _ := squares.Quo(squares.Sqrt(squares), number(n)).Float64()
		if got := acc.Value(); !(math.Abs(got-want) <= 1e-12*want) {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}
