package suggestions

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/redraftdb/redraft/fsm/value"
)

// A node is a node of the radix tree. It stands for the text that the labels spell from the root down to it.
//
// Except for the root, a node ends a suggestion or has at least two edges. So the same suggestions always give the same nodes, and counted
// work may depend on them. A node that a view can see is copied before it is changed, together with its list of edges.
type node struct {
	label string // whole characters
	edges []edge // they differ in their first characters
	born  uint64 // the generation in which the node was created

	ends    bool // the node's text is a suggestion, with this score and payload
	score   float32
	payload []byte
}

// An edge leads to a child. It repeats what is needed to choose among the children.
type edge struct {
	first rune    // of the child's label
	best  float32 // the highest score in the child or below it
	to    *node
}

func edgeTo(n *node) edge {
	e := edge{first: firstRune(n.label), best: float32(math.Inf(-1)), to: n}
	if n.ends {
		e.best = n.score
	}
	for _, below := range n.edges {
		e.best = max(e.best, below.best)
	}
	return e
}

func firstRune(s string) rune {
	r, _ := utf8.DecodeRuneInString(s)
	return r
}

// edgeFor returns the index of the edge whose label begins like text, or -1.
func (n *node) edgeFor(text string) int {
	first := firstRune(text)
	return slices.IndexFunc(n.edges, func(e edge) bool { return e.first == first })
}

// writable returns n if no view can see it, and otherwise a copy that shares the children.
func (n *node) writable(m *value.Memory) *node {
	if m.Exclusive(n.born) {
		return n
	}
	return n.clone(m)
}

func (n *node) clone(m *value.Memory) *node {
	c := *n
	c.born = m.Generation
	c.edges = slices.Clone(n.edges)
	return &c
}

func (n *node) copyTo(m *value.Memory) *node {
	c := n.clone(m)
	for i := range c.edges {
		c.edges[i].to = c.edges[i].to.copyTo(m)
	}
	return c
}

// A placement says where new edges go.
type placement uint8

const (
	// byScore keeps the edges with high scores roughly in front, so that a search finds good results early. Its rules are those that
	// clients of Redis see in the order of equal results.
	byScore placement = iota
	// asListed appends new edges, and moves none. It rebuilds the tree that a cursor has listed.
	asListed
)

// put stores s in the subtree of n, which must be writable. rest is the part of the text that follows n's label.
func (n *node) put(m *value.Memory, rest string, s suggestion, p placement) {
	if rest == "" {
		n.ends = true
		n.score = s.score
		n.payload = s.payload
		return
	}
	i := n.edgeFor(rest)
	if i < 0 {
		n.addLeaf(m, rest, s, p)
		return
	}
	child := n.edges[i].to.writable(m)
	common := commonPrefix(child.label, rest)
	splits := common < len(child.label)
	if splits {
		child = child.split(m, common)
	}
	child.put(m, rest[common:], s, p)
	if splits && p == byScore {
		slices.SortFunc(child.edges, func(a, b edge) int { return cmp.Compare(a.first, b.first) })
	}
	n.edges[i] = edgeTo(child)
	if p == byScore && n.isOutOfOrder(i) {
		n.sortEdges()
	}
}

func (n *node) addLeaf(m *value.Memory, label string, s suggestion, p placement) {
	at := len(n.edges)
	if p == byScore {
		if i := slices.IndexFunc(n.edges, func(e edge) bool { return e.best < s.score }); i >= 0 {
			at = i
		}
	}
	leaf := &node{label: strings.Clone(label), born: m.Generation, ends: true, score: s.score, payload: s.payload}
	n.edges = slices.Insert(n.edges, at, edgeTo(leaf))
}

// split returns a new parent for n, which takes over the first size bytes of the label. n must be writable.
func (n *node) split(m *value.Memory, size int) *node {
	parent := &node{label: strings.Clone(n.label[:size]), born: m.Generation}
	n.label = strings.Clone(n.label[size:])
	parent.edges = append(make([]edge, 0, 2), edgeTo(n))
	return parent
}

// commonPrefix returns the size in bytes of the whole characters with which both a and b begin.
func commonPrefix(a, b string) int {
	size := 0
	for size < min(len(a), len(b)) && a[size] == b[size] {
		size++
	}
	for size < len(a) && !utf8.RuneStart(a[size]) {
		size--
	}
	return size
}

// isOutOfOrder compares the score of an edge with those of its neighbors. As in Redis, the last edge does not count as a neighbor.
func (n *node) isOutOfOrder(i int) bool {
	beatsPrevious := i > 0 && n.edges[i].best > n.edges[i-1].best
	trailsNext := i+2 < len(n.edges) && n.edges[i].best < n.edges[i+1].best
	return beatsPrevious || trailsNext
}

func (n *node) sortEdges() {
	slices.SortFunc(n.edges, func(a, b edge) int { return cmp.Or(cmp.Compare(b.best, a.best), cmp.Compare(a.first, b.first)) })
}

// delete removes a suggestion that exists in the subtree of n, which must be writable. rest is the part of the text that follows n's label.
func (n *node) delete(m *value.Memory, rest string) {
	defer n.sortEdges()
	if rest == "" {
		n.ends = false
		n.score = 0
		n.payload = nil
		return
	}
	i := n.edgeFor(rest)
	child := n.edges[i].to.writable(m)
	child.delete(m, rest[len(child.label):])
	switch {
	case child.ends || len(child.edges) > 1:
		n.edges[i] = edgeTo(child)
	case len(child.edges) == 1:
		merged := child.edges[0].to.writable(m)
		merged.label = child.label + merged.label
		n.edges[i] = edgeTo(merged)
	default:
		n.edges = slices.Delete(n.edges, i, i+1)
	}
}
