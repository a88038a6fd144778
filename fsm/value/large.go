package value

// Large is the large form of a value: a separate structure instead of bytes in an arena cell. Any part that a view can see (see Memory) is
// copied before it is modified. For this purpose each part records the epoch in which it was created.
type Large interface {
	// Len returns the number of elements.
	Len() int
	// Bytes estimates the memory that the value takes. The result depends on the contents alone, so that all nodes agree. It affects how
	// log entries are applied, so changing the estimate needs a new feature level.
	Bytes() int64
	// CellBytes returns the part of Bytes that lies in cells that the value owns.
	CellBytes() int64
	// Fork returns a value with the same contents, which the owner uses from now on. Only the view that sees the receiver keeps using
	// it. Both share their parts; the fork copies a part before its first change. The fork takes over the cells, so freeing the receiver
	// does nothing from then on.
	//
	// A savepoint forks values too. If it is rolled back, it drops the fork, and the receiver is the value again. So no change of the fork
	// may reach the receiver, unless Memory.Journal can undo it.
	Fork(m *Memory) Large
	// CopyTo returns an independent copy in dst, which may be the receiver's own Memory. cells gives access to the receiver's cells.
	CopyTo(dst *Memory, cells Cells) Large
	// FreeSome frees about limit of the value's cells after the value was deleted, and reports whether it is done. The limit bounds how
	// long deleting a huge value blocks other commands.
	FreeSome(m *Memory, limit int) (freed int, done bool)
	// Defragment moves cells out of sparsely used slabs, so that the arena can release the slabs. It looks at about limit elements,
	// beginning at cursor, which is 0 in the first call. It returns the cursor for the next call, and false once it has seen all elements.
	Defragment(m *Memory, cursor uint32, limit int) (next uint32, more bool)
}

// A Sparse value is a Large value that counts memory before it takes it, such as an empty filter. Writing to the value or loading it from a
// snapshot may take that memory, so a node must keep it free.
type Sparse interface {
	// Unallocated returns the part of Bytes that takes no memory yet. It differs between nodes, so Apply must not depend on it.
	Unallocated() int64
}

var _ Large = (*Dict)(nil)

// Fork is like Clone with the signature that Large requires.
func (d *Dict) Fork(m *Memory) Large { return d.Clone(m) }

// CopyTo is like Copy with the signature that Large requires.
func (d *Dict) CopyTo(dst *Memory, cells Cells) Large { return d.Copy(cells, dst) }
