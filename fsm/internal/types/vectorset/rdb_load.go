package vectorset

import (
	"cmp"
	"errors"
	"math"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/types/search/vector"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/snapshot"
)

var errInvalid = errors.New("the vector set is damaged, or exceeds the limits")

// load reads a set. If Save wrote it, the result is exactly the original. If Redis wrote it, the set takes over Redis' layers and links,
// which is much faster than inserting each vector.
func load(r *snapshot.ModuleReader, _ *value.Memory) (module.Value, error) {
	dim, count, config, flags := r.Unsigned(), r.Unsigned(), r.Unsigned(), r.Unsigned()
	var inputDim uint64
	if flags&hasProjection != 0 {
		inputDim = r.Unsigned()
	}
	m := cmp.Or(config>>8, defaultM) // the first versions of Redis did not store it
	sh, ok := newShape(dim, inputDim, config&0xff, m)
	if !ok || count > maxElements || (flags&hasProjection != 0 && inputDim == 0) {
		return nil, errInvalid
	}
	l := loader{set: newSet(sh), r: r, nodeOf: map[uint64]uint32{}}
	ok = inputDim == 0 || l.readProjection()
	for ; ok && count > 0; count-- {
		ok = l.readElement(flags&hasAttributes != 0)
	}
	ok = ok && l.link()
	if !ok {
		return nil, errInvalid
	}
	return l.set, nil
}

// A loader reads a set. Its methods report whether the input is valid.
type loader struct {
	set *set
	r   *snapshot.ModuleReader

	fromRedis bool              // the elements have no appendix
	nodeOf    map[uint64]uint32 // by the id in the file; only if fromRedis
	unlinked  []unlinkedNode    // in the order of the ids
	numbers   []uint64          // a buffer
}

// An unlinkedNode has the links of a node until all nodes are there.
type unlinkedNode struct {
	id     uint32
	layers [][]uint64 // the ids that the targets have in the file
}

func (l *loader) readProjection() bool {
	matrix := l.r.String()
	if len(matrix) != l.set.projectionBytes() {
		return false
	}
	size := 4 * l.set.inputDim
	for i := range l.set.projection {
		l.set.projection[i] = string(matrix[i*size:][:size])
	}
	return true
}

func (l *loader) readElement(withAttributes bool) bool {
	s, r := l.set, l.r
	e := &element{name: string(r.String())}
	if withAttributes {
		e.attributes = string(r.String())
	}
	blob := string(r.String())
	l.numbers = l.numbers[:0]
	for n := r.Unsigned(); n > 0 && r.Err() == nil; n-- {
		l.numbers = append(l.numbers, r.Unsigned())
	}
	d, ok := parseDescription(l.numbers)
	if !ok || r.Err() != nil || len(blob) != s.encoding.Size(s.dim) {
		return false
	}
	r.Spend(s.workToStore(e))
	if s.Len() == 0 {
		l.fromRedis = len(d.appendix) == 0
	}
	if s.find(e.name) != nil || l.fromRedis != (len(d.appendix) == 0) {
		return false
	}

	if s.encoding != vector.Bytes {
		d.scale &= math.MaxUint32 // Redis does not initialize the peak if it has no use for it
	}
	v, validVector := s.graph.Vector(blob)
	sc, validScale := scaleOf(d.scale)
	if !validVector || !validScale { // Redis accepts NaN and infinity
		v = s.zeroVector()
		sc = zeroScale()
	}
	e.scale = sc
	if l.fromRedis {
		e.node, ok = l.adoptNode(v, d)
	} else {
		e.node, ok = l.restoreNode(v, d)
	}
	if ok {
		s.store(e)
	}
	return ok
}

// workToStore returns the work of checking that an element is new, and of adding it to the trees.
func (s *set) workToStore(e *element) int64 { return call.WorkStore + 3*s.workToFind(len(e.name)) }

// restoreNode returns the node of an element that Save wrote. It creates the node for its first element.
func (l *loader) restoreNode(v vector.Vector, d description) (node uint32, ok bool) {
	g := l.set.graph
	switch {
	case d.appendix[0] != appendixVersion:
		return 0, false
	case len(d.appendix) == 1:
		return g.Find(v)
	case len(d.appendix) != 2+len(d.layers):
		return 0, false
	}
	for layer, outgoing := range d.appendix[2:] {
		if outgoing > uint64(len(d.layers[layer])) {
			return 0, false
		}
		d.layers[layer] = slices.Clone(d.layers[layer][:outgoing])
	}
	node = uint32(d.id - 1)
	l.unlinked = append(l.unlinked, unlinkedNode{node, d.layers})
	return node, g.Place(d.id-1, d.appendix[1], v, uint64(len(d.layers)), l.r)
}

// adoptNode returns the node of an element that Redis wrote. Elements with equal vectors share a node, which gets the links of all of them.
func (l *loader) adoptNode(v vector.Vector, d description) (node uint32, ok bool) {
	g := l.set.graph
	if _, taken := l.nodeOf[d.id]; taken {
		return 0, false
	}
	node, ok = g.Find(v)
	if !ok {
		node = g.Span()
		l.unlinked = append(l.unlinked, unlinkedNode{node, make([][]uint64, len(d.layers))})
		ok = g.Place(uint64(node), 0, v, uint64(len(d.layers)), l.r)
	}
	l.nodeOf[d.id] = node
	layers := l.unlinked[node].layers
	for i := range min(len(layers), len(d.layers)) {
		layers[i] = append(layers[i], d.layers[i]...)
	}
	return node, ok
}

// link gives all nodes their links.
func (l *loader) link() bool {
	link := l.set.graph.Link
	if l.fromRedis {
		link = l.set.graph.Adopt
	}
	for _, n := range l.unlinked {
		for layer, ids := range n.layers {
			targets, ok := l.nodes(ids)
			ok = ok && link(n.id, layer, targets, l.r)
			if !ok {
				return false
			}
		}
		clear(n.layers) // frees their memory early
	}
	return true
}

// nodes returns the nodes that have the given ids in the file.
func (l *loader) nodes(ids []uint64) (nodes []uint32, ok bool) {
	nodes = make([]uint32, len(ids))
	for i, id := range ids {
		nodes[i], ok = uint32(id-1), id-1 < vector.MaxNodes
		if l.fromRedis {
			nodes[i], ok = l.nodeOf[id]
		}
		if !ok {
			return nil, false
		}
	}
	return nodes, true
}

// A description is the list of numbers that follows the vector of an element. Its slices are parts of that list.
type description struct {
	id       uint64
	layers   [][]uint64 // the targets of the links
	scale    uint64
	appendix []uint64
}

func parseDescription(numbers []uint64) (d description, ok bool) {
	if len(numbers) < 2 {
		return d, false
	}
	d.id = numbers[0]
	topLayer, version := numbers[1]&0xff, numbers[1]>>24
	if version > 1 {
		return d, false
	}
	// A layer has a count, a capacity and the links. In version 1, a number about the longest link follows.
	numbers = numbers[2:]
	overhead := 2 + version
	for range topLayer + 1 {
		if uint64(len(numbers)) < overhead || numbers[0] > uint64(len(numbers))-overhead {
			return d, false
		}
		d.layers = append(d.layers, numbers[2:][:numbers[0]])
		numbers = numbers[overhead+numbers[0]:]
	}
	if len(numbers) == 0 {
		return d, false
	}
	d.scale = numbers[0]
	d.appendix = numbers[1:]
	return d, true
}
