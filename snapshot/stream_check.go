package snapshot

import "fmt"

// The flags of an entry in a stream's node.
const (
	streamDeleted = 1 << 0
	streamSame    = 1 << 1 // the entry has the same fields as the head of the node, so it contains only values
)

// streamCheck checks the nodes of a stream, one after another. A node is a listpack with these elements:
//
//	head:   number of entries | number of deleted entries | number of fields | field … | 0
//	entry:  flags | ms | seq | number of fields | field | value | … | n
//	entry:  flags with streamSame | ms | seq | value … | n
//
// The number of entries excludes deleted entries. The fields of the head are those of the first entry. ms and seq are deltas from the id of
// the node. The final element, n, counts the other elements of the entry.
type streamCheck struct {
	hasNode bool     // at least one node has been checked
	key     StreamID // the id of the last node
	last    StreamID // the id of the last entry that is not deleted
	live    uint64   // the number of entries that are not deleted
}

func (c *streamCheck) node(key StreamID, lp []byte) error {
	if _, err := ValidateListpack(lp); err != nil {
		return err
	}
	overlapsEntries := c.live > 0 && key.Compare(c.last) <= 0
	if c.hasNode && (key.Compare(c.key) <= 0 || overlapsEntries) {
		return streamError("its nodes are out of order")
	}
	c.hasNode = true
	c.key = key
	p := listpackCursor{lp: lp, at: listpackHeader}
	live := p.integer()
	deleted := p.integer()
	names := p.integer()
	p.skip(names)
	if p.integer() != 0 || p.bad {
		return streamError("a node without a head")
	}
	for !p.end() {
		gone, err := c.entry(&p, key, names)
		if err != nil {
			return err
		}
		if gone {
			deleted--
		} else {
			live--
		}
	}
	if live != 0 || deleted != 0 {
		return streamError("a node that counts its entries wrong")
	}
	return nil
}

// entry checks the entry at p, and reports whether it is deleted. The flags must be encoded in a single byte, because deleting the entry
// overwrites that byte in place.
func (c *streamCheck) entry(p *listpackCursor, key StreamID, names int64) (gone bool, err error) {
	at := p.at
	flags := p.integer()
	id := StreamID{key.MS + uint64(p.integer()), key.Seq + uint64(p.integer())}
	size := int64(3) // the flags, ms and seq
	fields := names
	if flags&streamSame == 0 {
		fields = p.integer()
		p.skip(fields)
		size += 1 + fields
	}
	p.skip(fields)
	declared := p.integer()
	if declared != size+fields || p.bad || flags&^(streamDeleted|streamSame) != 0 || p.lp[at] != byte(flags) {
		return false, streamError("an entry that is none")
	}
	if flags&streamDeleted != 0 {
		return true, nil
	}
	if id.Compare(key) < 0 || (c.live > 0 && id.Compare(c.last) <= 0) {
		return false, streamError("its entries are out of order")
	}
	c.last = id
	c.live++
	return false, nil
}

func streamError(what string) error { return fmt.Errorf("%w: a stream: %s", ErrFormat, what) }

// listpackCursor reads the elements of a valid listpack one after another. It sets bad if an element does not exist or has the
// wrong type.
type listpackCursor struct {
	lp  []byte
	at  int
	bad bool
}

func (c *listpackCursor) end() bool { return c.bad || c.at == len(c.lp)-1 }

func (c *listpackCursor) next() (e Element) {
	if c.end() {
		c.bad = true
		return Element{}
	}
	rest := c.lp[c.at : len(c.lp)-1]
	e, size := listpackElement(rest)
	c.at += size + backLength(rest[size:], size)
	return e
}

// integer reads an element that is an integer.
func (c *listpackCursor) integer() int64 {
	e := c.next()
	c.bad = c.bad || !e.IsInt
	return e.Int
}

// skip skips n elements. If there are fewer, it stops at the end of the listpack.
func (c *listpackCursor) skip(n int64) {
	c.bad = c.bad || n < 0
	for ; n > 0 && !c.bad; n-- {
		c.next()
	}
}
