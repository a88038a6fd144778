package shape

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/module"
)

func mustParse(t *testing.T, wkt string, s System) *Shape {
	t.Helper()
	shape, err := Parse(wkt, s, new(module.Tally))
	if err != nil {
		t.Fatalf("%.200s: %v", wkt, err)
	}
	return shape
}

// relations returns the names of the relations that hold.
func relations(document, query *Shape) string {
	var names []string
	for r := range Disjoint + 1 {
		if r.Holds(document, query, new(module.Tally)) {
			names = append(names, r.String())
		}
	}
	return strings.Join(names, " ")
}

const (
	within   = "WITHIN INTERSECTS"
	contains = "CONTAINS INTERSECTS"
	equal    = "WITHIN CONTAINS INTERSECTS"
	meets    = "INTERSECTS"
	disjoint = "DISJOINT"

	square = "(0 0, 8 0, 8 8, 0 8, 0 0)"
	frame  = "POLYGON(" + square + ", (2 2, 6 2, 6 6, 2 6, 2 2))"
)

func TestParse(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ wkt, want string }{
		{"POINT(1 2)", ""},
		{"POInt M ( +1.5e1\t.5 )", ""},
		{"POINT(1)", ""},
		{"POINT EMPTY", ""},
		{"POLYGON((0 0 4 0 4 4))", ""},
		{"POLYGON((0 0, 4, 4 4, 4 4, 0 0,),)", ""},
		{"POLYGON(" + square + "(0 4, 2 3, 2 5))", ""},
		{"POLYGON(" + square + "(4 4, 2 3, 2 5)(4 4, 6 3, 6 5)(4 4, 3 6, 5 6))", ""},
		{"", "unknown geometry type"},
		{"point(1 2)", "unknown geometry type"},
		{"LINESTRING(0 0, 1 1)", "unknown geometry type"},
		{"POLE(1 2)", "Should start with 'POLYGON'' in (POLE(1 2))"},
		{"POINT Z (1 2 3)", "Z only allowed for 3 or more dimensions' in (POINT Z (1 2 3))"},
		{"POLYGON", "Expected '(' in 'POLYGON'"},
		{"POLYGON(3 4)", "Expected '(' at '3' in 'POLYGON(3 4)'"},
		{"POINT(1, 2)", "Expected ')' at ',' in 'POINT(1, 2)'"},
		{"POINT(1 2) x", "Too many tokens at 'x' in 'POINT(1 2) x'"},
		{"POINT(0x1p1 2)", "bad lexical cast"},
		{"POINT(1e999 2)", "bad lexical cast"},
		{"POINT(nan 2)", "invalid coordinate"},
		{"POLYGON((0 0, inf 0, 1 1))", "invalid coordinate"},
		{"POLYGON EMPTY", "too few points"},
		{"POLYGON((0 0, 1 1, 0 0))", "too few points"},
		{"POLYGON(" + square + "())", "too few points"},
		{"POLYGON((0 0, 1 1, 1 1, 0 0))", "wrong topological dimension"},
		{"POLYGON((0 0, 0 9, 0 4, 4 0))", "spikes. A spike point was found with apex at (0, 9)"},
		{"POLYGON((0 0, 8 0, 4 0, 4 4))", "spikes. A spike point was found with apex at (8, 0)"},
		{"POLYGON((0 0, 8 0, 4 4, 4 -2))", "self-intersections. A self-intersection point was found at (4, 0)"},
		{"POLYGON((0 0, 8 0, 8 8, 4 0, 0 8))", "self-intersections"},
		{"POLYGON(" + square + "(0 2, 2 3, 0 4))", "self-intersections"},
		{"POLYGON(" + square + "(0 4, -2 3, -2 5))", "self-intersections"},
		{"POLYGON(" + square + "(10 1, 12 1, 12 3))", "outside the outer boundary"},
		{"POLYGON(" + square + "(1 1, 7 1, 7 7, 1 7)(3 3, 4 3, 4 4))", "nested interior rings"},
		{"POLYGON(" + square + "(0 4, 4 3, 8 4, 4 5))", "disconnected interior"},
		{"POLYGON(" + square + "(0 4, 2 3, 4 4)(4 4, 6 3, 8 4))", "disconnected interior"},
		{"POLYGON((" + strings.Repeat(",", MaxPoints+1) + "))", "at most 250000 points"},
		{"POLYGON(" + strings.Repeat("()", MaxPoints+1) + ")", "at most 250000 points"},
	} {
		for _, s := range []System{Spherical, Flat} {
			_, err := Parse(c.wkt, s, new(module.Tally))
			if (err == nil) != (c.want == "") || (err != nil && !strings.Contains(err.Error(), c.want)) {
				t.Errorf("%.100s in system %d: got %v, want %q", c.wkt, s, err, c.want)
			}
		}
	}
}

func TestRelations(t *testing.T) {
	t.Parallel()
	both, flat, sphere := []System{Spherical, Flat}, []System{Flat}, []System{Spherical}
	for _, c := range []struct {
		systems               []System
		document, query, want string
	}{
		{both, "POINT(1 1)", "POINT(1 1)", meets},
		{both, "POINT(1 1)", "POINT(1 2)", disjoint},
		{both, "POINT EMPTY", "POLYGON((-1 -1, 1 -1, 0 1))", disjoint},
		{both, "POINT(1 1)", frame, within},
		{both, "POINT(4 4)", frame, disjoint},
		{both, "POINT(8 3)", frame, meets},
		{both, "POINT(2 3)", frame, meets},
		{both, frame, frame, equal},
		{both, "POLYGON(" + square + ")", frame, contains},
		{both, "POLYGON((2 2, 6 2, 6 6, 2 6))", frame, meets},
		{both, "POLYGON((3 3, 5 3, 5 5))", frame, disjoint},
		{both, "POLYGON((1 1, 7 1, 7 7, 1 7))", frame, meets},
		{both, "POLYGON((0 3, 2 3, 2 5, 0 5))", frame, within},
		{both, "POLYGON((8 3, 9 3, 9 5, 8 5))", frame, meets},
		{flat, "POINT(0.1 0.1)", "POLYGON((0 0, 0.3 0.3, 0 1))", meets},
		{flat, "POINT(0 0)", "POLYGON((-1e308 -1e308, 1e308 -1e308, 0 1e308))", within},
		{flat, "POINT(1e-320 1e-320)", "POLYGON((0 0, 1 0, 0 1))", within},
		{flat, "POINT(0 61)", "POLYGON((-50 50, 50 50, 50 60, -50 60))", disjoint},
		{sphere, "POINT(0 65)", "POLYGON((-50 50, 50 50, 50 60, -50 60))", within},
		{sphere, "POINT(0 55)", "POLYGON((-50 50, 50 50, 50 60, -50 60))", disjoint},
		{sphere, "POINT(180 5)", "POINT(-180 5)", meets},
		{sphere, "POINT(10 90)", "POINT(70 90)", meets},
		{sphere, "POINT(10 100)", "POINT(-170 80)", meets},
		{sphere, "POINT(-179 0)", "POLYGON((170 -5, -170 -5, -170 5, 170 5))", within},
		{sphere, "POINT(0 0)", "POLYGON((170 -5, -170 -5, -170 5, 170 5))", disjoint},
		{sphere, "POINT(33 90)", "POLYGON((0 70, 120 70, -120 70))", within},
		{sphere, "POINT(33 -89)", "POLYGON((0 -70, 120 -70, -120 -70))", within},
		{sphere, "POINT(20 0)", "POLYGON((10 -90, 10 90, 40 0))", within},
		{sphere, "POINT(50 50)", "POLYGON((5 5, 5 110, 95 110, 95 5))", within},
	} {
		for _, s := range c.systems {
			if got := relations(mustParse(t, c.document, s), mustParse(t, c.query, s)); got != c.want {
				t.Errorf("%s and %s in system %d: got %s, want %s", c.document, c.query, s, got, c.want)
			}
		}
	}
}

func TestParseRelation(t *testing.T) {
	t.Parallel()
	for r := range Disjoint + 1 {
		if got, ok := ParseRelation(strings.ToLower(r.String())); got != r || !ok {
			t.Errorf("%s: got %s, %t", r, got, ok)
		}
	}
	if _, ok := ParseRelation("withins"); ok {
		t.Error("accepted an unknown name")
	}
}

// gridRings returns a polygon on a small grid whose edges are parallel to an axis or a diagonal. It may be invalid.
func gridRings(r *rand.Rand) [][]coordinates {
	rings := [][]coordinates{{{0, 0}, {6, 0}, {6, 6}, {0, 6}}}[:r.IntN(2)]
	for range 1 + r.IntN(2) {
		x, y, w := float64(r.IntN(6)), float64(r.IntN(6)), float64(1+r.IntN(3))
		ring := []coordinates{{x, y}, {x + w, y}, {x + w, y + w}, {x, y + w}}
		switch skip := r.IntN(7); {
		case skip < 4:
			ring = append(ring[:skip], ring[skip+1:]...)
		case skip == 4:
			ring = []coordinates{{x, y}, {x + 2*w, y}, {x + 2*w, y + 2*w}, {x + w, y + w}, {x, y + 2*w}}
		}
		rings = append(rings, ring)
	}
	return rings
}

func polygonText(rings [][]coordinates) string {
	var b strings.Builder
	for _, ring := range rings {
		b.WriteString("(")
		for _, c := range ring {
			fmt.Fprintf(&b, "%.12f %.12f,", c.x, c.y)
		}
		b.WriteString(")")
	}
	return "POLYGON(" + b.String() + ")"
}

// covers is the model of a polygon in the plane. It is right for points that are clearly off the boundary.
func covers(rings [][]coordinates, c coordinates) bool {
	in := false
	for _, ring := range rings {
		for i, a := range ring {
			b := ring[(i+1)%len(ring)]
			if (a.y > c.y) != (b.y > c.y) && c.x < a.x+(c.y-a.y)/(b.y-a.y)*(b.x-a.x) {
				in = !in
			}
		}
	}
	return in
}

// The diagonals cut each cell of the grid into four triangles, and a polygon from gridRings is a set of these triangles.
func TestPolygonsAgainstModel(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(1, 2))
	next := func() ([][]coordinates, *Shape) {
		for {
			rings := gridRings(r)
			if s, err := Parse(polygonText(rings), Flat, new(module.Tally)); err == nil {
				return rings, s
			}
		}
	}
	withins := 0
	for range 3000 {
		a, shapeA := next()
		b, shapeB := next()
		isWithin, overlaps := true, false
		for cell := range 12 * 12 {
			for _, offset := range []coordinates{{.5, .2}, {.5, .8}, {.2, .5}, {.8, .5}} {
				c := coordinates{float64(cell%12) + offset.x, float64(cell/12) + offset.y}
				if covers(a, c) {
					inB := covers(b, c)
					isWithin, overlaps = isWithin && inB, overlaps || inB
				}
			}
		}
		got := relations(shapeA, shapeB)
		if strings.Contains(got, "WITHIN") != isWithin || (overlaps && got == disjoint) {
			t.Fatalf("%v and %v: got %s; within %t, overlaps %t", a, b, got, isWithin, overlaps)
		}
		if isWithin {
			withins++
		}
	}
	if withins < 100 {
		t.Errorf("only %d polygons were within another", withins)
	}
}

// star returns a ring around the origin, with radii from size/2 to size.
func star(r *rand.Rand, vertices int, size float64) []coordinates {
	ring := make([]coordinates, vertices)
	for i := range ring {
		sin, cos := math.Sincos(2 * math.Pi * float64(i) / float64(vertices))
		radius := size * (1 + r.Float64()) / 2
		ring[i] = coordinates{radius * cos, radius * sin}
	}
	return ring
}

// The gnomonic projection turns great circles into straight lines, so the plane is a model of a hemisphere. The test also covers the
// bounds, because Holds starts with them.
func TestSphereAgainstProjection(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(3, 4))
	for range 300 {
		centre := vector{r.NormFloat64(), r.NormFloat64(), r.NormFloat64() * 2}.unit()
		east := northPole().cross(centre).unit()
		north := centre.cross(east)
		lift := func(c coordinates) coordinates {
			return sphereCoordinates(centre.plus(vector{c.x*east.x + c.y*north.x, c.x*east.y + c.y*north.y, c.x*east.z + c.y*north.z}))
		}
		size := []float64{1e-6, 0.1, 1, 20}[r.IntN(4)]
		rings := [][]coordinates{star(r, 4+r.IntN(40), size), star(r, 4, size/4)}
		lifted := make([][]coordinates, len(rings))
		for i, ring := range rings {
			for _, c := range ring {
				lifted[i] = append(lifted[i], lift(c))
			}
		}
		polygon := mustParse(t, polygonText(lifted), Spherical)
		for range 30 {
			c := coordinates{size * r.NormFloat64() / 2, size * r.NormFloat64() / 2}
			want := disjoint
			if covers(rings, c) {
				want = within
			}
			at := lift(c)
			if got := relations(mustParse(t, fmt.Sprintf("POINT(%v %v)", at.x, at.y), Spherical), polygon); got != want {
				t.Fatalf("%v in %v: got %s, want %s", at, lifted, got, want)
			}
			if got := relations(mustParse(t, fmt.Sprintf("POINT(%v %v)", at.x+180, -at.y), Spherical), polygon); got != disjoint {
				t.Fatalf("the antipode of %v in %v: got %s", at, lifted, got)
			}
		}
	}
}

func TestWorkAndMemoryGrowWithSize(t *testing.T) {
	t.Parallel()
	for _, s := range []System{Spherical, Flat} {
		measure := func(vertices int) (work, bytes int64) {
			ring := make([]coordinates, vertices)
			for i := range ring {
				sin, cos := math.Sincos(2 * math.Pi * float64(i) / float64(vertices))
				ring[i] = coordinates{10 * cos, 10 * sin}
			}
			var tally module.Tally
			shape, err := Parse(polygonText([][]coordinates{ring}), s, &tally)
			if err != nil || !Within.Holds(shape, shape, &tally) {
				t.Fatalf("a circle with %d vertices is not within itself: %v", vertices, err)
			}
			return int64(tally), shape.Bytes()
		}
		work, bytes := measure(500)
		moreWork, moreBytes := measure(5000)
		if moreWork < 8*work || moreWork > 14*work || moreBytes < 8*bytes || moreBytes > 14*bytes {
			t.Errorf("system %d: work grew from %d to %d, and memory from %d to %d", s, work, moreWork, bytes, moreBytes)
		}
	}
}

func FuzzShapes(f *testing.F) {
	f.Add(frame, "POINT(1 1)", true)
	f.Add(frame, "POLYGON((0 3, 2 3, 2 5, 0 5))", false)
	f.Add("POLYGON((0 70, 120 70, -120 70))", "POLYGON((10 -90, 10 90, 40 0))", false)
	f.Fuzz(func(t *testing.T, first, second string, flat bool) {
		s, m := Spherical, new(module.Tally)
		if flat {
			s = Flat
		}
		a, errA := Parse(first, s, m)
		b, errB := Parse(second, s, m)
		if errA != nil || errB != nil {
			return
		}
		if Intersects.Holds(a, b, m) == Disjoint.Holds(b, a, m) {
			t.Error("Intersects and Disjoint agree")
		}
		if isWithin := Within.Holds(a, b, m); flat && isWithin && !Intersects.Holds(a, b, m) {
			t.Error("a shape is within another, but does not intersect it")
		}
		if flat && a.polygon != nil && !Within.Holds(a, a, m) {
			t.Error("a polygon is not within itself")
		}
	})
}
