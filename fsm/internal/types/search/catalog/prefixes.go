package catalog

import (
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/ordered"
)

// prefixes finds the indexes that cover a key, without visiting the others.
type prefixes struct {
	indexes ordered.Map[string, []*Index] // by prefix
	longest int                           // no prefix has more bytes. It may be too high, which changes neither the result nor the work
}

func newPrefixes() *prefixes { return &prefixes{indexes: ordered.NewMap[string, []*Index]()} }

func (p *prefixes) add(x *Index) {
	for _, prefix := range x.Definition().Prefixes {
		others, _ := ordered.Lookup(p.indexes, prefix)
		if len(others) == 0 || others[len(others)-1] != x { // a definition may repeat a prefix
			p.indexes.Set(prefix, append(others, x))
		}
		p.longest = max(p.longest, len(prefix))
	}
}

func (p *prefixes) remove(x *Index) {
	for _, prefix := range x.Definition().Prefixes {
		others, _ := ordered.Lookup(p.indexes, prefix)
		others = slices.DeleteFunc(others, func(other *Index) bool { return other == x })
		if len(others) == 0 {
			p.indexes.Delete(prefix)
		} else {
			p.indexes.Set(prefix, others)
		}
	}
}

// appendCovering appends the indexes that cover a key, in no particular order, and returns the work. An index is repeated if the key begins
// with several of its prefixes.
//
// Each prefix of a string sorts at or before it. So take the last entry that does: the prefixes that remain to be found are also prefixes
// of the part that this entry shares with the string.
func (p *prefixes) appendCovering(dst []*Index, key []byte) (_ []*Index, work int64) {
	for rest, more := string(key[:min(len(key), p.longest)]), true; more; {
		more = false
		work += call.WorkFind
		ordered.DescendMap(p.indexes, rest, func(prefix string, indexes []*Index) bool {
			shared := sharedLen(prefix, rest)
			work += int64(shared / call.DigitsPerUnit)
			if shared == len(prefix) {
				dst = append(dst, indexes...)
				work += int64(len(indexes))
				shared--
			}
			more = shared >= 0
			rest = rest[:max(shared, 0)]
			return false
		})
	}
	return dst, work
}

func sharedLen(a, b string) (n int) {
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return n
}

// distinct sorts indexes by name, and removes duplicates.
func distinct(indexes []*Index) []*Index {
	slices.SortFunc(indexes, func(a, b *Index) int { return strings.Compare(a.Name(), b.Name()) })
	return slices.Compact(indexes)
}
