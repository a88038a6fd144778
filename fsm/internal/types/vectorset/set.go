package vectorset

import (
	"hash/crc32"
	"iter"
	"math/bits"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/ordered"
	"github.com/redraftdb/redraft/fsm/internal/types/search/vector"
	"github.com/redraftdb/redraft/fsm/value"
)

// The limits of a set. Redis has the same for dimensions and M.
const (
	maxDim      = 1 << 16
	minM, maxM  = 4, 4096
	maxWeights  = 1 << 26 // of a projection
	maxElements = vector.MaxNodes
)

// The bytes that a set and an element account for, apart from the graph and the strings.
const setBytes, elementBytes = 512, 88

// A shape has the properties that a set gets when it is created.
type shape struct {
	dim      int // of the stored vectors
	inputDim int // of the vectors before the projection; 0 without a projection
	encoding vector.Encoding
	m        int
}

// newShape returns the shape with the given numbers. ok is false if one is out of range.
func newShape(dim, inputDim, encoding, m uint64) (s shape, ok bool) {
	projects := inputDim == 0 || (dim <= inputDim && inputDim <= maxDim && dim*inputDim <= maxWeights)
	ok = 0 < dim && dim <= maxDim && projects && encoding <= uint64(vector.Bits) && minM <= m && m <= maxM
	return shape{int(dim), int(inputDim), vector.Encoding(encoding), int(m)}, ok
}

// projectionBytes returns the size of the projection's matrix.
func (s shape) projectionBytes() int { return 4 * s.dim * s.inputDim }

// An element is a member of a set. It never changes once it is in a set, because forks share it.
type element struct {
	name       string
	attributes string // empty for none
	node       uint32 // in the graph
	scale      scale
}

func (e *element) bytes() int64 { return elementBytes + int64(len(e.name)+len(e.attributes)) }

// A set is the value of a key. Each node of its graph has at least one element. A set is empty only while a move is filling it, or if it
// was loaded that way.
type set struct {
	module.Heap
	shape
	projection projection // nil if inputDim is 0
	graph      *vector.Graph

	byName ordered.Tree[*element]
	byNode ordered.Tree[*element] // by node, and then by name

	withAttributes int   // number of elements
	elementBytes   int64 // of all elements
}

// newSet returns an empty set. The weights of its projection are still zero.
func newSet(sh shape) *set {
	s := &set{shape: sh, graph: vector.NewGraph(sh.encoding, sh.dim, sh.m)}
	s.byName = ordered.New(func(a, b *element) bool { return a.name < b.name })
	s.byNode = ordered.New(func(a, b *element) bool { return a.node < b.node || (a.node == b.node && a.name < b.name) })
	if sh.inputDim > 0 {
		s.projection = make(projection, sh.dim)
	}
	return s
}

// find returns the element with the given name, or nil.
func (s *set) find(name string) *element {
	e, _ := s.byName.Get(&element{name: name})
	return e
}

// workToFind returns the work of finding an element whose name has the given size.
func (s *set) workToFind(size int) int64 {
	return call.WorkFind + int64(bits.Len(uint(s.Len())))*int64(1+size/call.BytesPerUnit)
}

// elementsOf yields the elements of a node, ordered by name.
func (s *set) elementsOf(node uint32) iter.Seq[*element] {
	return func(yield func(*element) bool) {
		ordered.Ascend(s.byNode, &element{node: node}, func(e *element) bool { return e.node == node && yield(e) })
	}
}

// firstOf returns the first element of a node, or nil if it has none.
func (s *set) firstOf(node uint32) *element {
	for e := range s.elementsOf(node) {
		return e
	}
	return nil
}

// store adds an element whose node exists, and whose name is not in use.
func (s *set) store(e *element) {
	s.byName.Set(e)
	s.byNode.Set(e)
	s.withAttributes += min(len(e.attributes), 1)
	s.elementBytes += e.bytes()
}

// forget undoes store.
func (s *set) forget(e *element) {
	s.byName.Delete(e)
	s.byNode.Delete(e)
	s.withAttributes -= min(len(e.attributes), 1)
	s.elementBytes -= e.bytes()
}

// put adds an element with the direction v, and sets its node. It replaces old, which is the element with the same name, or nil. A new node
// chooses its links from ef candidates. put returns the work that it has done in the graph.
func (s *set) put(old *element, e element, v vector.Vector, ef int) (work int64) {
	switch {
	case old == nil:
		e.node, work = s.nodeFor(e.name, v, ef)
	case s.graph.At(old.node) == v:
		s.forget(old)
		e.node = old.node
	default:
		removing := s.remove(old)
		e.node, work = s.nodeFor(e.name, v, ef)
		work += removing
	}
	s.store(&e)
	return work
}

// nodeFor returns the node for a new element with the direction v, and the work that it has done. It inserts the node if necessary.
func (s *set) nodeFor(name string, v vector.Vector, ef int) (node uint32, work int64) {
	if node, found := s.graph.Find(v); found {
		return node, s.graph.Share(node, crc32.ChecksumIEEE([]byte(name)), ef)
	}
	return s.graph.Insert(v, ef)
}

// remove removes an element, and also its node if no other element has it. It returns the work that it has done in the graph.
func (s *set) remove(e *element) (work int64) {
	s.forget(e)
	if s.firstOf(e.node) != nil {
		return 0
	}
	return s.graph.Delete(e.node)
}

// setAttributes replaces the attributes of an element.
func (s *set) setAttributes(e *element, attributes string) {
	changed := *e
	changed.attributes = attributes
	s.forget(e)
	s.store(&changed)
}

// Len returns the number of elements.
func (s *set) Len() int { return s.byName.Len() }

// Bytes implements value.Large.
func (s *set) Bytes() int64 {
	return setBytes + int64(s.projectionBytes()) + s.graph.Bytes() + s.elementBytes
}

// Fork implements value.Large. The graph and the trees copy their parts when they change.
func (s *set) Fork(*value.Memory) value.Large {
	fork := *s
	fork.projection = slices.Clone(s.projection)
	fork.graph = s.graph.Fork()
	fork.byName = ordered.CopyFrozen(s.byName)
	fork.byNode = ordered.CopyFrozen(s.byNode)
	return &fork
}

// CopyTo implements value.Large.
func (s *set) CopyTo(*value.Memory, value.Cells) value.Large {
	c := newSet(s.shape)
	copy(c.projection, s.projection)
	c.graph = s.graph.Copy()
	for e := range ordered.All(s.byName) {
		c.byName.Load(e)
	}
	for e := range ordered.All(s.byNode) {
		c.byNode.Load(e)
	}
	c.withAttributes = s.withAttributes
	c.elementBytes = s.elementBytes
	return c
}
