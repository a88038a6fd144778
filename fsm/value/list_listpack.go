package value

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/value/listpack"
)

// With ListLimits.Listpack a list changes between the encodings listpack and quicklist, at the same moments as in Redis 8.6. A
// listpack becomes a quicklist before it outgrows one node. It converts back only at half of that size, so the encoding depends on
// the history of the list, and snapshots have to keep it.

// maxListpackList is the size in bytes above which a quicklist is never converted to a listpack, because each change to a listpack copies
// all of it.
const maxListpackList = 256 << 10

// ListpackList returns a list with the encoding listpack. Its elements are in pack, which must be well-formed.
func ListpackList(m *Memory, pack listpack.Listpack, limits ListLimits) List {
	return List{m: m, pack: pack, limits: limits, isListpack: true}
}

// IsListpack reports whether the list has the encoding listpack.
func (l *List) IsListpack() bool { return l.isListpack }

// Reserve converts a listpack to a quicklist if the given elements would not fit, and reports whether it converted the list. The methods
// that add or replace elements call Reserve themselves.
func (l *List) Reserve(elements ...[]byte) (converted bool) {
	if !l.isListpack {
		return false
	}
	size := len(l.pack)
	for _, v := range elements {
		size += len(v)
	}
	size = max(size, len(elements)) // otherwise any number of empty elements would fit
	if l.limits.Listpack && l.limits.allow(size, l.Len()+len(elements)) {
		return false
	}
	l.convertToQuicklist()
	return true
}

// convertToQuicklist changes the encoding to quicklist. A short list keeps the small form, which exists in both encodings.
func (l *List) convertToQuicklist() {
	l.writableQuicklist()
	l.convertIfSmall()
}

// PushAll is like Push, but for several elements. It chooses the encoding once for all of them.
func (l *List) PushAll(elements [][]byte, front bool) {
	l.Reserve(elements...)
	if l.isListpack {
		l.pushListpack(front, elements...)
		return
	}
	for _, v := range elements {
		l.Push(v, front)
	}
}

func (l *List) pushListpack(front bool, elements ...[]byte) {
	at := l.pack.End()
	if front {
		at = listpack.HeaderSize
	}
	if front && len(elements) > 1 {
		elements = slices.Clone(elements)
		slices.Reverse(elements)
	}
	l.setPack(l.pack.Insert(l.m.nextScratch(l.pack, len(l.pack)), at, elements...))
}

// Compact converts a new list to a listpack if the limits allow that.
func (l *List) Compact() { l.convertToListpack(1) }

// Shrink converts a quicklist to a listpack if it takes at most half of what the limits allow, and reports whether it did. A command
// calls it after it has removed or replaced elements.
func (l *List) Shrink() (converted bool) { return l.convertToListpack(2) }

// convertToListpack converts a quicklist to a listpack if it has a single node that uses at most 1/divisor of the limit.
func (l *List) convertToListpack(divisor int) bool {
	if l.isListpack || !l.limits.Listpack {
		return false
	}
	pack := l.pack
	if l.large != nil {
		if l.large.Nodes() != 1 || l.large.root.at(0).plain {
			return false
		}
		pack = l.large.root.at(0).pack()
	}
	fits := len(pack) <= l.limits.nodeBytes()/divisor
	if l.limits.Fill >= 0 {
		fits = len(pack) <= maxListpackList && l.Len() <= max(l.limits.Fill, 1)/divisor
	}
	if fits {
		l.pack = pack
		l.large = nil
		l.isListpack = true
	}
	return fits
}
