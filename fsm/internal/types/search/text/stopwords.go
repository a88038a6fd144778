package text

import (
	"slices"
	"strings"
)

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
