package keyspace

import (
	"encoding/binary"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/value/stream"
)

// objects holds the keys and values that do not fit in a record. A value is a []byte for a long string or a listpack, and a value.Large
// otherwise. A record refers to an object by its number.
//
// An object that a view sees keeps its number and its bytes until the view is released. A change is made to a copy with a
// different number.
type objects struct {
	items   []object
	free    []uint32 // numbers without an object
	retired int      // the number of dropped objects that a view still sees

	offered   []byte // see Database.Offer
	hadLinked bool   // a module.Linked value has been added. It differs between nodes, so it may only save work

	bytes        int64 // memory of the objects outside the arena
	retiredBytes int64 // the same, for objects that only a view sees
	unallocated  int64 // the part of bytes that takes no memory yet; see value.Sparse
	cached       int64 // memory in addition to bytes, which differs between nodes; see stream.Stream.Sizes
	latent       int64 // by how much cached may grow; see stream.Stream.Latent
	expiring     int64 // the size of the objects whose keys have a deadline, including their cells
}

type object struct {
	key   []byte // the key, if it is too long for a record
	value any
	bytes int64 // its share of objects.bytes

	unallocated int64 // its share of objects.unallocated
	cached      int64 // its share of objects.cached
	latent      int64 // its share of objects.latent
	expiring    int64 // its share of objects.expiring; 0 exactly if its key has no deadline

	forkedIn uint64 // the generation in which WritableModule last forked the value for a savepoint
}

// objectSize is the memory of an object without its key and its value.
const objectSize = 48

// size returns roughly how many bytes an object takes outside the arena, and how many more its caches take.
func (it *object) size() (n, cached int64) {
	n = objectSize + int64(len(it.key))
	switch v := it.value.(type) {
	case []byte:
		n += int64(len(v))
	case *stream.Stream:
		var contents int64
		contents, cached = v.Sizes()
		n += contents - v.CellBytes()
	case value.Large:
		n += v.Bytes() - v.CellBytes()
	}
	return n, cached
}

// sizeWithCells returns how many bytes an object takes, in the arena and outside. Unlike size, it may be called for a view.
func (it *object) sizeWithCells() int64 {
	if l, ok := it.value.(value.Large); ok {
		return objectSize + int64(len(it.key)) + l.Bytes() // the result of CellBytes changes when the value is forked
	}
	n, _ := it.size()
	return n
}

// countExpiring adds a new object to objects.expiring, because its key has a deadline.
func (o *objects) countExpiring(it *object) {
	it.expiring = it.sizeWithCells()
	o.expiring += it.expiring
}

// count measures an object, and adds it to the sums.
func (o *objects) count(it *object) {
	it.bytes, it.cached = it.size()
	it.unallocated, it.latent = 0, 0
	switch v := it.value.(type) {
	case *stream.Stream:
		it.latent = v.Latent()
	case value.Sparse:
		it.unallocated = v.Unallocated()
	}
	if _, ok := it.value.(module.Linked); ok {
		o.hadLinked = true
	}
	o.bytes += it.bytes
	o.unallocated += it.unallocated
	o.cached += it.cached
	o.latent += it.latent
	if it.expiring != 0 {
		o.countExpiring(it)
	}
}

// uncount reverses count.
func (o *objects) uncount(it *object) {
	o.bytes -= it.bytes
	o.unallocated -= it.unallocated
	o.cached -= it.cached
	o.latent -= it.latent
	o.expiring -= it.expiring
}

// resized updates the memory count after object n was changed in place.
func (o *objects) resized(n uint32) {
	it := &o.items[n]
	o.uncount(it)
	o.count(it)
}

// replace makes v the value of object n, which no view sees.
func (o *objects) replace(n uint32, v any) {
	o.items[n].value = v
	o.resized(n)
}

// add adds an object and returns its number.
func (o *objects) add(it object) uint32 {
	o.count(&it)
	if n := len(o.free); n > 0 {
		i := o.free[n-1]
		o.free = o.free[:n-1]
		o.items[i] = it
		return i
	}
	o.items = append(o.items, it)
	return uint32(len(o.items) - 1)
}

// drop removes object n: immediately if no view sees it, otherwise when the views that see it are released. born is the epoch in which
// the object was created.
func (o *objects) drop(m *value.Memory, n, born uint32) {
	o.uncount(&o.items[n])
	if !m.Private(born) {
		m.RetireObject(n, born)
		o.retired++
		o.retiredBytes += o.items[n].bytes
		return
	}
	o.recycle(n)
}

// recycle makes the number n free for another object.
func (o *objects) recycle(n uint32) {
	o.items[n] = object{}
	o.free = append(o.free, n)
}

// release removes an object that drop has kept for views.
func (o *objects) release(n uint32) {
	o.retired--
	o.retiredBytes -= o.items[n].bytes
	o.recycle(n)
}

// keyOf returns the key of a record, wherever it is.
func (o *objects) keyOf(r record) []byte {
	if r.keyLen() == keyInObject {
		return o.items[r.object()].key
	}
	at := r.keyAt()
	return r[at : at+r.keyLen()]
}

// content is the value of a record, wherever it is: the bytes of a string or of a small aggregate, or the structure of a
// large aggregate.
type content struct {
	encoding Encoding
	bytes    []byte
	large    value.Large
}

// load returns the value of a record.
func (o *objects) load(r record) content {
	v := content{encoding: r.Encoding()}
	if !r.has(flagObject) {
		v.bytes = r.inline()
		return v
	}
	switch x := o.items[r.object()].value.(type) {
	case []byte:
		v.bytes = x
	case value.Large:
		v.large = x
	}
	return v
}

func putUint32(b []byte, n uint32) { binary.LittleEndian.PutUint32(b, n) }
