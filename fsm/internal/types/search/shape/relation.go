package shape

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/lettercase"
	"github.com/redraftdb/redraft/fsm/internal/module"
)

// A Relation is a condition on the shape of a document and the shape of a query.
type Relation uint8

const (
	// Within means that the document is inside the query. A polygon may touch the boundary, but a point on the boundary is not inside.
	// Nothing is within a point, not even the same point.
	Within Relation = iota
	// Contains means that the query is within the document.
	Contains
	// Intersects means that the shapes have a point in common, which may be on their boundaries.
	Intersects
	// Disjoint is the opposite of Intersects.
	Disjoint
)

// ParseRelation returns the relation with the given name, in upper or lower case.
func ParseRelation(name string) (r Relation, ok bool) {
	for r := range Disjoint + 1 {
		if len(name) == len(r.String()) && lettercase.EqualFold(name, r.String()) {
			return r, true
		}
	}
	return 0, false
}

// String returns the name of the relation in upper case.
func (r Relation) String() string {
	return [...]string{Within: "WITHIN", Contains: "CONTAINS", Intersects: "INTERSECTS", Disjoint: "DISJOINT"}[r]
}

// Holds reports whether the relation holds between two shapes, which must have the same system.
func (r Relation) Holds(document, query *Shape, m module.Meter) bool {
	m.Spend(workBox)
	if document.empty || query.empty || !document.bounds.Intersects(query.bounds) {
		return r == Disjoint
	}
	g := geometry{system: document.system, meter: m}
	switch r {
	case Within:
		return g.within(document, query)
	case Contains:
		return g.within(query, document)
	case Intersects:
		return g.intersect(document, query)
	}
	return !g.intersect(document, query)
}

func (g geometry) within(inner, outer *Shape) bool {
	switch {
	case outer.polygon == nil:
		return false
	case inner.polygon == nil:
		return g.locate(outer.polygon, inner.point) == inside
	}
	// If the boundary of outer stays out of inner, then inner is either all inside or all outside, because it is connected. If it is all
	// outside, its boundary is outside too, or it fills a hole exactly and runs against the boundary of that hole.
	return !g.reaches(inner.polygon, outer.polygon, outside, againstBoundary) && !g.reaches(outer.polygon, inner.polygon, inside)
}

// reaches reports whether the boundary of p crosses that of q, or has a part in one of the given locations relative to q. Without a
// crossing, the location can change only where a vertex of one polygon is on the boundary of the other.
func (g geometry) reaches(p, q *polygon, locations ...location) bool {
	for _, r := range p.rings {
		if slices.Contains(locations, g.locate(q, p.vertices[r.start])) {
			return true
		}
	}
	// leavesFrom reports whether the vertex is on the edge from start to just before end, and the way to target is in a wanted location.
	leavesFrom := func(vertex, start, end, target vector) bool {
		return vertex != end && g.onEdge(start, end, vertex) && slices.Contains(locations, g.leaveBoundary(q, vertex, target))
	}
	for i := range g.edgesNear(p, q.tree[0]) {
		a, b := p.edge(i)
		for j := range g.edgesNear(q, g.edgeExtent(a, b)) {
			c, d := q.edge(j)
			if g.crosses(a, b, c, d) || leavesFrom(a, c, d, b) || leavesFrom(c, a, b, b) {
				return true
			}
		}
	}
	return false
}

// leaveBoundary returns where an edge begins that leads from a position on the boundary of p to target. Several rings may meet there.
func (g geometry) leaveBoundary(p *polygon, from, target vector) location {
	for _, c := range g.cornersAt(p, from) {
		if where := g.leave(c, target); where != inside {
			return where
		}
	}
	return inside
}

func (g geometry) intersect(a, b *Shape) bool {
	p, q := a.polygon, b.polygon
	switch {
	case p == nil && q == nil:
		return a.point == b.point
	case p == nil:
		return g.locate(q, a.point) != outside
	case q == nil:
		return g.locate(p, b.point) != outside
	}
	return g.locate(q, p.vertices[0]) != outside || g.locate(p, q.vertices[0]) != outside || g.boundariesMeet(p, q)
}

func (g geometry) boundariesMeet(p, q *polygon) bool {
	for i := range g.edgesNear(p, q.tree[0]) {
		a, b := p.edge(i)
		for j := range g.edgesNear(q, g.edgeExtent(a, b)) {
			c, d := q.edge(j)
			if g.crosses(a, b, c, d) || g.onEdge(a, b, c) || g.onEdge(c, d, a) {
				return true
			}
		}
	}
	return false
}
