package value

// Large is the large form of a value: a separate structure instead of bytes in a cell. What a view can see of it is
// copied before it is modified. For this purpose each part records the epoch in which it was created.
type Large interface {
	// Len returns the number of elements.
	Len() int
	// Bytes estimates the memory that the value takes. The result depends on the contents alone, so that all nodes
	// agree. Apply depends on it, so a different estimate needs a feature level.
	Bytes() int64
	// CellBytes returns how many of these bytes lie in cells that the value owns.
	CellBytes() int64
	// Fork returns a value with the same contents, which the owner uses from now on. Only the view that sees the receiver keeps using
	// it. Both share their parts; the fork copies a part before its first change. The fork takes over the cells, so freeing the receiver
	// does nothing from then on.
	Fork(m *Memory) Large
	// CopyTo returns an independent copy in another Memory, or the same one. from gives access to the receiver's
	// cells.
	CopyTo(to *Memory, from Cells) Large
	// FreeSome frees up to limit of the value's cells after the value was deleted, and reports whether it is done.
	// It bounds how long deleting a huge value blocks others.
	FreeSome(m *Memory, limit int) (freed int, done bool)
	// Defragment moves cells out of sparsely used slabs, so that the arena can release them. It looks at about limit
	// elements, beginning at a position that is 0 at first, and returns the next position. more is false at the end.
	Defragment(m *Memory, from uint32, limit int) (next uint32, more bool)
}

var _ Large = (*Dict)(nil)

// Fork is like Clone with the signature that Large requires.
func (d *Dict) Fork(m *Memory) Large { return d.Clone(m) }

// CopyTo is like Copy with the signature that Large requires.
func (d *Dict) CopyTo(to *Memory, from Cells) Large { return d.Copy(from, to) }
