package ordered

import (
	"cmp"

	"github.com/tidwall/btree"
)

// A Map is a sorted map. It compares keys faster than a [Tree], because it needs no function for that. Its methods are those of
// [btree.Map]. The functions whose names end in Map are like those for a Tree.
type Map[K cmp.Ordered, V any] interface {
	Len() int
	Min() (key K, value V, found bool)
	Max() (key K, value V, found bool)
	Set(key K, value V) (old V, replaced bool)
	Load(key K, value V) (old V, replaced bool)
	Delete(key K) (old V, found bool)
	PopMin() (key K, value V, found bool)
}

// NewMap returns an empty map.
func NewMap[K cmp.Ordered, V any]() Map[K, V] { return new(btree.Map[K, V]) }

// Lookup returns the value of a key. It is a function so that the key may stay on the stack.
func Lookup[K cmp.Ordered, V any](m Map[K, V], key K) (value V, found bool) {
	return m.(*btree.Map[K, V]).Get(key)
}

// CopyMap is like [Copy].
func CopyMap[K cmp.Ordered, V any](m Map[K, V]) Map[K, V] { return m.(*btree.Map[K, V]).Copy() }

// CopyFrozenMap is like [CopyFrozen].
func CopyFrozenMap[K cmp.Ordered, V any](m Map[K, V]) Map[K, V] {
	return new(*m.(*btree.Map[K, V])).Copy()
}

// ScanMap is like [Scan].
func ScanMap[K cmp.Ordered, V any](m Map[K, V], visit func(key K, value V) bool) {
	m.(*btree.Map[K, V]).Scan(visit)
}

// AscendMap is like [Ascend].
func AscendMap[K cmp.Ordered, V any](m Map[K, V], pivot K, visit func(key K, value V) bool) {
	m.(*btree.Map[K, V]).Ascend(pivot, visit)
}

// DescendMap is like [Descend].
func DescendMap[K cmp.Ordered, V any](m Map[K, V], pivot K, visit func(key K, value V) bool) {
	m.(*btree.Map[K, V]).Descend(pivot, visit)
}
