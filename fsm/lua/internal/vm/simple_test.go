package vm

import (
	"math"
	"math/rand/v2"
	"testing"
)

// TestModulo compares modulo with math.Mod, especially near multiples of the divisor.
func TestModulo(t *testing.T) {
	t.Parallel()
	rnd := rand.New(rand.NewPCG(1, 2))
	for i := range 30_000 {
		y := []float64{float64(rnd.IntN(100)), rnd.Float64(), math.Float64frombits(rnd.Uint64() >> rnd.IntN(40)), math.Inf(1)}[i%4]
		near := y * float64(rnd.Int64()>>rnd.IntN(64))
		for _, x := range []float64{near, -near, math.Nextafter(near, 0), math.Nextafter(near, math.Inf(1)), rnd.NormFloat64()} {
			if got := modulo(x, y); !math.IsNaN(got) {
				want := math.Mod(x, y)
				if want < 0 {
					want += y
				}
				if got != want {
					t.Fatalf("%v %% %v: got %v, want %v", x, y, got, want)
				}
			}
		}
	}
}
