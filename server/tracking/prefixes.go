package tracking

import (
	"slices"
	"sort"
	"strings"
)

// prefix is a prefix that clients in BCAST mode listen to.
type prefix struct {
	text    string
	clients []*Client
	// changed maps each key that the current entry has changed to the ID of the client that changed it last. The ID is 0 unless that is a
	// client of this node.
	changed map[string]uint64
}

// prefixSet finds the prefixes of a key with one binary search. It is immutable: changes make a new set.
//
// The prefixes are sorted, and parents[i] is the index of the longest other prefix that all[i] begins with, or -1. The search finds the
// last prefix that does not sort after the key. Every prefix of the key is either that prefix or one of its ancestors. The prefixes of one
// client do not overlap, except with the empty one, so a key has at most two per client.
type prefixSet struct {
	all     []*prefix
	parents []int32
}

// newPrefixSet returns a set of the given prefixes, which must be sorted.
func newPrefixSet(all []*prefix) prefixSet {
	set := prefixSet{all, make([]int32, len(all))}
	for i, p := range all {
		at := int32(i - 1)
		for at >= 0 && !strings.HasPrefix(p.text, all[at].text) {
			at = set.parents[at]
		}
		set.parents[i] = at
	}
	return set
}

// with returns a set that also contains a prefix for each of the given texts. The texts must be sorted and distinct.
func (s prefixSet) with(texts []string) prefixSet {
	all := make([]*prefix, 0, len(s.all)+len(texts))
	rest := s.all
	for _, text := range texts {
		at, found := searchPrefix(rest, text)
		all = append(all, rest[:at]...)
		rest = rest[at:]
		if !found {
			all = append(all, &prefix{text: text})
		}
	}
	all = append(all, rest...)
	if len(all) == len(s.all) {
		return s
	}
	return newPrefixSet(all)
}

// used returns the set without prefixes that have no clients.
func (s prefixSet) used() prefixSet {
	used := make([]*prefix, 0, len(s.all))
	for _, p := range s.all {
		if len(p.clients) > 0 {
			used = append(used, p)
		}
	}
	return newPrefixSet(used)
}

// find returns the prefixes with these texts, which must be in the set.
func (s prefixSet) find(texts []string) []*prefix {
	found := make([]*prefix, len(texts))
	for i, text := range texts {
		at, _ := searchPrefix(s.all, text)
		found[i] = s.all[at]
	}
	return found
}

// match calls visit for each prefix of a key, longest first. It returns the number of prefixes that it has compared.
func (s prefixSet) match(key []byte, visit func(p *prefix)) (compared int) {
	at := sort.Search(len(s.all), func(i int) bool { return s.all[i].text > string(key) }) - 1
	if at < 0 {
		return 0
	}
	common := commonLength(s.all[at].text, key)
	for ; at >= 0; at = int(s.parents[at]) {
		if p := s.all[at]; len(p.text) <= common {
			visit(p)
		}
		compared++
	}
	return compared
}

func searchPrefix(all []*prefix, text string) (at int, found bool) {
	return slices.BinarySearchFunc(all, text, func(p *prefix, text string) int { return strings.Compare(p.text, text) })
}

// commonLength returns the length of the longest common prefix of a and b.
func commonLength(a string, b []byte) int {
	const stride = 256
	n, same := min(len(a), len(b)), 0
	for same+stride <= n && a[same:same+stride] == string(b[same:same+stride]) {
		same += stride
	}
	for same < n && a[same] == b[same] {
		same++
	}
	return same
}

// Overlap finds the first prefix in newPrefixes that overlaps with another prefix. It returns that prefix as p, and the other as conflict.
// Two prefixes overlap if one begins with the other: a key could match both. The result existing is true if conflict is in oldPrefixes, the
// client's current prefixes, and false if it is in newPrefixes.
//
// oldPrefixes must be sorted, and its elements must not overlap, except with the empty prefix.
func Overlap(oldPrefixes, newPrefixes []string) (p, conflict string, existing, found bool) {
	overlap := func(a, b string) bool { return strings.HasPrefix(a, b) || strings.HasPrefix(b, a) }
	shared := overlapping(newPrefixes)
	for i, p := range newPrefixes {
		at, _ := slices.BinarySearch(oldPrefixes, p)
		for _, near := range []int{0, at - 1, at} { // only the empty prefix and p's neighbors can overlap with it
			if near >= 0 && near < len(oldPrefixes) && overlap(p, oldPrefixes[near]) {
				return p, oldPrefixes[near], true, true
			}
		}
		if shared[p] { // p overlaps with a later prefix: an overlap with an earlier one would have ended the loop already
			next := slices.IndexFunc(newPrefixes[i+1:], func(conflict string) bool { return overlap(p, conflict) })
			return p, newPrefixes[i+1+next], false, true
		}
	}
	return "", "", false, false
}

// overlapping returns the set of those texts that overlap with at least one other text.
func overlapping(texts []string) map[string]bool {
	shared := map[string]bool{}
	root := 0 // index of the latest text that has no other text as a prefix; in sorted order, all texts that begin with it come next
	sorted := slices.Sorted(slices.Values(texts))
	for i := 1; i < len(sorted); i++ {
		if !strings.HasPrefix(sorted[i], sorted[root]) {
			root = i
			continue
		}
		shared[sorted[root]], shared[sorted[i]] = true, true
	}
	return shared
}
