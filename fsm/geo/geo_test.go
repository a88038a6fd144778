package geo

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

func newRand(t testing.TB) *rand.Rand {
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	return rand.New(rand.NewPCG(seed, 3))
}

// TestGolden compares encoded positions, geohashes and a distance with those of redis-server 7.0.15.
func TestGolden(t *testing.T) {
	t.Parallel()
	palermo, catania := Point{13.361389, 38.115556}, Point{15.087269, 37.502669}
	for _, c := range []struct {
		place Point
		bits  uint64
		hash  string
		back  Point
	}{
		{palermo, 3479099956230698, "sqc8b49rny0", Point{13.36138933897018433, 38.11555639549629859}},
		{catania, 3479447370796909, "sqdtr74hyu0", Point{15.08726745843887329, 37.50266842333162032}},
		{Point{180, MaxLatitude}, 13510798882111488, "xxxxxxxxxx0", Point{180, MaxLatitude}},
		{Point{-180, -MaxLatitude}, 0, "00bh0hbj200", Point{-179.99999731779098511, -85.05112751263942528}},
	} {
		if got := Encode(c.place); got != c.bits {
			t.Errorf("Encode(%v) = %d, want %d", c.place, got, c.bits)
		}
		back := Decode(c.bits)
		if back != c.back {
			t.Errorf("Decode(%d) = %v, want %v", c.bits, back, c.back)
		}
		if got := Hash(back); got != c.hash && c.place.Longitude < 180 {
			t.Errorf("Hash(%v) = %s, want %s", back, got, c.hash)
		}
	}
	if d := Distance(Decode(3479099956230698), Decode(3479447370796909)); math.Abs(d-166274.1516) > 0.0001 {
		t.Errorf("got a distance of %f meters, want 166274.1516", d)
	}
}

func randomPoint(r *rand.Rand) Point {
	return Point{(r.Float64()*2 - 1) * MaxLongitude, (r.Float64()*2 - 1) * MaxLatitude}
}

// TestDecodeIsNear checks that Decode returns a point in the cell of the original one, so that encoding it again
// gives the same bits.
func TestDecodeIsNear(t *testing.T) {
	t.Parallel()
	r := newRand(t)
	for range 10000 {
		p := randomPoint(r)
		bits := Encode(p)
		back := Decode(bits)
		if math.Abs(back.Longitude-p.Longitude) > 360.0/(1<<26) || math.Abs(back.Latitude-p.Latitude) > 180.0/(1<<26) {
			t.Fatalf("%v: decoded as %v, which is too far away", p, back)
		}
		if Encode(back) != bits || bits >= 1<<52 {
			t.Fatalf("%v: encoded as %d, decoded as %v, encoded again as %d", p, bits, back, Encode(back))
		}
		if score := float64(bits); BitsOfScore(score) != bits {
			t.Fatalf("BitsOfScore(%d) = %d", bits, BitsOfScore(score))
		}
	}
}

// TestBitsOfOddScores checks how scores that are not valid positions are converted to integers: as C does on
// amd64.
func TestBitsOfOddScores(t *testing.T) {
	t.Parallel()
	for score, want := range map[float64]uint64{
		0.9: 0, -0.9: 0, -1: math.MaxUint64, 1 << 63: 1 << 63, 3 << 62: 3 << 62, 1 << 64: 0, math.Inf(1): 0,
		-(1 << 63): 1 << 63, -1e300: 1 << 63, math.Inf(-1): 1 << 63,
	} {
		if got := BitsOfScore(score); got != want {
			t.Errorf("BitsOfScore(%g) = %#x, want %#x", score, got, want)
		}
	}
}

// TestDistance checks that distances are symmetric and plausible, and compares them with another formula.
func TestDistance(t *testing.T) {
	t.Parallel()
	r := newRand(t)
	for range 3000 {
		a, b := randomPoint(r), randomPoint(r)
		d := Distance(a, b)
		if back := Distance(b, a); math.Abs(back-d) > 1e-6 || d < 0 || d > earthRadius*math.Pi+1e-6 || Distance(a, a) != 0 {
			t.Fatalf("%v and %v: got distances %f and %f", a, b, d, back)
		}
		// The other formula uses the chord between the two points as vectors.
		vector := func(p Point) [3]float64 {
			lon, lat := p.Longitude*math.Pi/180, p.Latitude*math.Pi/180
			return [3]float64{math.Cos(lat) * math.Cos(lon), math.Cos(lat) * math.Sin(lon), math.Sin(lat)}
		}
		v, w := vector(a), vector(b)
		chord := math.Sqrt((v[0]-w[0])*(v[0]-w[0]) + (v[1]-w[1])*(v[1]-w[1]) + (v[2]-w[2])*(v[2]-w[2]))
		if want := 2 * earthRadius * math.Asin(min(1, chord/2)); math.Abs(want-d) > 1 {
			t.Fatalf("%v and %v: got %f meters, want %f", a, b, d, want)
		}
	}
}

// TestRangesCover checks that every point inside a shape is in one of the shape's ranges, and that the ranges do
// not overlap. The shapes do not reach a pole or the 180th meridian.
func TestRangesCover(t *testing.T) {
	t.Parallel()
	r := newRand(t)
	inside := 0
	for range 3000 {
		s := Shape{Center: Point{r.Float64()*200 - 100, r.Float64()*100 - 50}, Unit: []float64{1, 1000, 0.3048}[r.IntN(3)]}
		size := math.Pow(10, r.Float64()*6.2) / s.Unit
		s.Radius = size
		s.Box = r.IntN(2) == 0
		s.Width = size * (0.5 + r.Float64())
		s.Height = size * (0.5 + r.Float64())
		ranges := s.Ranges()
		if len(ranges) == 0 || len(ranges) > 9 {
			t.Fatalf("got %d ranges, want 1 to 9", len(ranges))
		}
		degrees := 2 * size * s.Unit / 111000
		for range 50 {
			p := Point{
				clamp(s.Center.Longitude+(r.Float64()*2-1)*degrees, MaxLongitude),
				clamp(s.Center.Latitude+(r.Float64()*2-1)*degrees, MaxLatitude),
			}
			bits := Encode(p)
			p = Decode(bits)
			if _, ok := s.Contains(p); !ok {
				continue
			}
			inside++
			if !slices.ContainsFunc(ranges, func(r Range) bool { return r.Low <= bits && bits < r.High }) {
				t.Fatalf("%v is in %+v, but in none of its ranges %v", p, s, ranges)
			}
		}
		for i, a := range ranges {
			for _, b := range ranges[:i] {
				if a.Low < b.High && b.Low < a.High {
					t.Fatalf("%+v: ranges overlap: %v", s, ranges)
				}
			}
		}
	}
	if inside < 10000 {
		t.Errorf("only %d random points were in a shape, too few for the test", inside)
	}
}

// FuzzShape checks that arbitrary shapes and scores cause neither a panic nor an endless loop.
func FuzzShape(f *testing.F) {
	f.Add(180.0, 85.05, 1e300, 5e-324, 1609.34, true, -1e300)
	f.Add(0.0, 0.0, math.Inf(1), 0.0, 1.0, false, 1e17)
	f.Fuzz(func(t *testing.T, lon, lat, width, height, unit float64, box bool, score float64) {
		if math.IsNaN(score) {
			return
		}
		s := Shape{Center: Point{lon, lat}, Radius: width, Box: box, Width: width, Height: height, Unit: unit}
		if !s.Center.Valid() || !(width >= 0) || !(height >= 0) || !(unit > 0) {
			return
		}
		p := Decode(BitsOfScore(score))
		if !p.Valid() {
			t.Fatalf("score %g: decoded as the invalid point %v", score, p)
		}
		s.Contains(p)
		if n := len(s.Ranges()); n < 1 || n > 9 {
			t.Fatalf("got %d ranges, want 1 to 9", n)
		}
		if len(Hash(p)) != 11 {
			t.Fatal("got a geohash that does not have 11 characters")
		}
	})
}

func BenchmarkDistance(b *testing.B) {
	r := rand.New(rand.NewPCG(1, 1))
	places := make([]Point, 1024)
	for i := range places {
		places[i] = Point{r.Float64()*360 - 180, r.Float64()*170 - 85}
	}
	for i := 0; b.Loop(); i++ {
		Distance(places[i&1023], places[(i+1)&1023])
	}
}
