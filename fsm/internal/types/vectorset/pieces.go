package vectorset

import (
	"encoding/binary"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/types/search/vector"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/wire"
)

// The first piece of a set is its shape. The other pieces consist of records: the rows of the projection, then the elements in the order
// of their nodes, and then the links. docs/internals/formats/vectors.md describes them.
const (
	recordRow     = 1
	recordNode    = 2 // a node with its first element
	recordElement = 3 // another element of a node
	recordLinks   = 4 // the outgoing links of a node in one layer
)

// A cutter divides a set into pieces for a slot move. Its fields say how far it has come.
type cutter struct {
	set      *set
	started  bool
	rows     int
	elements int
	node     uint32 // whose links are next
	layer    int
}

// Cut implements module.Value.
func (s *set) Cut() module.Cutter { return &cutter{set: s} }

// Next implements module.Cutter.
func (c *cutter) Next(dst []byte, maxCost int64) (_ []byte, work int64, more bool) {
	s, start := c.set, len(dst)
	if !c.started {
		c.started = true
		return appendNumbers(dst, uint64(s.dim), uint64(s.inputDim), uint64(s.encoding), uint64(s.m)), s.workToCreate(), true
	}
	for len(dst) == start || work+int64(len(dst)-start) < maxCost {
		var units int64
		switch {
		case c.rows < len(s.projection):
			dst = wire.AppendBytes(appendNumbers(dst, recordRow, uint64(c.rows)), s.projection[c.rows])
			c.rows++
		case c.elements < s.Len():
			dst, units = c.appendElement(dst)
		default:
			dst, units = c.appendLinks(dst)
		}
		work += units
		if c.elements == s.Len() && c.rows == len(s.projection) && c.node >= s.graph.Span() {
			return dst, work, false
		}
	}
	return dst, work, true
}

// workToCreate returns the work of newSet.
func (s shape) workToCreate() int64 { return call.WorkStore + int64(min(s.dim, s.inputDim)) }

func (c *cutter) appendElement(dst []byte) (_ []byte, work int64) {
	s, g := c.set, c.set.graph
	e, _ := s.byNode.GetAt(c.elements)
	previous, _ := s.byNode.GetAt(c.elements - 1)
	c.elements++
	work = s.workToStore(e)
	if previous != nil && previous.node == e.node {
		dst = appendNumbers(dst, recordElement)
	} else {
		dst = appendNumbers(dst, recordNode, uint64(g.UnusedAfter(e.node)), uint64(g.Height(e.node)))
		dst = wire.AppendBytes(dst, g.At(e.node).Blob())
		work += g.WorkOfPlacing()
	}
	dst = appendNumbers(dst, uint64(e.node), e.scale.word())
	return wire.AppendBytes(wire.AppendBytes(dst, e.name), e.attributes), work
}

// appendLinks appends the next record of links, if there is one.
func (c *cutter) appendLinks(dst []byte) (_ []byte, work int64) {
	g := c.set.graph
	for id := range g.Nodes(c.node) {
		targets := g.Out(id, c.layer)
		dst = appendNumbers(dst, recordLinks, uint64(id), uint64(c.layer), uint64(len(targets)))
		for _, to := range targets {
			dst = appendNumbers(dst, uint64(to))
		}
		c.node = id
		c.layer++
		if c.layer == g.Height(id) {
			c.node = id + 1 + g.UnusedAfter(id)
			c.layer = 0
		}
		return dst, vector.WorkOfLinking * int64(len(targets))
	}
	c.node = g.Span()
	return dst, 0
}

func appendNumbers(dst []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		dst = binary.AppendUvarint(dst, n)
	}
	return dst
}

func addPiece(v module.Value, piece []byte, _ *value.Memory, work module.Meter) (_ module.Value, ok bool) {
	r := wire.NewReader(piece)
	if v == nil {
		sh, ok := newShape(r.Uvarint(), r.Uvarint(), r.Uvarint(), r.Uvarint())
		if !ok || !r.Done() {
			return nil, false
		}
		work.Spend(sh.workToCreate())
		return newSet(sh), true
	}
	s := v.(*set)
	for r.Len() > 0 {
		switch kind := r.Uvarint(); kind {
		case recordRow:
			ok = s.addRow(&r)
		case recordNode:
			ok = s.addNode(&r, work)
		case recordElement:
			ok = s.addElement(&r, work)
		case recordLinks:
			ok = s.addLinks(&r, work)
		default:
			ok = false
		}
		if !ok {
			return nil, false
		}
	}
	return s, true
}

// The methods that add a record report whether it is valid. If it is not, they change nothing.

func (s *set) addRow(r *wire.Reader) bool {
	i, row := r.Uvarint(), r.Bytes()
	if r.Failed() || i >= uint64(len(s.projection)) || (len(row) != 0 && len(row) != 4*s.inputDim) {
		return false
	}
	s.projection[i] = string(row)
	return true
}

func (s *set) addNode(r *wire.Reader, work module.Meter) bool {
	unusedAfter, height := r.Uvarint(), r.Uvarint()
	v, ok := s.graph.Vector(string(r.Bytes()))
	e := s.readElement(r, work)
	ok = ok && e != nil && s.graph.Place(uint64(e.node), unusedAfter, v, height, work)
	if ok {
		s.store(e)
	}
	return ok
}

func (s *set) addElement(r *wire.Reader, work module.Meter) bool {
	e := s.readElement(r, work)
	if e == nil || s.graph.Height(e.node) == 0 {
		return false
	}
	s.store(e)
	return true
}

// readElement reads an element, and counts the work of storing it. It returns nil if the element is invalid or not new.
func (s *set) readElement(r *wire.Reader, work module.Meter) *element {
	node := r.Uvarint()
	sc, ok := scaleOf(r.Uvarint())
	e := &element{node: uint32(node), scale: sc, name: string(r.Bytes()), attributes: string(r.Bytes())}
	work.Spend(s.workToStore(e))
	if !ok || r.Failed() || node >= vector.MaxNodes || s.Len() == maxElements || s.find(e.name) != nil {
		return nil
	}
	return e
}

func (s *set) addLinks(r *wire.Reader, work module.Meter) bool {
	span := uint64(s.graph.Span())
	id, layer, count := r.Uvarint(), r.Uvarint(), r.Uvarint()
	if id >= span || layer >= uint64(s.graph.Layers()) || count > uint64(r.Len()) {
		return false
	}
	targets := make([]uint32, count)
	for i := range targets {
		targets[i] = uint32(min(r.Uvarint(), span)) // Link rejects span, which is not a node
	}
	return !r.Failed() && s.graph.Link(uint32(id), int(layer), targets, work)
}
