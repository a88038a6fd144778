package stream

import (
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/value/listpack"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// node is a listpack with up to about a hundred entries of a stream, in the format of Redis' stream.h. It begins with a head (the master
// entry, in Redis' terms), which contains the field names of the first entry. Entries with the same fields do not repeat them:
//
//	live deleted fields name … 0         the head: numbers of live entries, deleted entries, and fields
//	flags ms seq value … n               an entry with the head's fields
//	flags ms seq fields name value … n   an entry with its own fields
//
// ms and seq are the entry's ID minus the node's ID. n is the number of listpack elements in the entry, not counting n itself; it allows
// walking backwards. A deleted entry stays in place and gets a flag.
//
// Entries are in the order in which they were added. The IDs of live entries ascend; deleted ones may be out of
// order, since XSETID can set the stream's last ID back to before them. A node that a view can see is copied before
// it is changed.
type node struct {
	id       ID // ID of the first entry, deleted or not
	pack     listpack.Listpack
	elements uint32 // number of elements in pack
	born     uint32 // the epoch in which it was made (see value.Memory)
}

// Flags of an entry.
const (
	flagDeleted    = 1 << 0
	flagSameFields = 1 << 1
)

// newNode returns a node without entries, whose head has the fields of its first entry. The caller appends that entry.
func newNode(id ID, pairs [][]byte, born uint32) *node {
	n := &node{id: id, born: born, elements: uint32(4 + len(pairs)/2)}
	b := listpack.New(nil).Open()
	b = listpack.AppendInt(listpack.AppendInt(listpack.AppendInt(b, 0), 0), int64(len(pairs)/2))
	for i := 0; i < len(pairs); i += 2 {
		b = listpack.AppendText(b, pairs[i])
	}
	n.pack = listpack.Close(listpack.AppendInt(b, 0), int(n.elements))
	return n
}

// writable returns the node itself if no view sees it, and a copy otherwise.
func (n *node) writable(m *value.Memory) *node {
	if m.Private(n.born) {
		return n
	}
	return n.clone(m.Epoch)
}

func (n *node) clone(born uint32) *node {
	return &node{id: n.id, pack: bigcopy.Clone(n.pack), elements: n.elements, born: born}
}

// nodeHead is a node with its head decoded.
type nodeHead struct {
	*node
	live, deleted int64 // numbers of entries
	fields        int64
	names         int // offset of the first field name
	first         int // offset of the first entry
}

func (n *node) head() nodeHead {
	h := n.counts()
	h.first = skip(n.pack, h.names, h.fields+1)
	return h
}

// counts is like head, but omits the offset of the first entry, because finding it means skipping over every field name.
func (n *node) counts() nodeHead {
	h := nodeHead{node: n}
	at := listpack.HeaderSize
	h.live, at = n.pack.IntAt(at)
	h.deleted, at = n.pack.IntAt(at)
	h.fields, h.names = n.pack.IntAt(at)
	return h
}

// skip returns the offset that lies n elements after the given offset.
func skip(lp listpack.Listpack, offset int, n int64) int {
	for ; n > 0; n-- {
		offset = lp.Skip(offset)
	}
	return offset
}

// Entry is an entry of a stream: its ID, and its fields and values in the order in which they were given. It refers to the stream's memory,
// so it is valid only until the stream changes, and only while the caller holds the lock that protects the stream.
type Entry struct {
	ID     ID
	pack   listpack.Listpack
	flags  int64
	fields int64
	names  int // offset of the first field name, in the node's head or in the entry itself
	values int // offset of the first value, or, if names and values alternate, of the first name
	at     int // offset of the entry
}

// Len returns the number of fields.
func (e *Entry) Len() int { return int(e.fields) }

// Each calls visit for each field and its value.
func (e *Entry) Each(visit func(field, v value.Value)) {
	name, at := e.names, e.values
	for range e.fields {
		if e.flags&flagSameFields == 0 {
			name = at
			at = e.pack.Skip(at)
		}
		v := e.pack.At(at)
		visit(e.pack.At(name).Value, v.Value)
		name = e.pack.Skip(name)
		at = v.End
	}
}

func (e *Entry) deleted() bool { return e.flags&flagDeleted != 0 }

// end returns the offset after the entry.
func (e *Entry) end() int {
	n := e.fields
	if e.flags&flagSameFields == 0 {
		n *= 2
	}
	return skip(e.pack, e.values, n+1)
}

// entryAt reads the entry at an offset. ok is false after the last entry.
func (h *nodeHead) entryAt(at int) (e Entry, ok bool) {
	if at == h.pack.End() {
		return Entry{}, false
	}
	e = Entry{pack: h.pack, at: at, fields: h.fields, names: h.names}
	var ms, seq int64
	e.flags, at = h.pack.IntAt(at)
	ms, at = h.pack.IntAt(at)
	seq, at = h.pack.IntAt(at)
	e.ID = ID{MS: h.id.MS + uint64(ms), Seq: h.id.Seq + uint64(seq)}
	if e.flags&flagSameFields == 0 {
		e.fields, at = h.pack.IntAt(at)
	}
	e.values = at
	return e, true
}

// entryBefore reads the entry that ends at an offset. ok is false if that is the offset of the first entry.
func (h *nodeHead) entryBefore(at int) (e Entry, ok bool) {
	if at == h.first {
		return Entry{}, false
	}
	at = h.pack.Back(at)
	n, _ := h.pack.IntAt(at)
	for ; n > 0; n-- {
		at = h.pack.Back(at)
	}
	return h.entryAt(at)
}

// each calls visit for the entries, deleted ones included, until it returns false. It reports whether it visited all of them.
func (h *nodeHead) each(reverse bool, visit func(e *Entry) bool) bool {
	var e Entry // shared by all calls of visit, so that it is allocated on the heap only once
	var ok bool
	if reverse {
		for e, ok = h.entryBefore(h.pack.End()); ok; e, ok = h.entryBefore(e.at) {
			if !visit(&e) {
				return false
			}
		}
		return true
	}
	for e, ok = h.entryAt(h.first); ok; e, ok = h.entryAt(e.end()) {
		if !visit(&e) {
			return false
		}
	}
	return true
}

// hasFields reports whether pairs have exactly the fields in the head.
func (h *nodeHead) hasFields(pairs [][]byte) bool {
	if h.fields != int64(len(pairs)/2) {
		return false
	}
	at := h.names
	for i := 0; i < len(pairs); i += 2 {
		e := h.pack.At(at)
		if !e.Equal(pairs[i]) {
			return false
		}
		at = e.End
	}
	return true
}

// append adds an entry. The node must be writable.
func (n *node) append(m *value.Memory, id ID, pairs [][]byte) {
	h := n.counts()
	sameFields := h.hasFields(pairs)
	h.setCounts(m, h.live+1, h.deleted)
	flags := int64(flagSameFields)
	added := 4 + len(pairs)/2
	if !sameFields {
		flags = 0
		added = 5 + len(pairs)
	}
	b := listpack.AppendInt(n.pack.Open(), flags)
	b = listpack.AppendInt(b, int64(id.MS-n.id.MS))
	b = listpack.AppendInt(b, int64(id.Seq-n.id.Seq))
	if !sameFields {
		b = listpack.AppendInt(b, int64(len(pairs)/2))
	}
	for i := 0; i < len(pairs); i += 2 {
		if !sameFields {
			b = listpack.AppendText(b, pairs[i])
		}
		b = listpack.AppendText(b, pairs[i+1])
	}
	n.pack = listpack.Close(listpack.AppendInt(b, int64(added-1)), added)
	n.elements += uint32(added)
}

// setCounts writes the numbers of live and deleted entries to the head. The node must be writable. The offsets in h
// are wrong afterwards if the numbers take more or fewer bytes than before.
func (h *nodeHead) setCounts(m *value.Memory, live, deleted int64) {
	if m.Journaling() {
		h.journalCounts(m, live, deleted)
	}
	h.pack = h.pack.SetIntsInPlace(listpack.HeaderSize, live, deleted)
	h.live, h.deleted = live, deleted
}

// delete flags an entry as deleted. The node must be writable. The caller corrects the head with setCounts.
func (h *nodeHead) delete(m *value.Memory, e *Entry) {
	m.Overwriting(h.pack[e.at : e.at+1])
	h.pack[e.at] = byte(e.flags | flagDeleted) // an integer up to 127 is encoded as one byte, so nothing moves
}

// fits reports whether an entry whose names and values have the given total size may go into the node.
func (h *nodeHead) fits(bytes int, limits Limits) bool {
	maxBytes := limits.Bytes
	if maxBytes == 0 || maxBytes > listpack.MaxSize {
		maxBytes = listpack.MaxSize
	}
	return len(h.pack)+bytes < maxBytes && (limits.Entries == 0 || h.live+h.deleted < limits.Entries)
}
