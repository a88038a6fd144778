package shape

import (
	"cmp"
	"slices"
)

// ringVertices checks a ring on its own, except for self-intersections. It returns the vertices without repetitions, and without a
// copy of the first one at the end.
func (g geometry) ringVertices(points []coordinates) ([]vector, error) {
	g.meter.Spend(int64(len(points)) * workVertex)
	if slices.ContainsFunc(points, func(c coordinates) bool { return !c.finite() }) {
		return nil, errCoordinate
	}
	if len(points) < 3 {
		return nil, errFewPoints
	}

	var ring []vertex
	for _, c := range points {
		ring = append(ring, vertex{c, g.vector(c)})
	}
	if len(ring) == 3 && ring[0].vector == ring[2].vector {
		return nil, errFewPoints
	}
	ring = append(ring, ring[0])
	ring = slices.CompactFunc(ring, func(a, b vertex) bool { return a.vector == b.vector })
	ring = ring[:len(ring)-1]
	if len(ring) < 3 {
		return nil, errDimension
	}
	if g.system == Spherical {
		ring = g.splitHalfCircles(ring)
	}

	vertices := make([]vector, len(ring))
	for i, previous := range ring {
		at, next := ring[(i+1)%len(ring)], ring[(i+2)%len(ring)]
		if g.isSpike(previous, at, next) {
			return nil, spikeError(at.given)
		}
		vertices[i] = previous.vector
	}
	if g.system == Flat && doubleArea(vertices) == 0 { // such as a symmetrical bow tie
		return nil, errOrientation
	}
	return vertices, nil
}

// A vertex is a position together with its coordinates in the text.
type vertex struct {
	given  coordinates
	vector vector
}

// splitHalfCircles adds a vertex to each edge between antipodes, because its ends do not determine such an edge.
func (g geometry) splitHalfCircles(ring []vertex) []vertex {
	split := make([]vertex, 0, len(ring))
	for i, v := range ring {
		split = append(split, v)
		if v.vector == ring[(i+1)%len(ring)].vector.negated() {
			middle := halfway(v.given)
			split = append(split, vertex{middle, g.vector(middle)})
		}
	}
	return split
}

// isSpike reports whether a ring goes back the way it came. If x stays the same, the given y decides, even beyond a pole.
func (g geometry) isSpike(previous, at, next vertex) bool {
	a, b, c := previous.given, at.given, next.given
	reverses := a.x == b.x && b.x == c.x && (a.y < b.y) == (c.y < b.y)
	return reverses || g.sameDirection(at.vector, previous.vector, next.vector)
}

// doubleArea returns twice the signed area of a ring in the plane, with rounding.
func doubleArea(ring []vector) float64 {
	sum := 0.0
	for i := 2; i < len(ring); i++ {
		sum += ring[i-1].minus(ring[0]).cross(ring[i].minus(ring[0])).z
	}
	return sum
}

// isCounterclockwise reports whether a ring in the plane turns left at its first vertex in the order of coordinates, which is convex.
func (g geometry) isCounterclockwise(ring []vector) bool {
	i := slices.Index(ring, slices.MinFunc(ring, compareVectors))
	return g.turn(ring[(i+len(ring)-1)%len(ring)], ring[i], ring[(i+1)%len(ring)]) > 0
}

func compareVectors(a, b vector) int {
	return cmp.Or(cmp.Compare(a.x, b.x), cmp.Compare(a.y, b.y), cmp.Compare(a.z, b.z))
}
