package vector

import (
	"encoding/binary"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/ordered"
	"github.com/redraftdb/redraft/fsm/wire"
)

// docs/internals/formats/vectors.md describes the format.
const (
	versionPlain  = 1
	versionLayers = 2 // for a graph of Vamana that has layers
	pieceSize     = 64 << 10
)

// Save encodes everything that Load needs except the vectors themselves, and passes it to emit in one or more pieces. Each piece but the
// last is about 64 KB. emit may keep the pieces.
func (x *Index) Save(emit func(piece []byte)) {
	w := &writer{emit: emit}
	if g := x.graph; g != nil && g.vamana && g.layered > 0 {
		w.number(versionLayers)
		w.number(int(g.layered))
	} else {
		w.number(versionPlain)
	}
	w.number(x.documents.Len())
	for doc := range uint32(x.documents.Len()) {
		w.number(len(x.documents.Get(doc)))
	}
	if x.graph != nil {
		x.saveGraph(w)
	}
	emit(w.piece)
}

func (x *Index) saveGraph(w *writer) {
	g := x.graph
	w.number(g.nodes.Len())
	for id := range uint32(g.nodes.Len()) {
		n := g.nodes.Get(id)
		if n.owners == 0 {
			w.number(0)
			continue
		}
		position, _ := slices.BinarySearchFunc(x.documents.Get(n.first), n.vector, compareVectors)
		w.number(position + 1)
		w.number(int(n.first))
	}
	for id := range uint32(g.nodes.Len()) {
		for _, l := range g.links.Get(id) {
			w.number(len(l.out))
			lowest := uint32(0)
			for _, to := range l.out {
				w.number(int(to - lowest))
				lowest = to + 1
			}
		}
	}
}

// Load returns an index that behaves exactly like the one whose Save wrote the pieces. It calls vectorsOf once for each document that had
// vectors, and vectorsOf must return those same vectors, in any order. Load fails if the pieces do not describe a valid index of these
// vectors.
func Load(o Options, pieces [][]byte, vectorsOf func(doc uint32) []Vector) (*Index, error) {
	r := &reader{Reader: wire.NewReader(slices.Concat(pieces...))}
	x := New(o)
	switch version := r.Uvarint(); {
	case version == versionLayers && o.Algorithm == Vamana:
		x.graph.layered = r.below(allLayered + 1)
	case version != versionPlain:
		return nil, errVersion
	}
	for doc := range r.count() {
		var vectors []Vector
		if count := r.Uvarint(); count > 0 {
			vectors = distinct(vectorsOf(doc))
			if uint64(len(vectors)) != count {
				return nil, errVectors
			}
		}
		x.store(doc, vectors)
	}
	valid := true
	if x.graph != nil {
		valid = x.loadNodes(r) && x.loadOwners() && x.graph.loadLinks(r)
	}
	if !valid || r.outOfRange || !r.Done() {
		return nil, errDamaged
	}
	return x, nil
}

// loadNodes creates the nodes with their first owners. It reports whether their vectors exist, and are finite and distinct.
func (x *Index) loadNodes(r *reader) bool {
	for id := range r.count() {
		position := r.below(x.vectors + 1)
		if position == 0 {
			x.editor.release(id, id)
			continue
		}
		doc := r.below(x.documents.Len())
		vectors := x.documents.Get(doc)
		if int(position) > len(vectors) {
			return false
		}
		v := vectors[position-1]
		if _, taken := ordered.Lookup(x.editor.byBlob, v.blob); taken || !v.finite() {
			return false
		}
		x.editor.create(id, v, doc, x.graph.newHeight(id))
	}
	return true
}

// loadOwners adds the remaining owners to the nodes. It reports whether each finite vector has a node, with the right first owner.
func (x *Index) loadOwners() bool {
	for doc := range uint32(x.documents.Len()) {
		vectors := x.documents.Get(doc)
		for i, v := range vectors {
			if !v.finite() {
				continue
			}
			id, ok := ordered.Lookup(x.editor.byBlob, v.blob)
			n := x.graph.nodes.Get(id)
			if !ok || doc < n.first {
				return false
			}
			if doc > n.first {
				x.graph.addOwner(id, doc)
				vectors[i] = n.vector
			}
		}
	}
	return true
}

// loadLinks reads the links, and reports whether they meet the invariants. It changes the lists in place: nothing shares them yet.
func (g *graph) loadLinks(r *reader) bool {
	for id := range uint32(g.nodes.Len()) {
		source := g.links.Get(id)
		for layer := range source {
			out := make([]uint32, r.below(g.maxOut(layer)+1))
			lowest := uint32(0)
			for i := range out {
				to := lowest + r.below(g.nodes.Len()-int(lowest))
				target := g.links.Get(to)
				if to == id || layer >= len(target) || len(target[layer].in) == g.maxIn() {
					return false
				}
				target[layer].in = append(target[layer].in, id)
				out[i] = to
				lowest = to + 1
			}
			source[layer].out = out
			g.linkCount += len(out)
		}
	}
	return true
}

// A writer cuts a sequence of numbers into pieces.
type writer struct {
	emit  func(piece []byte)
	piece []byte
}

func (w *writer) number(n int) {
	if len(w.piece) >= pieceSize {
		w.emit(w.piece)
		w.piece = nil
	}
	w.piece = binary.AppendUvarint(w.piece, uint64(n))
}

// A reader reads numbers and checks their range. It returns 0 for a number that is missing or out of range.
type reader struct {
	wire.Reader
	outOfRange bool
}

func (r *reader) below(limit int) uint32 {
	n := r.Uvarint()
	if n >= uint64(limit) {
		r.outOfRange = true
		return 0
	}
	return uint32(n)
}

// count reads the length of a list. Each item takes at least one byte, so count rejects a length that the remaining input cannot hold. That
// keeps damaged input from causing a large allocation.
func (r *reader) count() uint32 { return r.below(r.Len()) }
