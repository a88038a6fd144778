package vector

import (
	"iter"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/ordered"
	"github.com/redraftdb/redraft/fsm/internal/paged"
)

// A graph is a hierarchical navigable small world (HNSW). Layer 0 has all nodes, and each further layer has about one in m of the
// nodes in the layer below. In each of its layers, a node has directed links to nodes near it. The graph of Vamana has only layer
// 0 until AddLayers is called (layers.go).
//
// Invariants:
//   - There is one node for each distinct finite vector. Its owners are the documents that have this vector.
//   - A node is in layers 0 to height(id)-1. The entry point is the node with the greatest height; the lowest id breaks a tie.
//   - A link joins two different nodes of the same layer. The source lists it as outgoing, and the target as incoming. These lists are
//     sorted, and have at most maxOut and maxIn ids respectively.
//   - A stored slice never changes, because frozen copies share it.
type graph struct {
	space  space
	m      int // maximum number of links that a new node gets in a layer
	degree int // maximum number of links from a node in layer 0
	vamana bool

	layered uint32 // nodes with this id or a higher one are only in layer 0

	nodes    paged.Array[node]
	links    paged.Array[[]links] // by node, and then by layer; nil for an unused id
	coOwners pairSet              // node and document, for all owners but the first
	entry    uint32               // where walks begin, if there are nodes

	size, linkCount int
}

func newGraph(o Options) *graph {
	if o.Algorithm == Vamana {
		return &graph{space: newSpace(o), m: o.M, degree: o.M, vamana: true, coOwners: newPairSet()}
	}
	return &graph{space: newSpace(o), m: o.M, degree: 2 * o.M, layered: allLayered, coOwners: newPairSet()}
}

type node struct {
	vector Vector
	first  uint32 // the owner with the lowest id
	owners uint32 // number of owners; 0 for an unused id
}

// links are the links of one node in one layer. Only the editor needs the incoming links; searches do not.
type links struct{ out, in []uint32 }

// A pair is two numbers, ordered by the first and then by the second.
type pair uint64

func pairOf(first, second uint32) pair { return pair(first)<<32 | pair(second) }
func (p pair) first() uint32           { return uint32(p >> 32) }
func (p pair) second() uint32          { return uint32(p) }

// A pairSet is a sorted set of pairs.
type pairSet = ordered.Map[pair, struct{}]

//go:noinline
func newPairSet() pairSet { return ordered.NewMap[pair, struct{}]() }

// maxHeight is the maximum number of layers of a node.
const maxHeight = 32

// height returns the number of layers of a node.
func (g *graph) height(id uint32) int { return len(g.links.Get(id)) }

// newHeight returns the number of layers of a node that is created with the given id.
func (g *graph) newHeight(id uint32) int {
	if id >= g.layered {
		return 1
	}
	return g.drawHeight(id)
}

// drawHeight draws a number of layers. A hash of the id (SplitMix64) takes the place of a random number.
func (g *graph) drawHeight(id uint32) int {
	ratio := uint64(g.m)
	if g.vamana { // its m is the degree of layer 0
		ratio = min(ratio, DefaultM)
	}
	h := (uint64(id) + 1) * 0x9e3779b97f4a7c15
	h = (h ^ h>>30) * 0xbf58476d1ce4e5b9
	h = (h ^ h>>27) * 0x94d049bb133111eb
	h ^= h >> 31
	height := 1
	for ; h%ratio == 0 && height < maxHeight; h /= ratio {
		height++
	}
	return height
}

func (g *graph) maxOut(layer int) int {
	if layer == 0 {
		return g.degree
	}
	return g.m
}

// maxIn returns the maximum number of links to a node in one layer, which bounds the work of deleting the node. Without a limit, all nodes
// might link to the most central node.
func (g *graph) maxIn() int { return 256 + 4*g.m }

func (g *graph) vector(id uint32) Vector           { return g.nodes.Get(id).vector }
func (g *graph) out(id uint32, layer int) []uint32 { return g.links.Get(id)[layer].out }
func (g *graph) in(id uint32, layer int) []uint32  { return g.links.Get(id)[layer].in }

// canLink reports whether a link may be added: it must not exist yet, and must join two different nodes.
func (g *graph) canLink(from, to uint32, layer int) bool {
	_, linked := slices.BinarySearch(g.out(from, layer), to)
	return from != to && !linked
}

// setLink adds a link that does not exist, or removes one that does.
func (g *graph) setLink(from, to uint32, layer int, present bool) {
	change, count := withoutID, -1
	if present {
		change = withID
		count = 1
	}
	source := slices.Clone(g.links.Get(from))
	target := slices.Clone(g.links.Get(to))
	source[layer].out = change(source[layer].out, to)
	target[layer].in = change(target[layer].in, from)
	g.links.Set(from, source)
	g.links.Set(to, target)
	g.linkCount += count
}

func withID(ids []uint32, id uint32) []uint32 {
	i, _ := slices.BinarySearch(ids, id)
	return slices.Concat(ids[:i], []uint32{id}, ids[i:])
}

func withoutID(ids []uint32, id uint32) []uint32 {
	i, _ := slices.BinarySearch(ids, id)
	return slices.Concat(ids[:i], ids[i+1:])
}

// owners yields the documents that have a node's vector, in order.
func (g *graph) owners(id uint32) iter.Seq[uint32] {
	return func(yield func(uint32) bool) {
		if n := g.nodes.Get(id); yield(n.first) && n.owners > 1 {
			ordered.AscendMap(g.coOwners, pairOf(id, 0), func(p pair, _ struct{}) bool { return p.first() == id && yield(p.second()) })
		}
	}
}

// addOwner adds another owner to a node.
func (g *graph) addOwner(id, doc uint32) {
	n := g.nodes.Get(id)
	g.coOwners.Set(pairOf(id, max(n.first, doc)), struct{}{})
	g.nodes.Set(id, node{n.vector, min(n.first, doc), n.owners + 1})
}

// removeOwner removes one of several owners from a node.
func (g *graph) removeOwner(id, doc uint32) {
	n := g.nodes.Get(id)
	for first := range g.owners(id) {
		if first != doc {
			n.first = first
			break
		}
	}
	g.coOwners.Delete(pairOf(id, max(n.first, doc)))
	g.nodes.Set(id, node{n.vector, n.first, n.owners - 1})
}

// The memory of the parts of a graph, in bytes.
const perNode, perLink, perCoOwner = 176, 9, 16

// bytes estimates the memory of the graph and its editor, without the vectors.
func (g *graph) bytes() int64 {
	return int64(g.size)*perNode + int64(g.linkCount)*perLink + int64(g.coOwners.Len())*perCoOwner
}

func (g *graph) freeze() *graph {
	frozen := *g
	frozen.nodes = g.nodes.Freeze()
	frozen.links = g.links.Freeze()
	frozen.coOwners = ordered.CopyMap(g.coOwners)
	return &frozen
}
