// Package text turns text into the terms that a search index stores, and compares terms with patterns.
//
// [Words] splits a text as Redis does. The term of a word is the word in lower case, without escapes. An index leaves out the
// [StopWords], and also stores each term under its stem ([Language.Stem]), so that a search for "runs" finds "running". A
// [Pattern] stands for many terms, such as all terms with a given prefix, or all that differ from a word by a typo.
//
// All nodes must get the same terms from a text, even when they rebuild an index. So any change to this package's results needs a
// feature level, and so does an update of the stemmers.
package text

import (
	"iter"
	"slices"
	"strings"
)

// A Word is a word of a text.
type Word struct {
	Term       string // never empty; it may share memory with the text
	Start, End int    // offsets in the text, in bytes
}

// Words returns the words of s in order. Spaces, tabs and ASCII punctuation other than "_" separate words, unless a backslash precedes
// them. Control characters are dropped. As in Redis, a line break does not separate words.
func Words(s string) iter.Seq[Word] {
	return func(yield func(Word) bool) {
		for start := 0; start < len(s); {
			end, plain := start, true
			for ; end < len(s) && !separates(s[end]); end++ {
				plain = plain && s[end] != '\\' && !IsControl(s[end])
				if s[end] == '\\' && end+1 < len(s) {
					end++
				}
			}
			term := s[start:end]
			if !plain {
				term = clean(term)
			}
			if term != "" && !yield(Word{Lower(term), start, end}) {
				return
			}
			start = end + 1
		}
	}
}

// clean removes escapes and control characters from a word.
func clean(word string) string {
	var b strings.Builder
	for i := 0; i < len(word); i++ {
		if word[i] == '\\' {
			i++
		}
		if i < len(word) && !IsControl(word[i]) {
			b.WriteByte(word[i])
		}
	}
	return b.String()
}

func separates(c byte) bool {
	return c == ' ' || c == '\t' || (IsPunctuation(c) && c != '_' && c != '\\')
}

// IsPunctuation reports whether c is a visible ASCII character other than a letter or digit.
func IsPunctuation(c byte) bool {
	return ('!' <= c && c <= '/') || (':' <= c && c <= '@') || ('[' <= c && c <= '`') || ('{' <= c && c <= '~')
}

// IsControl reports whether c is an ASCII control character.
func IsControl(c byte) bool { return c < ' ' || c == 0x7f }

// Spaces lists the ASCII white space characters.
const Spaces = " \t\n\v\f\r"

// StopWords are terms that are too common to be indexed. They are sorted.
type StopWords []string

// NewStopWords returns the given words as stop words.
func NewStopWords(words []string) StopWords {
	s := make(StopWords, len(words))
	for i, w := range words {
		s[i] = Lower(w)
	}
	slices.Sort(s)
	return slices.Compact(s)
}

// DefaultStopWords returns the stop words of an index that does not specify any.
func DefaultStopWords() StopWords {
	return strings.Split("a an and are as at be but by for if in into is it no not of on or such "+
		"that the their then there these they this to was will with", " ")
}

// Has reports whether a term is a stop word.
func (s StopWords) Has(term string) bool {
	_, found := slices.BinarySearch(s, term)
	return found
}
