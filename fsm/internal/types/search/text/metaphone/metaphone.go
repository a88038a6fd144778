// Package metaphone computes the codes of Double Metaphone, which Lawrence Philips published in the C/C++ Users Journal of June 2000.
// Words that sound alike in English get the same code. A second code stands for the pronunciation in the word's likely language of origin.
//
// The algorithm is a table of rules, in rules.go. A word is read from left to right. At each position, the first rule that fits the
// letters around that position says what they sound like, and how many letters it has used. Bytes without a rule are silent.
package metaphone

import "strings"

// maxCode is the length of the longest code.
const maxCode = 4

// Codes returns the two codes of a word in lower case. A code is empty if the word has no letter from a to z that is pronounced.
func Codes(word string) (primary, secondary string) {
	traits := traitsOf(word)
	first := make([]byte, 0, 2*maxCode)
	second := make([]byte, 0, 2*maxCode)
	for i := 0; i < len(word) && min(len(first), len(second)) < maxCode; {
		r := findRule(word, i, traits)
		a, b, differ := strings.Cut(r.sound, "/")
		if !differ {
			b = a
		}
		first = append(first, a...)
		second = append(second, b...)
		i += max(1, r.letters)
	}
	return string(first[:min(len(first), maxCode)]), string(second[:min(len(second), maxCode)])
}

// A rule says what the letters at a position sound like.
//
// Its patterns are alternatives, separated by "|". In a pattern, "^" is the start of the word, "$" its end, "_" a space or the end, "#" a
// vowel, "%" any other byte, and "." any byte. An empty pattern sets no condition.
type rule struct {
	at, notAt       string // patterns for the text that begins at the position
	after, notAfter string // patterns for the text that ends before the position
	with, without   trait  // of the whole word

	sound   string // if the two codes differ, "/" separates their parts
	letters int    // how many letters the rule uses; 0 stands for 1
}

func findRule(word string, i int, traits trait) rule {
	if c := word[i]; 'a' <= c && c <= 'z' {
		for _, r := range rules[c] {
			if r.fits(word, i, traits) {
				return r
			}
		}
	}
	return rule{}
}

func (r *rule) fits(word string, i int, traits trait) bool {
	return traits&r.with == r.with && traits&r.without == 0 &&
		(r.at == "" || beginsAt(word, i, r.at)) && (r.notAt == "" || !beginsAt(word, i, r.notAt)) &&
		(r.after == "" || endsAt(word, i, r.after)) && (r.notAfter == "" || !endsAt(word, i, r.notAfter))
}

func beginsAt(word string, i int, patterns string) bool {
	for p := range strings.SplitSeq(patterns, "|") {
		if matches(word, i, p) {
			return true
		}
	}
	return false
}

func endsAt(word string, i int, patterns string) bool {
	for p := range strings.SplitSeq(patterns, "|") {
		if matches(word, i-len(p), p) {
			return true
		}
	}
	return false
}

// matches reports whether a single pattern matches from a position on. The position may be outside the word.
func matches(word string, start int, pattern string) bool {
	for n := range len(pattern) {
		if !matchesByte(word, start+n, pattern[n]) {
			return false
		}
	}
	return true
}

func matchesByte(word string, i int, symbol byte) bool {
	switch {
	case i < 0:
		return i == -1 && symbol == '^'
	case i >= len(word):
		return i == len(word) && (symbol == '$' || symbol == '_')
	}
	switch symbol {
	case '^', '$':
		return false
	case '_':
		return word[i] == ' '
	case '#':
		return isVowel(word[i])
	case '%':
		return !isVowel(word[i])
	case '.':
		return true
	}
	return word[i] == symbol
}

func isVowel(c byte) bool { return strings.IndexByte("aeiouy", c) >= 0 }

// A trait is a set of properties of a whole word. Most of them hint at its origin.
type trait uint8

const (
	slavoGermanic trait = 1 << iota
	germanic
	beginsWithSch
	beginsWithMc
	beginsWithSan
	rhymesWithDanger
	spanishEnding
)

func traitsOf(word string) (traits trait) {
	set := func(t trait, has bool) {
		if has {
			traits |= t
		}
	}
	set(slavoGermanic, strings.ContainsAny(word, "kw") || strings.Contains(word, "cz"))
	set(germanic, beginsAt(word, 0, "van_|von_|sch"))
	set(beginsWithSch, beginsAt(word, 0, "sch"))
	set(beginsWithMc, beginsAt(word, 0, "mc"))
	set(beginsWithSan, beginsAt(word, 0, "san_"))
	set(rhymesWithDanger, beginsAt(word, 0, "danger|manger|ranger"))
	set(spanishEnding, endsAt(word, len(word), "a|o|as|os"))
	return traits
}
