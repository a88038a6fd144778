package vector

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/module"
)

// A Graph is restored by placing all nodes, and then linking them, both in the order of their ids. It is valid after each step, and after
// the last step it behaves exactly like the original.

// WorkOfLinking is the work of Link for each target.
const WorkOfLinking = 8

// WorkOfPlacing returns the work of Place, apart from that for unused ids.
func (g *Graph) WorkOfPlacing() int64 { return 2*workLink + 2*g.WorkOfDistance() }

// UnusedAfter returns the number of unused ids between a node and the next node, or Span.
func (g *Graph) UnusedAfter(id uint32) uint32 {
	for next := range g.Nodes(id + 1) {
		return next - id - 1
	}
	return g.Span() - id - 1
}

// Place adds a node without links, followed by the given number of unused ids. It reports whether it could: the id must be at least Span,
// and no other node may have the vector.
func (g *Graph) Place(id, unusedAfter uint64, v Vector, height uint64, m module.Meter) bool {
	const idsPerUnit = 4 // saving and copying the graph visit every id
	span := uint64(g.Span())
	inRange := span <= id && id < MaxNodes && unusedAfter < MaxNodes-id && 0 < height && height <= maxHeight
	if _, taken := g.Find(v); taken || !inRange {
		return false
	}
	m.Spend(g.WorkOfPlacing() + int64(id-span+unusedAfter)/idsPerUnit)
	e := g.editor
	e.create(uint32(id), v, 0, int(height))
	if id > span {
		e.release(uint32(span), uint32(id-1))
	}
	if unusedAfter > 0 {
		e.release(uint32(id+1), uint32(id+unusedAfter))
	}
	return true
}

// Link gives a node its outgoing links in one layer, and reports whether it could. The node must have none there yet, and the targets must
// be sorted. Link keeps the slice.
func (g *Graph) Link(id uint32, layer int, targets []uint32, m module.Meter) bool {
	if layer >= g.Height(id) || len(g.Out(id, layer)) > 0 || len(targets) > g.graph.maxOut(layer) {
		return false
	}
	m.Spend(WorkOfLinking * int64(len(targets)))
	for i, to := range targets {
		if !g.mayAppendLink(id, to, layer) || (i > 0 && to <= targets[i-1]) {
			return false
		}
	}
	for _, to := range targets {
		// Appending in place is safe. The graph from which g was forked never looks beyond the length that it knows.
		layers := slices.Clone(g.graph.links.Get(to))
		layers[layer].in = append(layers[layer].in, id)
		g.graph.links.Set(to, layers)
	}
	layers := slices.Clone(g.graph.links.Get(id))
	layers[layer].out = targets
	g.graph.links.Set(id, layers)
	g.graph.linkCount += len(targets)
	return true
}

// mayAppendLink reports whether from may become the last of the incoming links of to.
func (g *Graph) mayAppendLink(from, to uint32, layer int) bool {
	if from == to || layer >= g.Height(to) {
		return false
	}
	in := g.In(to, layer)
	return len(in) == 0 || (len(in) < g.graph.maxIn() && in[len(in)-1] < from)
}

// Adopt is like Link, but for links from a graph that was built by other rules. The targets may be in any order. Adopt leaves out those
// that Link would reject, and if too many remain, it chooses among them.
func (g *Graph) Adopt(id uint32, layer int, targets []uint32, m module.Meter) bool {
	const candidatesPerLink = 4
	m.Spend(workOwner * int64(len(targets)))
	slices.Sort(targets)
	targets = slices.DeleteFunc(slices.Compact(targets), func(to uint32) bool { return !g.mayAppendLink(id, to, layer) })
	if limit := g.graph.maxOut(layer); len(targets) > limit {
		e := g.editor
		e.walk.budget = budget{m, updateBudget}
		near := e.byDistance(id, targets)
		targets = e.choose(near[:min(len(near), candidatesPerLink*limit)], limit)
		e.walk.budget = budget{}
		slices.Sort(targets)
	}
	return g.Link(id, layer, slices.Clone(targets), m)
}

// Copy returns an independent graph with the same contents. It does not change g.
func (g *Graph) Copy() *Graph {
	from := g.graph
	to := &graph{space: from.space, m: from.m, degree: from.degree, layered: from.layered, linkCount: from.linkCount, coOwners: newPairSet()}
	c := &Graph{graph: to, editor: newEditor(to, 0), size: g.size}
	var unlimited module.Tally
	for id := range g.Nodes(0) {
		c.Place(uint64(id), uint64(g.UnusedAfter(id)), g.At(id), uint64(g.Height(id)), &unlimited)
		layers := to.links.Get(id)
		for i, l := range from.links.Get(id) {
			layers[i] = links{out: l.out, in: slices.Clip(l.in)} // Link appends to in
		}
	}
	return c
}
