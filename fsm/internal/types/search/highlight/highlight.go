// Package highlight marks the words of a text that a query has matched, and shortens the text to the passages around them. It serves
// HIGHLIGHT and SUMMARIZE of FT.SEARCH. The caller finds the matches.
//
// Matches that are close together form a fragment. A summary consists of the fragments with the most matches, each with some context.
package highlight

import (
	"cmp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
)

const (
	wordBytes = 6             // the assumed length of a word, as in Redis
	maxGap    = 8 * wordBytes // maximum distance between two matches of a fragment
)

// A Span is a range of bytes in a text. In a slice of spans, the spans must be in order and must not overlap.
type Span struct{ Start, End int }

// Tags surround each match. The zero value marks nothing.
type Tags struct{ Open, Close string }

// Mark returns s with tags around the matches.
func (t Tags) Mark(s string, matches []Span) string {
	var b strings.Builder
	t.write(&b, s, Span{0, len(s)}, matches)
	return b.String()
}

func (t Tags) write(b *strings.Builder, s string, passage Span, matches []Span) {
	for _, m := range matches {
		for _, piece := range [...]string{s[passage.Start:m.Start], t.Open, s[m.Start:m.End], t.Close} {
			b.WriteString(piece)
		}
		passage.Start = m.End
	}
	b.WriteString(s[passage.Start:passage.End])
}

// A Summary says how to shorten a text.
type Summary struct {
	Fragments int    // maximum number of fragments
	Words     int    // approximate words of context per fragment
	Separator string // follows each fragment

	Tokenizer text.Tokenizer // of the index; a fragment begins and ends at the boundaries of its words
}

// A fragment is a run of matches.
type fragment []Span

func (f fragment) start() int { return f[0].Start }
func (f fragment) end() int   { return f[len(f)-1].End }

// Of returns the best fragments of s in their original order, with tags around the matches. Without matches it returns the
// beginning of s.
func (o Summary) Of(s string, matches []Span, tags Tags) string {
	if len(matches) == 0 {
		if n := (o.Fragments*o.Words + 1) * wordBytes; n < len(s) {
			return s[:o.wordsEnd(s, 0, n)]
		}
		return s
	}
	var b strings.Builder
	best := o.choose(matches)
	context := o.Words / 2 * wordBytes
	written := 0
	for i, f := range best {
		limit := len(s)
		if i+1 < len(best) {
			limit = best[i+1].start()
		}
		passage := Span{
			Start: o.wordsStart(s, max(written, f.start()-context), f.start()),
			End:   o.wordsEnd(s, f.end(), min(limit, f.end()+context+1)),
		}
		tags.write(&b, s, passage, f)
		b.WriteString(o.Separator)
		written = passage.End
	}
	return b.String()
}

// choose groups the matches into fragments, and returns the fragments with the most matches, in their original order.
func (o Summary) choose(matches []Span) []fragment {
	var all []fragment
	for len(matches) > 0 {
		n := 1
		for n < min(len(matches), o.Words) && matches[n].Start-matches[n-1].End <= maxGap {
			n++
		}
		all = append(all, matches[:n])
		matches = matches[n:]
	}
	slices.SortFunc(all, func(a, b fragment) int { return cmp.Or(len(b)-len(a), a.start()-b.start()) })
	all = all[:min(len(all), o.Fragments)]
	slices.SortFunc(all, func(a, b fragment) int { return a.start() - b.start() })
	return all
}

func (o Summary) isSeparator(r rune) bool {
	return r <= ' ' || r == '\\' || o.Tokenizer.Separates(r)
}

func (o Summary) isLetter(r rune) bool { return !o.isSeparator(r) }

// wordsStart returns where the first whole word of s[from:to] begins.
func (o Summary) wordsStart(s string, from, to int) int {
	context := s[from:to]
	if from > 0 {
		context = strings.TrimLeftFunc(context, o.isLetter)
	}
	return to - len(strings.TrimLeftFunc(context, o.isSeparator))
}

// wordsEnd returns the end of the last word in s[from:to] that is followed by a separator. If there is no such word but the range begins
// with a separator, it returns the position after that separator, as Redis does.
func (o Summary) wordsEnd(s string, from, to int) int {
	context := strings.TrimRightFunc(s[from:to], o.isLetter)
	_, first := utf8.DecodeRuneInString(context)
	return from + max(len(strings.TrimRightFunc(context, o.isSeparator)), first)
}
