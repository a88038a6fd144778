package replicas

import "github.com/redraftdb/redraft/snapshot/bigcopy"

// blockBytes is the size of a block of the stream. A replica gets at most one block per write.
const blockBytes = 32 << 10

// Position is a place in a replication stream.
type Position struct {
	ID     string // ID of the stream; empty while the stream is off
	Offset int64  // number of bytes before this place
}

// A block is a section of the stream. Bytes are only appended to it, so a slice of data may be read without a lock.
//
// The blocks form a list from old to new. The garbage collector frees a block when neither the backlog nor a cursor reaches it.
type block struct {
	offset int64  // offset of the first byte
	index  uint64 // the entry that was being appended when the block was started
	data   []byte
	next   *block
}

func (b *block) end() int64 { return b.offset + int64(len(b.data)) }

// A cursor is a place in the list of blocks. It keeps the stream from there on in memory. The zero value is invalid.
type cursor struct {
	block  *block
	offset int64
}

func (c *cursor) valid() bool { return c.block != nil }

// moveTo moves the cursor forward. The offset must not be past the end of the stream.
func (c *cursor) moveTo(offset int64) {
	for c.block.next != nil && offset >= c.block.end() {
		c.block = c.block.next
	}
	c.offset = offset
}

// bytes returns the bytes from the cursor to the end of its block. The result is empty at the end of the stream.
func (c *cursor) bytes() []byte {
	c.moveTo(c.offset) // a block may have been added
	return c.block.data[c.offset-c.block.offset:]
}

// backlog holds the newest bytes of the stream. The zero value is a stream that is off.
type backlog struct {
	id          string
	size        int64 // bytes to keep
	first, last *block
	index       uint64 // index of the last entry that added bytes
}

func (l *backlog) on() bool { return l.id != "" }

// position returns the end of the stream.
func (l *backlog) position() Position {
	if !l.on() {
		return Position{}
	}
	return Position{l.id, l.last.end()}
}

// start returns the offset of the oldest byte that a replica may ask for. The stream must be on.
func (l *backlog) start() int64 { return max(l.first.offset, l.last.end()-l.size) }

// restart discards all bytes, and continues the stream at pos.
func (l *backlog) restart(pos Position) {
	*l = backlog{id: pos.ID, size: l.size}
	if l.on() {
		l.first = &block{offset: pos.Offset, data: make([]byte, 0, blockBytes)}
		l.last = l.first
	}
}

// append copies data, the bytes of the entry at index, to the end of the backlog. The stream must be on.
func (l *backlog) append(index uint64, data []byte) {
	for len(data) > 0 {
		if len(l.last.data) == blockBytes {
			l.last.next = &block{offset: l.last.end(), index: index, data: make([]byte, 0, blockBytes)}
			l.last = l.last.next
		}
		n := min(len(data), blockBytes-len(l.last.data))
		bigcopy.Yield()
		l.last.data = append(l.last.data, data[:n]...)
		data = data[n:]
	}
	l.index = index
	l.trim()
}

// trim releases the blocks that are no longer needed.
func (l *backlog) trim() {
	for l.on() && l.first.next != nil && l.first.end() <= l.start() {
		l.first = l.first.next
	}
}

// find returns a cursor at an offset. The cursor is invalid if the backlog does not have all bytes from there on.
func (l *backlog) find(offset int64) cursor {
	if !l.on() || offset < l.start() || offset > l.last.end() {
		return cursor{}
	}
	c := cursor{block: l.first}
	c.moveTo(offset)
	return c
}

// offsetAfter returns the offset of the stream after the entry at index. The result is exact if no later entry has added bytes.
// Otherwise it is rounded down to the start of a block, but is never lower than the start of the oldest block. The stream must be on.
func (l *backlog) offsetAfter(index uint64) int64 {
	if index >= l.index {
		return l.last.end()
	}
	b := l.first
	for b.next != nil && b.next.index <= index {
		b = b.next
	}
	return b.offset
}
