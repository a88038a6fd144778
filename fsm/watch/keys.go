package watch

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/redraftdb/redraft/fsm/wire"
)

// Keys are the watched keys of a transaction, as read from its item in the log. They are known to be unchanged up to the entry at index.
type Keys struct {
	index uint64
	keys  []hashedKey // in the order of their hashes
}

type hashedKey struct {
	watchedKey
	absent bool // the key did not exist when the item was built
	hash   uint64
}

// The flags of a key in an item.
const (
	flagExpired = 1 << iota
	flagAbsent
	flagBits = 2
)

// AppendKeys appends the keys that w watches to dst, with their state after the entry at index:
//
//	number       index
//	for each key a number (database << 2 | flags), then a byte string (its name)
//
// It appends nothing if w watches no keys.
func (w *Watcher) AppendKeys(dst []byte, index uint64, lookup Lookup) []byte {
	if len(w.keys) == 0 {
		return dst
	}
	dst = binary.AppendUvarint(dst, index)
	for _, k := range w.keys {
		flags := uint64(0)
		if k.expired {
			flags |= flagExpired
		}
		if exists, _ := lookup(k.DB, []byte(k.Name)); !exists {
			flags |= flagAbsent
		}
		dst = binary.AppendUvarint(dst, uint64(k.DB)<<flagBits|flags)
		dst = wire.AppendBytes(dst, k.Name)
	}
	return dst
}

// CountKeys returns the number of keys in b, which AppendKeys has written.
func CountKeys(b []byte) (n int) {
	r := wire.NewReader(b)
	r.Uvarint()
	for ; r.Len() > 0; n++ {
		r.Uvarint()
		r.Bytes()
		if r.Failed() {
			break
		}
	}
	return n
}

// ReadKeys reads what AppendKeys wrote. ok is false if b is malformed, or contains a database number of numDatabases or more. seed is the
// state's hash seed.
func ReadKeys(b []byte, numDatabases int, seed uint64) (k Keys, ok bool) {
	if len(b) == 0 {
		return k, true
	}
	r := wire.NewReader(b)
	k.index = r.Uvarint()
	for r.Len() > 0 {
		head := r.Uvarint()
		name := r.Bytes()
		db := head >> flagBits
		if db >= uint64(numDatabases) {
			return k, false
		}
		k.keys = append(k.keys, hashedKey{
			watchedKey: watchedKey{Key{int(db), string(name)}, head&flagExpired != 0},
			absent:     head&flagAbsent != 0,
			hash:       hashOf(seed, int(db), name),
		})
	}
	slices.SortFunc(k.keys, func(a, b hashedKey) int { return cmp.Compare(a.hash, b.hash) })
	return k, !r.Failed()
}

// Unchanged reports whether the keys are still as they were. It is also false if that is unknown, because some of the changes since then
// are no longer kept.
func (k *Keys) Unchanged(changes *Changes, lookup Lookup) bool {
	if len(k.keys) == 0 {
		return true
	}
	if changes.lost > k.index {
		return false
	}
	unchanged := true
	checked := map[change]bool{} // the flushes and swaps that have already been checked against the keys
	changes.since(k.index, func(c change) bool {
		if c.isKeyChange() {
			unchanged = !k.hasChanged(c)
		} else if !checked[c] {
			checked[c] = true
			unchanged = !slices.ContainsFunc(k.keys, func(k hashedKey) bool { return k.wasReplaced(c) })
		}
		return unchanged
	})
	return unchanged && !slices.ContainsFunc(k.keys, func(k hashedKey) bool { return k.hasExpired(lookup) })
}

// Each visits the keys.
func (k *Keys) Each(visit func(Key)) {
	for i := range k.keys {
		visit(k.keys[i].Key)
	}
}

// hasChanged reports whether a change to a key affects one of the watched keys.
func (k *Keys) hasChanged(c change) bool {
	i, found := slices.BinarySearchFunc(k.keys, c.hash(), func(k hashedKey, hash uint64) int { return cmp.Compare(k.hash, hash) })
	for ; found && i < len(k.keys) && k.keys[i].hash == c.hash(); i++ {
		if c.kind() == keyChanged || !k.keys[i].expired {
			return true
		}
	}
	return false
}

// wasReplaced reports whether a change to a database affects the key.
func (k *hashedKey) wasReplaced(c change) bool {
	existed := !k.expired && !k.absent
	return c.database() == uint64(k.DB) && (c.kind() == databaseSwapped || existed)
}
