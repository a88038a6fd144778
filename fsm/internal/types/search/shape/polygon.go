package shape

import (
	"cmp"
	"iter"
	"math"
	"slices"
)

// A polygon is an outer ring and its holes. Each ring has the inside of the polygon to its left. Edge i leads from vertex i to the next
// vertex of the same ring.
type polygon struct {
	vertices []vector
	ringOf   []int32 // for each vertex
	rings    []ring  // the outer ring comes first
	tree     tree

	// A position is inside the polygon or not depending on the number of edges between it and the origin. In the plane, the origin is
	// infinitely far up, and the field is not used.
	origin       vector
	aroundOrigin []int32 // the rings that enclose the origin
}

// A ring is a range of a polygon's vertices.
type ring struct{ start, end int32 }

func (g geometry) newPolygon(text [][]coordinates) (*polygon, error) {
	if len(text) == 0 {
		return nil, errFewPoints
	}
	rings := make([][]vector, len(text))
	for i, points := range text {
		var err error
		rings[i], err = g.ringVertices(points)
		if err != nil {
			return nil, err
		}
	}

	// The tree groups consecutive edges, so holes that are close to each other should follow each other.
	g.meter.Spend(int64(len(rings)) * workSortRing)
	slices.SortStableFunc(rings[1:], func(a, b []vector) int { return compareVectors(a[0], b[0]) })
	p := &polygon{vertices: slices.Concat(rings...), rings: make([]ring, len(rings))}
	p.ringOf = make([]int32, 0, len(p.vertices))
	for i, vertices := range rings {
		start := len(p.ringOf)
		for range vertices {
			p.ringOf = append(p.ringOf, int32(i))
		}
		p.rings[i] = ring{int32(start), int32(len(p.ringOf))}
	}
	g.orient(p)
	p.tree = newTree(len(p.vertices), func(i int) extent { return g.edgeExtent(p.edge(i)) })

	if err := g.validate(p, g.system == Spherical && passesPole(text)); err != nil {
		return nil, err
	}
	return p, nil
}

// passesPole reports whether a latitude is out of range.
func passesPole(text [][]coordinates) bool {
	return slices.ContainsFunc(text, func(points []coordinates) bool {
		return slices.ContainsFunc(points, func(c coordinates) bool { return math.Abs(c.y) > 90 })
	})
}

// orient reverses the rings that run the wrong way, and sets the origin.
func (g geometry) orient(p *polygon) {
	if g.system == Spherical {
		p.origin = g.chooseOrigin(p)
	}
	for i, r := range p.rings {
		vertices := p.vertices[r.start:r.end]
		var enclosesLeft bool
		if g.system == Flat {
			enclosesLeft = g.isCounterclockwise(vertices)
		} else {
			enclosesOrigin := g.enclosesOrigin(vertices, p.origin)
			if enclosesOrigin {
				p.aroundOrigin = append(p.aroundOrigin, int32(i))
			}
			enclosesLeft = g.enclosesLeft(vertices, p.origin, enclosesOrigin)
		}
		if isHole := i > 0; enclosesLeft == isHole {
			slices.Reverse(vertices)
		}
	}
}

// edge returns the ends of edge i.
func (p *polygon) edge(i int) (from, to vector) {
	r := p.rings[p.ringOf[i]]
	if i+1 == int(r.end) {
		return p.vertices[i], p.vertices[r.start]
	}
	return p.vertices[i], p.vertices[i+1]
}

// corner returns the corner at vertex i.
func (p *polygon) corner(i int) corner {
	at, next := p.edge(i)
	r := p.rings[p.ringOf[i]]
	if i == int(r.start) {
		return corner{p.vertices[r.end-1], at, next}
	}
	return corner{p.vertices[i-1], at, next}
}

// edgesNear yields the edges that may have a point in e.
func (g geometry) edgesNear(p *polygon, e extent) iter.Seq[int] {
	return p.tree.search(len(p.vertices), g.meter, e.intersects)
}

// cornersAt yields an edge and a corner for each time that the boundary passes through v. At a vertex, it is the edge that begins there.
func (g geometry) cornersAt(p *polygon, v vector) iter.Seq2[int, corner] {
	return func(yield func(int, corner) bool) {
		for i := range g.edgesNear(p, g.edgeExtent(v, v)) {
			a, b := p.edge(i)
			if v == b || !g.onEdge(a, b, v) {
				continue
			}
			c := corner{a, v, b}
			if v == a {
				c = p.corner(i)
			}
			if !yield(i, c) {
				return
			}
		}
	}
}

// crossesRay reports whether the edge from a to b crosses the way from v to the origin. A vertex on that way counts as being on one
// particular side of it, so that the number of crossings is odd exactly if the ring separates v from the origin.
func (g geometry) crossesRay(a, b, v, origin vector) bool {
	if g.system == Flat {
		g.meter.Spend(workTurn)
		return (a.x < v.x) != (b.x < v.x) && g.turn(a, b, v) == cmp.Compare(a.x, b.x)
	}
	aIsLeft, bIsLeft := g.turn(v, origin, a) > 0, g.turn(v, origin, b) > 0
	if aIsLeft == bIsLeft {
		return false
	}
	if bIsLeft {
		a, b = b, a
	}
	return g.turn(a, b, v) < 0 && g.turn(a, b, origin) > 0
}

// enclosures yields each ring an odd number of times if it encloses v, and otherwise an even number of times. The number means nothing
// for a ring that passes through v.
func (g geometry) enclosures(p *polygon, v vector) iter.Seq[int32] {
	return func(yield func(int32) bool) {
		g.meter.Spend(int64(len(p.aroundOrigin)))
		for _, r := range p.aroundOrigin {
			if !yield(r) {
				return
			}
		}
		for i := range p.tree.search(len(p.vertices), g.meter, g.nearRay(v, p.origin)) {
			a, b := p.edge(i)
			if g.crossesRay(a, b, v, p.origin) && !yield(p.ringOf[i]) {
				return
			}
		}
	}
}

// locate returns inside, outside or onBoundary.
func (g geometry) locate(p *polygon, v vector) location {
	for range g.cornersAt(p, v) {
		return onBoundary
	}
	count := 0
	for range g.enclosures(p, v) {
		count++
	}
	if count%2 == 1 {
		return inside
	}
	return outside
}
