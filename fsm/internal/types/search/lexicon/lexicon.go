// Package lexicon holds the lists of words that users maintain: the synonyms of an index, and the dictionaries of FT.SPELLCHECK.
//
// All its types are immutable values, and their zero values are empty. A change returns a new value that shares most of its memory with
// the old one. Any number of goroutines may read a value, but only one at a time may derive a new value from it.
package lexicon

import (
	"encoding/binary"
	"iter"

	"github.com/redraftdb/redraft/fsm/internal/ordered"
	"github.com/redraftdb/redraft/fsm/wire"
)

// The limits of the lists.
const (
	MaxWord  = 4096     // bytes of a word, or of the name of a list
	MaxBytes = 32 << 20 // Bytes of all lists of a cluster, because each change of the shared state copies them to all groups
)

// Lists are sets of words, each with a name. A list exists while it has a word.
type Lists struct {
	pairs ordered.Tree[pair] // nil if there has been no word
	bytes int64
}

type pair struct{ name, word string }

func less(a, b pair) bool { return a.name < b.name || (a.name == b.name && a.word < b.word) }

// WordBytes estimates the memory of a word in a list.
func WordBytes(name, word string) int64 {
	const perPair = 48
	return int64(perPair + len(name) + len(word))
}

// Bytes estimates the memory of all lists. It is the same on all nodes.
func (l Lists) Bytes() int64 { return l.bytes }

// Len returns the number of words in all lists.
func (l Lists) Len() int {
	if l.pairs == nil {
		return 0
	}
	return l.pairs.Len()
}

// Has reports whether a list has a word.
func (l Lists) Has(name, word string) bool {
	if l.pairs == nil {
		return false
	}
	_, found := l.pairs.Get(pair{name, word})
	return found
}

// Exists reports whether a list has any word.
func (l Lists) Exists(name string) bool {
	for range l.Words(name) {
		return true
	}
	return false
}

// Words yields the words of a list in order.
func (l Lists) Words(name string) iter.Seq[string] {
	return func(yield func(string) bool) {
		if l.pairs != nil {
			ordered.Ascend(l.pairs, pair{name: name}, func(p pair) bool { return p.name == name && yield(p.word) })
		}
	}
}

// All yields the name and the words of each list, in order.
func (l Lists) All() iter.Seq2[string, []string] {
	return func(yield func(string, []string) bool) {
		if l.Len() == 0 {
			return
		}
		var name string
		var words []string
		more := true
		ordered.Scan(l.pairs, func(p pair) bool {
			if words != nil && p.name != name {
				more = yield(name, words)
				words = nil
			}
			name = p.name
			words = append(words, p.word)
			return more
		})
		if more {
			yield(name, words)
		}
	}
}

// With returns l with words added to a list.
func (l Lists) With(name string, words ...string) Lists {
	l = l.writable()
	for _, word := range words {
		l.add(name, word)
	}
	return l
}

// Without returns l with words removed from a list.
func (l Lists) Without(name string, words ...string) Lists {
	l = l.writable()
	for _, word := range words {
		if _, found := l.pairs.Delete(pair{name, word}); found {
			l.bytes -= WordBytes(name, word)
		}
	}
	return l
}

// writable returns a copy that its caller may change until it hands the copy out.
func (l Lists) writable() Lists {
	if l.pairs == nil {
		l.pairs = ordered.NewNarrow(less)
	} else {
		l.pairs = ordered.Copy(l.pairs)
	}
	return l
}

func (l *Lists) add(name, word string) {
	if _, replaced := l.pairs.Set(pair{name, word}); !replaced {
		l.bytes += WordBytes(name, word)
	}
}

// Append appends the encoding of l: for each list the number of its words, its name and its words, and then a 0.
func (l Lists) Append(dst []byte) []byte {
	for name, words := range l.All() {
		dst = wire.AppendBytes(binary.AppendUvarint(dst, uint64(len(words))), name)
		for _, word := range words {
			dst = wire.AppendBytes(dst, word)
		}
	}
	return append(dst, 0)
}

// ReadLists reads what Append has written. The caller must check r for failure.
func ReadLists(r *wire.Reader) Lists {
	l := Lists{}.writable()
	for n := r.Uvarint(); n > 0 && !r.Failed(); n = r.Uvarint() {
		name := string(r.Bytes())
		for ; n > 0 && !r.Failed(); n-- {
			l.add(name, string(r.Bytes()))
		}
	}
	return l
}
