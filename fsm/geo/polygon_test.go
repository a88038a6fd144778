package geo

import (
	"math"
	"testing"
)

// TestPolygonRanges: each point of a polygon is in exactly one range, even near the poles and longitude 180.
func TestPolygonRanges(t *testing.T) {
	t.Parallel()
	r, inside := newRand(t), 0
	for range 2000 {
		x, y := 400*r.Float64()-200, 180*r.Float64()-90
		width, height := math.Ldexp(720, -r.IntN(12)), math.Ldexp(360, -r.IntN(12))
		near := func() Point {
			return Point{clamp(x+width*(r.Float64()-0.5), MaxLongitude), clamp(y+height*(r.Float64()-0.5), MaxLatitude)}
		}
		g := NewPolygon([]Point{near(), near(), near(), near(), near()}[r.IntN(3):])
		ranges := g.Ranges()
		for range 30 {
			bits, n := Encode(near()), 0
			if _, ok := g.Contains(Decode(bits)); !ok {
				continue
			}
			for _, scores := range ranges {
				if scores.Low <= bits && bits < scores.High {
					n++
				}
			}
			inside++
			if n != 1 {
				t.Fatalf("%v of %v is in %d ranges", Decode(bits), g.vertices, n)
			}
		}
	}
	if inside < 1000 {
		t.Errorf("only %d points were inside", inside)
	}
}
