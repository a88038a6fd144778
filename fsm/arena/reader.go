package arena

// Reader reads the cells that were live when Frozen returned it, as long as they stay live and unmodified. Any
// goroutine may use it without a lock, while the owner of the Arena allocates, frees and modifies other cells. The
// zero Reader has no cells.
type Reader struct {
	regions []*region
}

// Frozen returns a Reader for the cells that are live now. It takes constant time. The caller must synchronize: Frozen
// happens before the reads, and the reads happen before the first change to any cell that they may read. The Reader
// keeps the memory of the slabs alive.
func (a *Arena) Frozen() Reader { return Reader{a.regions} }

// Bytes returns the contents of a cell as Arena.Bytes does. The slice must not be modified.
func (r Reader) Bytes(cell Ref) []byte {
	id := uint32(cell) >> slabBits
	return r.regions[id>>regionBits][id%regionSlabs].cell(cell)
}

// Arena returns the Reader as an Arena, on which only Bytes may be called.
func (r Reader) Arena() *Arena { return &Arena{regions: r.regions, readOnly: true} }
