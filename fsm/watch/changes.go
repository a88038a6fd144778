package watch

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/zeebo/xxh3"

	"github.com/redraftdb/redraft/fsm/wire"
)

// Capacity is how many changes are kept. It is a constant of the format: nodes that keep more or fewer would not agree on what
// a transaction does.
const Capacity = 1 << 16

// Changes are the latest changes to keys and databases, in the order in which they happened. They are replicated state.
type Changes struct {
	ring   []indexed
	oldest int    // position of the oldest change, once the ring is full
	lost   uint64 // the log index of the newest change that is no longer kept

	isTentative bool
	tentative   []indexed // see BeginTentative
}

// indexed is a change with the index of the log entry that made it.
type indexed struct {
	index uint64
	change
}

// A change has its kind in the lowest two bits. Above them it has the hash of a key or the number of a database.
type change uint64

// The kinds of changes.
const (
	keyChanged      = iota // a command changed a key
	keyExpired             // a key expired, and was deleted
	databaseFlushed        // all keys were deleted
	databaseSwapped        // the keys were swapped with another database
	kinds
)

func (c change) kind() change      { return c % kinds }
func (c change) isKeyChange() bool { return c.kind() <= keyExpired }
func (c change) hash() uint64      { return uint64(c &^ (kinds - 1)) }
func (c change) database() uint64  { return uint64(c / kinds) }

// hashOf returns the hash of a key, with the bits for the kind cleared. Two keys with the same hash can make a transaction fail
// unnecessarily. That is harmless, and very unlikely except for keys of the same name in databases whose numbers differ by less than 4,
// which often share a hash. All nodes must calculate the same hash, so this function cannot be changed.
func hashOf(seed uint64, db int, name []byte) uint64 {
	return (xxh3.HashSeed(name, seed) + uint64(db)) &^ (kinds - 1)
}

// KeyChanged records that the entry at index has changed a key. seed is the state's hash seed.
func (c *Changes) KeyChanged(index, seed uint64, db int, name []byte) {
	c.add(index, change(hashOf(seed, db, name))+keyChanged)
}

// KeyExpired is like KeyChanged, but for a key that is deleted because it has expired.
func (c *Changes) KeyExpired(index, seed uint64, db int, name []byte) {
	c.add(index, change(hashOf(seed, db, name))+keyExpired)
}

// DatabaseFlushed records that the entry at index has deleted all keys of a database.
func (c *Changes) DatabaseFlushed(index uint64, db int) {
	c.add(index, change(db)*kinds+databaseFlushed)
}

// DatabaseSwapped records that the entry at index has given a database the keys of another.
func (c *Changes) DatabaseSwapped(index uint64, db int) {
	c.add(index, change(db)*kinds+databaseSwapped)
}

func (c *Changes) add(index uint64, what change) {
	if c.isTentative {
		c.hold(indexed{index, what})
		return
	}
	if len(c.ring) < Capacity {
		c.ring = append(c.ring, indexed{index, what})
		return
	}
	old := &c.ring[c.oldest]
	c.lost = old.index
	*old = indexed{index, what}
	c.oldest = (c.oldest + 1) % Capacity
}

// Repeat adds the newest change n more times.
func (c *Changes) Repeat(n int) {
	newest := c.at(len(c.ring) - 1)
	for range n {
		c.add(newest.index, newest.change)
	}
}

// Len returns the number of changes that are kept.
func (c *Changes) Len() int { return len(c.ring) }

// at returns the i-th change, the oldest first.
func (c *Changes) at(i int) indexed { return c.ring[(c.oldest+i)%len(c.ring)] }

// since visits the changes after the entry at index, the newest first, until visit returns false.
func (c *Changes) since(index uint64, visit func(change) bool) {
	for i := len(c.ring) - 1; i >= 0; i-- {
		if next := c.at(i); next.index <= index || !visit(next.change) {
			return
		}
	}
}

// Clone returns a copy.
func (c *Changes) Clone() Changes {
	return Changes{ring: slices.Clone(c.ring), oldest: c.oldest, lost: c.lost}
}

// Append appends the changes in the snapshot format:
//
//	number           the index of the newest change that is no longer kept
//	for each change  a number: its index minus the previous index (for the first change, minus the number above);
//	                 then the change itself: 8 bytes, little-endian
func (c *Changes) Append(dst []byte) []byte {
	dst = binary.AppendUvarint(dst, c.lost)
	prevIndex := c.lost
	for i := range c.ring {
		next := c.at(i)
		dst = binary.AppendUvarint(dst, next.index-prevIndex)
		dst = binary.LittleEndian.AppendUint64(dst, uint64(next.change))
		prevIndex = next.index
	}
	return dst
}

var errChanges = errors.New("it does not hold recent changes in the form that this version writes")

// Read replaces c with what Append has written.
func (c *Changes) Read(b []byte) error {
	r := wire.NewReader(b)
	*c = Changes{lost: r.Uvarint()}
	for index := c.lost; r.Len() > 0; {
		index += r.Uvarint()
		if len(c.ring) == Capacity {
			return errChanges
		}
		c.ring = append(c.ring, indexed{index, change(r.Uint64())})
	}
	if r.Failed() {
		return errChanges
	}
	return nil
}
