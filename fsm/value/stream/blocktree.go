package stream

import "github.com/redraftdb/redraft/fsm/internal/ordered"

// A blockTree orders the blocks of an index by their first items. No block is empty, and they do not overlap.
//
// It is not generic, and its methods are not inlined, because the methods of an index are compiled in every package that can reach a
// stream (see package ordered).
type blockTree struct{ ordered.Tree[anyBlock] }

// An anyBlock is a block with items of any type, or a position to search for.
type anyBlock interface{ first() ID }

type position ID

func (p position) first() ID { return ID(p) }

//go:noinline
func newBlockTree() blockTree {
	return blockTree{ordered.New(func(a, b anyBlock) bool { return a.first().Compare(b.first()) < 0 })}
}

//go:noinline
func (t blockTree) fork() blockTree { return blockTree{ordered.Copy(t.Tree)} }

// blockOf returns the last block that begins at or before id, or else the first block. It returns nil if there are no blocks.
//
//go:noinline
func (t blockTree) blockOf(id ID) (b anyBlock) {
	ordered.Descend(t.Tree, anyBlock(position(id)), func(found anyBlock) bool {
		b = found
		return false
	})
	if b == nil {
		b, _ = t.Min()
	}
	return b
}

// ascend calls visit for the blocks from first on, until it returns false.
//
//go:noinline
func (t blockTree) ascend(first anyBlock, visit func(anyBlock) bool) {
	ordered.Ascend(t.Tree, first, visit)
}
