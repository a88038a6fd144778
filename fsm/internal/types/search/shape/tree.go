package shape

import (
	"iter"
	"math"

	"github.com/redraftdb/redraft/fsm/internal/module"
)

// An extent is a box in three dimensions. On the sphere it contains unit vectors, so poles and the antimeridian are nothing special.
type extent struct{ low, high vector }

// sphereSlack is much more than the rounding error of a unit vector.
const sphereSlack = 1e-13

// edgeExtent returns an extent that contains the edge from a to b.
func (g geometry) edgeExtent(a, b vector) extent {
	g.meter.Spend(workEdge)
	if g.system == Flat {
		return extent{a, a}.union(extent{b, b})
	}
	a, b = a.unit(), b.unit()
	chord := b.minus(a)
	bulge := float64(chord.dot(chord)/4) + sphereSlack // at least the distance between the arc and its chord
	margin := vector{bulge, bulge, bulge}
	e := extent{a, a}.union(extent{b, b})
	return extent{e.low.minus(margin), e.high.plus(margin)}
}

func (e extent) union(o extent) extent {
	return extent{
		low:  vector{min(e.low.x, o.low.x), min(e.low.y, o.low.y), min(e.low.z, o.low.z)},
		high: vector{max(e.high.x, o.high.x), max(e.high.y, o.high.y), max(e.high.z, o.high.z)},
	}
}

func (e extent) intersects(o extent) bool {
	return e.low.x <= o.high.x && o.low.x <= e.high.x &&
		e.low.y <= o.high.y && o.low.y <= e.high.y &&
		e.low.z <= o.high.z && o.low.z <= e.high.z
}

// nearRay returns a function that reports whether an extent may contain a point of the way from v to the origin.
func (g geometry) nearRay(v, origin vector) func(extent) bool {
	if g.system == Flat {
		return extent{v, vector{v.x, math.Inf(1), v.z}}.intersects
	}
	normal := v.unit().cross(origin)
	return func(e extent) bool {
		distance := math.Abs(normal.dot(e.low.plus(e.high)))
		return distance <= normal.abs().dot(e.high.minus(e.low))+sphereSlack
	}
}

// A tree finds edges by position. Node 0 covers all edges. A node with more than leafEdges edges gives the first half to node 2n+1, and
// the second half to node 2n+2.
type tree []extent

const leafEdges = 8

func newTree(edges int, extentOf func(edge int) extent) tree {
	leaves := 1
	for leaves*leafEdges < edges {
		leaves *= 2
	}
	t := make(tree, 2*leaves-1)
	t.fill(0, 0, edges, extentOf)
	return t
}

func (t tree) fill(node, start, end int, extentOf func(edge int) extent) {
	if end-start > leafEdges {
		middle := (start + end) / 2
		t.fill(2*node+1, start, middle, extentOf)
		t.fill(2*node+2, middle, end, extentOf)
		t[node] = t[2*node+1].union(t[2*node+2])
		return
	}
	t[node] = extentOf(start)
	for i := start + 1; i < end; i++ {
		t[node] = t[node].union(extentOf(i))
	}
}

// search yields, in ascending order, the edges of the leaves that are wanted together with all nodes above them.
func (t tree) search(edges int, m module.Meter, wanted func(extent) bool) iter.Seq[int] {
	return func(yield func(int) bool) { t.visit(0, 0, edges, m, wanted, yield) }
}

func (t tree) visit(node, start, end int, m module.Meter, wanted func(extent) bool, yield func(int) bool) (more bool) {
	m.Spend(workBox)
	if !wanted(t[node]) {
		return true
	}
	if end-start > leafEdges {
		middle := (start + end) / 2
		return t.visit(2*node+1, start, middle, m, wanted, yield) && t.visit(2*node+2, middle, end, m, wanted, yield)
	}
	for i := start; i < end; i++ {
		if !yield(i) {
			return false
		}
	}
	return true
}
