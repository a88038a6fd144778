package vectorset

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/ordered"
	"github.com/redraftdb/redraft/snapshot"
)

// The RDB encoding is that of Redis; docs/internals/formats/vectors.md describes it. Redis requires a node for each element, and that every
// link has a counterpart in the other direction. So Save writes a node's incoming links as well as its outgoing links, and joins the
// elements of a node in a chain. Each element has a list of numbers, and Redis ignores any that follow its own. That is where Save puts an
// appendix, from which load restores the original graph.

// The flags of a set.
const (
	hasProjection = 1
	hasAttributes = 2
)

// appendixVersion is the first number of an appendix.
const appendixVersion = 1

func codec() module.Codec { return module.Codec{Name: "vectorset", Load: load, AddPiece: addPiece} }

// Codec implements module.Value.
func (s *set) Codec() module.Codec { return codec() }

// Save implements module.Value.
func (s *set) Save(w *snapshot.ModuleWriter) {
	var flags uint64
	if s.projection != nil {
		flags |= hasProjection
	}
	if s.withAttributes > 0 {
		flags |= hasAttributes
	}
	w.Unsigned(uint64(s.dim))
	w.Unsigned(uint64(s.Len()))
	w.Unsigned(uint64(s.m)<<8 | uint64(s.encoding))
	w.Unsigned(flags)
	if s.projection != nil {
		w.Unsigned(uint64(s.inputDim))
		w.StringPieces(s.projectionBytes(), s.rows)
	}

	// Each element is written one step late, when it is known whether its node has another element.
	sv := saver{set: s, w: w, lastID: uint64(s.graph.Span())}
	var pending *element
	for e := range ordered.All(s.byNode) {
		if pending != nil {
			sv.element(pending, e.node == pending.node)
		}
		pending = e
	}
	if pending != nil {
		sv.element(pending, false)
	}
}

// rows yields the rows of the projection, each with all of its weights.
func (s *set) rows(yield func([]byte) bool) {
	for _, row := range s.projection {
		weights := make([]byte, 4*s.inputDim)
		copy(weights, row)
		if !yield(weights) {
			return
		}
	}
}

// A saver writes elements, in the order of their nodes. In the file, the first element of a node has the node's id plus 1. The other
// elements get the ids above those.
type saver struct {
	set      *set
	w        *snapshot.ModuleWriter
	lastID   uint64 // the highest id that has been handed out
	previous uint64 // the id of the element before the next one in its chain, or 0

	numbers []uint64 // a buffer
	text    []byte   // a buffer
}

// element writes an element. continues says whether the next element has the same node.
func (sv *saver) element(e *element, continues bool) {
	id := uint64(e.node) + 1
	if sv.previous != 0 {
		id = sv.lastID
	}
	var chain []uint64
	if sv.previous != 0 {
		chain = append(chain, sv.previous)
	}
	if continues {
		sv.lastID++
		chain = append(chain, sv.lastID)
	}
	if sv.previous == 0 {
		sv.describeNode(e, id, chain)
	} else {
		sv.numbers = append(sv.numbers[:0], id, 0)
		sv.addLayer(0, chain)
		sv.numbers = append(sv.numbers, e.scale.word(), appendixVersion)
	}
	sv.previous = 0
	if continues {
		sv.previous = id
	}

	sv.string(e.name)
	if sv.set.withAttributes > 0 {
		sv.string(e.attributes)
	}
	sv.string(sv.set.graph.At(e.node).Blob())
	sv.w.Unsigned(uint64(len(sv.numbers)))
	for _, n := range sv.numbers {
		sv.w.Unsigned(n)
	}
}

// describeNode sets the numbers for the first element of a node. In each layer the outgoing links come first, and the appendix says how
// many they are.
func (sv *saver) describeNode(e *element, id uint64, chain []uint64) {
	g := sv.set.graph
	height := g.Height(e.node)
	sv.numbers = append(sv.numbers[:0], id, uint64(height-1))
	for layer := range height {
		out, in := g.Out(e.node, layer), g.In(e.node, layer)
		ids := make([]uint64, 0, len(out)+len(in)+len(chain))
		for _, to := range out {
			ids = append(ids, uint64(to)+1)
		}
		for _, from := range in {
			if _, mutual := slices.BinarySearch(out, from); !mutual {
				ids = append(ids, uint64(from)+1)
			}
		}
		if layer == 0 {
			ids = append(ids, chain...)
		}
		sv.addLayer(layer, ids)
	}
	sv.numbers = append(sv.numbers, e.scale.word(), appendixVersion, uint64(g.UnusedAfter(e.node)))
	for layer := range height {
		sv.numbers = append(sv.numbers, uint64(len(g.Out(e.node, layer))))
	}
}

// addLayer adds the links of one layer to the numbers, with the capacity that Redis should reserve for them.
func (sv *saver) addLayer(layer int, ids []uint64) {
	capacity := sv.set.m
	if layer == 0 {
		capacity *= 2
	}
	sv.numbers = append(sv.numbers, uint64(len(ids)), uint64(max(capacity, len(ids))))
	sv.numbers = append(sv.numbers, ids...)
}

func (sv *saver) string(s string) {
	sv.text = append(sv.text[:0], s...)
	sv.w.String(sv.text)
}
