package catalog

import (
	"encoding/binary"
	"hash/crc32"

	"github.com/redraftdb/redraft/fsm/internal/types/search/index"
)

// A Cache holds what the indexes of a snapshot would otherwise have to read from their keys; see index.Cache.
//
// A cache is not replicated state, and nothing depends on it except the time of a load. Each piece ends with a checksum of the state's
// name and of all pieces so far, and the last piece says that it is the last. So if a piece is damaged, missing, out of order or from
// another snapshot, the cache is not used.
type Cache struct {
	indexes  []*index.Cache // in the order of the catalog; nil once the cache has turned out to be unusable
	sum      uint32
	complete bool
}

const checksumSize = 4

// cacheVersion is part of the checksum, so a version with another format ignores this one's caches.
const cacheVersion = 1

func extendSum(sum uint32, b []byte) uint32 { return crc32.Update(sum, crc32.IEEETable, b) }

// firstSum returns the checksum before the first piece.
func (c *Catalog) firstSum(stateName []byte) uint32 {
	return extendSum(extendSum(cacheVersion, stateName), c.Encode())
}

// SaveCache calls emit with the pieces of a cache. A piece is valid only until emit returns. stateName must distinguish the state that is
// being saved from all other states.
func (c *Catalog) SaveCache(stateName []byte, emit func(piece []byte)) {
	var b []byte
	sum := c.firstSum(stateName)
	emitSummed := func(position int, piece []byte) {
		b = append(appendNumbers(b[:0], uint64(position)), piece...)
		sum = extendSum(sum, b)
		b = binary.LittleEndian.AppendUint32(b, sum)
		emit(b)
	}
	for i, x := range c.indexes {
		x.SaveCache(func(piece []byte) { emitSummed(i, piece) })
	}
	emitSummed(len(c.indexes), nil)
}

// NewCache returns an empty cache for the pieces of SaveCache. c must come from Decode.
func (c *Catalog) NewCache(stateName []byte) *Cache {
	cache := &Cache{sum: c.firstSum(stateName)}
	for _, x := range c.indexes {
		cache.indexes = append(cache.indexes, index.NewCache(x.Definition()))
	}
	return cache
}

// Add adds the next piece, and does not keep it.
func (c *Cache) Add(piece []byte) {
	if c.indexes != nil && !c.tryAdd(piece) {
		c.indexes = nil
	}
}

func (c *Cache) tryAdd(piece []byte) bool {
	end := len(piece) - checksumSize
	if end < 0 || c.complete {
		return false
	}
	c.sum = extendSum(c.sum, piece[:end])
	position, n := binary.Uvarint(piece[:end])
	if c.sum != binary.LittleEndian.Uint32(piece[end:]) || n <= 0 || position > uint64(len(c.indexes)) {
		return false
	}
	c.complete = position == uint64(len(c.indexes))
	return c.complete || c.indexes[position].Add(piece[n:end])
}

// of returns the cache of the index at a position, or nil if there is no usable one. c may be nil.
func (c *Cache) of(position int) *index.Cache {
	if c == nil || !c.complete || position >= len(c.indexes) {
		return nil
	}
	return c.indexes[position]
}
