package index

import (
	"slices"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/redraftdb/redraft/fsm/internal/types/search/query"
)

// fanout is the maximum number of children of a branch.
const fanout = 16

// A branch is a node of a tree over the operands of a match. The tree finds the few operands that a document matches among thousands,
// without trying each of them.
type branch struct {
	docs     *roaring.Bitmap // the documents for which an operand in the branch has a score or positions
	operands []*match        // in a leaf
	branches []*branch       // otherwise
}

// branchOver returns the root of a tree over operands.
func (s *search) branchOver(operands []*match) *branch {
	b := &branch{docs: roaring.New()}
	if len(operands) <= fanout {
		b.operands = operands
		for _, operand := range operands {
			s.add(b.docs, operand.contributesTo())
		}
	} else {
		perBranch := max(fanout, (len(operands)+fanout-1)/fanout)
		for part := range slices.Chunk(operands, perBranch) {
			child := s.branchOver(part)
			b.branches = append(b.branches, child)
			s.add(b.docs, child.docs)
		}
	}
	s.memory.Spend(setBytes(b.docs))
	return b
}

// contributesTo returns the documents to whose scores or positions m may contribute.
func (m *match) contributesTo() *roaring.Bitmap {
	switch {
	case m.Op == query.Not:
		return roaring.New()
	case m.Op == query.Optional && m.operands != nil:
		return m.operands[0].contributesTo()
	}
	return m.docs
}

// eachOperand calls visit for the operands of m, in order. It may leave out those that contribute nothing to the document.
func (c candidate) eachOperand(m *match, visit func(operand *match)) {
	if m.tree != nil {
		c.eachInBranch(m.tree, visit)
		return
	}
	for _, operand := range m.operands {
		visit(operand)
	}
}

func (c candidate) eachInBranch(b *branch, visit func(operand *match)) {
	for _, operand := range b.operands {
		visit(operand)
	}
	for _, child := range b.branches {
		if c.isIn(child.docs) {
			c.eachInBranch(child, visit)
		}
	}
}
