package vector

import (
	"iter"
	"math"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/ordered"
	"github.com/redraftdb/redraft/fsm/internal/types/search/vector/kernel"
)

// An Encoding is the form of the vectors in a Graph. It also selects the distance, which is always between 0 and 2.
type Encoding uint8

// The encodings.
const (
	Floats Encoding = iota // a little-endian float32 for each element, with the cosine distance
	Bytes                  // an int8 for each element, with the cosine distance
	Bits                   // a bit for each element, in words of 8 bytes; the distance is twice the share of the bits that differ
)

// Size returns the size in bytes of a vector with dim elements.
func (e Encoding) Size(dim int) int {
	switch e {
	case Floats:
		return 4 * dim
	case Bytes:
		return dim
	}
	return (dim + 63) / 64 * 8
}

// MaxNodes is the maximum number of nodes in a Graph.
const MaxNodes = 1 << 28

// A Graph is an HNSW graph without an Index around it. It has no documents: it gives each distinct vector an id, and its user keeps track
// of what that node stands for. It is deterministic, like an Index.
//
// A method that changes the graph must not run concurrently with any other call.
type Graph struct {
	graph  *graph
	editor *editor
	size   int // of a vector, in bytes
}

// NewGraph returns an empty graph for vectors with dim elements. m is the number of links that a new node gets in a layer. It must be at
// least 2, and a value above MaxM counts as MaxM.
func NewGraph(e Encoding, dim, m int) *Graph {
	o := Options{Algorithm: HNSW, Element: Int8, Metric: Cosine, Dim: dim, M: min(m, MaxM)}
	if e == Floats {
		o.Element = Float32
	}
	g := newGraph(o)
	if e == Bits {
		g.space = newBitSpace(dim)
	}
	return &Graph{graph: g, editor: newEditor(g, 0), size: e.Size(dim)}
}

// Vector returns the vector with the given bytes. ok is false if their number is wrong, if the vector is not finite, or if it has a bit
// beyond its last element.
func (g *Graph) Vector(blob string) (v Vector, ok bool) {
	s := g.graph.space
	if len(blob) != g.size {
		return Vector{}, false
	}
	if s.bits > 0 {
		return Vector{blob: blob}, !kernel.HasBitsFrom(blob, s.bits)
	}
	v = Vector{blob, nanToInf(kernel.Sum(s.format, kernel.Product, blob, blob, ""))}
	return v, v.finite()
}

// Blob returns the bytes of a vector of a Graph.
func (v Vector) Blob() string { return v.blob }

// Len returns the number of nodes.
func (g *Graph) Len() int { return g.graph.size }

// Span returns the highest id that was ever used, plus one.
func (g *Graph) Span() uint32 { return uint32(g.graph.nodes.Len()) }

// Bytes estimates the memory of the graph and its vectors.
func (g *Graph) Bytes() int64 {
	const firstPages, idsPerByte = 8 << 10, 4
	return firstPages + int64(g.Span()/idsPerByte) + g.graph.bytes() + int64(g.Len())*int64(g.size)
}

// BytesOfNode estimates by how much Insert increases Bytes.
func (g *Graph) BytesOfNode() int { return g.size + perNode + min(g.Len(), g.graph.degree)*perLink }

// Nodes yields the ids of the nodes in order, beginning at from.
func (g *Graph) Nodes(from uint32) iter.Seq[uint32] {
	return func(yield func(uint32) bool) {
		for id := from; id < g.Span(); id++ {
			if g.graph.height(id) > 0 && !yield(id) {
				return
			}
		}
	}
}

// At returns the vector of a node.
func (g *Graph) At(id uint32) Vector { return g.graph.vector(id) }

// Height returns the number of layers of a node, or 0 if the id is unused.
func (g *Graph) Height(id uint32) int { return g.graph.height(id) }

// Layers returns the greatest height of any node.
func (g *Graph) Layers() int { return g.graph.height(g.graph.entry) }

// Out returns the sorted targets of a node's links in one of its layers. The caller must not change them.
func (g *Graph) Out(id uint32, layer int) []uint32 { return g.graph.out(id, layer) }

// In is like Out, but returns the nodes that link to the given one.
func (g *Graph) In(id uint32, layer int) []uint32 { return g.graph.in(id, layer) }

// Distance returns the distance between two nodes.
func (g *Graph) Distance(a, b uint32) float64 { return g.graph.space.distance(g.At(a), g.At(b), "") }

// WorkOfDistance returns the work of measuring one distance.
func (g *Graph) WorkOfDistance() int64 { return g.graph.space.work }

// Find returns the node that has a vector. It must not be called after Fork.
func (g *Graph) Find(v Vector) (id uint32, found bool) {
	id, found = ordered.Lookup(g.editor.byBlob, v.blob)
	return id, found
}

// WorkOfChange estimates the work of Insert or Delete.
func (g *Graph) WorkOfChange() int64 {
	measured := min(g.Len(), DefaultEFConstruction*g.graph.m)
	return min(int64(measured)*g.graph.space.work, updateBudget)
}

// Insert adds a node for a vector that has none yet. The graph must have fewer than MaxNodes nodes. The node chooses its links from ef
// candidates, or from MaxEFConstruction if that is less. Insert returns the node's id and the work that it has done, which is bounded.
func (g *Graph) Insert(v Vector, ef int) (id uint32, work int64) {
	work = g.edit(ef, func() { id = g.editor.insert(v, 0) })
	return id, work
}

// Share takes the place of Insert for a vector that has a node already. It draws a height from seed, and raises the node if it is lower. So
// a node that stands for many things is as high as the highest of their nodes would be, and as easy to find. Share returns the work that it
// has done, which is bounded.
func (g *Graph) Share(id, seed uint32, ef int) (work int64) {
	height := g.graph.drawHeight(seed)
	if height <= g.Height(id) {
		return 0
	}
	return g.edit(ef, func() { g.editor.raise(id, height) })
}

// Delete removes a node, and returns the work that it has done, which is bounded.
func (g *Graph) Delete(id uint32) (work int64) {
	return g.edit(0, func() { g.editor.delete(id) })
}

// edit runs a change within the budget of an update. It does not keep the buffers of the walk, because there may be many small graphs.
func (g *Graph) edit(ef int, change func()) (work int64) {
	var tally module.Tally
	g.editor.ef = max(min(ef, MaxEFConstruction), g.graph.m)
	g.editor.walk.budget = budget{&tally, updateBudget}
	change()
	g.editor.walk = walk{graph: g.graph}
	return int64(tally)
}

// A Search says what Graph.Nearest looks for.
type Search struct {
	Vector Vector
	Count  int  // the number of nodes to return
	EF     int  // the number of candidates from which they are chosen, if that is more than Count
	Exact  bool // measure all nodes

	// Adaptive lets the walk go on beyond EF candidates until it has missed few nodes (thorough.go).
	Adaptive bool

	// Allows reports whether a node may be found, and counts its own work. If it is nil, all nodes may be found.
	Allows func(id uint32) bool
	// Effort, unless it is 0, is about how many steps a walk may take. The first step finds the node at which the walk starts. The
	// search settles for what the walk has found, unless that effort would pay for measuring all nodes.
	Effort int64
}

// Nearest returns the nearest nodes, ordered by distance and then by id. Neighbor.Doc is the id of a node. Unless s.Effort is set, Nearest
// returns fewer than s.Count nodes only if the graph has fewer that s.Allows accepts.
func (g *Graph) Nearest(s Search, m module.Meter) []Neighbor {
	best := ranking{k: min(s.Count, g.Len()), radius: math.Inf(1), meter: m}
	if best.k <= 0 {
		return nil
	}
	if nodes, ok := g.walk(s, m); ok {
		for _, c := range nodes {
			best.add(Neighbor{c.id, c.distance})
		}
	} else {
		g.scan(s, &best)
	}
	best.trim()
	return best.neighbors
}

// walk returns candidates for a search. ok is false if a scan is cheaper, or if the walk has found too few.
func (g *Graph) walk(s Search, m module.Meter) (nodes []candidate, ok bool) {
	ef := min(max(s.EF, s.Count), g.Len())
	workOfScan := int64(g.Len()) * g.WorkOfDistance()
	effort := (min(s.Effort, MaxNodes) - 1) * (workExpand + int64(g.graph.m)*g.WorkOfDistance())
	settles := s.Effort > 0 && effort < workOfScan
	adapts := s.Adaptive && !settles
	small := g.Len() <= alwaysExact || ef*g.graph.m >= g.Len() || (adapts && equivalentEF(ef)*g.graph.m >= g.Len())
	if s.Exact || (small && !settles) {
		return nil, false
	}
	w := walk{graph: g.graph, target: s.Vector, accepts: s.Allows, budget: budget{m, workOfScan}}
	if adapts {
		w.left /= scanToWalk
		return w.thorough(nearestGoal(min(s.Count, g.Len()), ef))
	}
	starts := w.descend(0, 1)
	if settles {
		w.left = effort - 1 // a budget of 0 would still pay for a step
	}
	nodes = w.search(starts, 0, ef)
	if w.exhausted() {
		return nodes, settles
	}
	return nodes, len(nodes) == ef
}

// scan measures all nodes. It calls s.Allows only for those that are near enough to matter.
func (g *Graph) scan(s Search, best *ranking) {
	best.meter.Spend(int64(g.Span()) + int64(g.Len())*g.WorkOfDistance())
	for id := range g.Nodes(0) {
		distance := g.graph.space.distance(s.Vector, g.At(id), g.At(id+1).blob)
		if distance <= best.radius && (s.Allows == nil || s.Allows(id)) {
			best.add(Neighbor{id, distance})
		}
	}
}

// Fork returns a graph with the same contents, in constant time. g must not be changed again, unless the fork has been dropped.
// Other goroutines may read g during and after the call.
func (g *Graph) Fork() *Graph {
	forked := *g.graph
	forked.nodes = g.graph.nodes.Fork()
	forked.links = g.graph.links.Fork()
	forked.coOwners = ordered.CopyFrozenMap(g.graph.coOwners)
	return &Graph{graph: &forked, editor: g.editor.fork(&forked), size: g.size}
}
