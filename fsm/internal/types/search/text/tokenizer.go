package text

import (
	"iter"
	"strings"
	"unicode/utf8"
)

// A Tokenizer is a set of rules for splitting a text into words. Indexes store its value.
//
// With any rules, a backslash makes the next character part of the word, and a term has no control characters.
type Tokenizer uint8

const (
	// RedisTokenizer splits at spaces, tabs and ASCII punctuation other than "_". As in Redis, a line break does not separate words.
	RedisTokenizer Tokenizer = iota

	// UnicodeTokenizer also splits at line breaks and other control characters, and at the white space and punctuation of other
	// scripts. Its terms have no invisible characters, such as a byte order mark or a soft hyphen.
	UnicodeTokenizer
)

// A Word is a word of a text.
type Word struct {
	Term       string // never empty; it may share memory with the text
	Start, End int    // offsets in the text, in bytes
}

// Separates reports whether r ends a word, unless a backslash precedes it.
func (t Tokenizer) Separates(r rune) bool {
	if r >= utf8.RuneSelf {
		return t == UnicodeTokenizer && isUnicodeSeparator(r)
	}
	c := byte(r)
	if IsControl(c) {
		return t == UnicodeTokenizer || c == '\t'
	}
	return c == ' ' || (IsPunctuation(c) && c != '_' && c != '\\')
}

// ignores reports whether r is left out of terms.
func (t Tokenizer) ignores(r rune) bool {
	if r < utf8.RuneSelf {
		return IsControl(byte(r))
	}
	return t == UnicodeTokenizer && isInvisible(r)
}

// Words returns the words of s in order. The language only matters if it is Chinese, which is written without spaces. Splitting
// Chinese takes WorkSegment per byte, and has the same result with all tokenizers.
func (t Tokenizer) Words(s string, l Language) iter.Seq[Word] {
	if l == Chinese {
		return segment(s)
	}
	return func(yield func(Word) bool) {
		for start := 0; start < len(s); {
			end, next, plain := t.scan(s, start)
			term := s[start:end]
			if !plain {
				term = t.clean(term)
			}
			if term != "" && !yield(Word{Lower(term), start, end}) {
				return
			}
			start = next
		}
	}
}

// scan finds the end of the word that begins at s[start], and the position after the separator that follows it. A plain word has no
// escapes and no ignored characters.
func (t Tokenizer) scan(s string, start int) (end, next int, plain bool) {
	plain = true
	for end = start; end < len(s); {
		r, size := utf8.DecodeRuneInString(s[end:])
		switch {
		case 'a' <= r && r <= 'z':
		case t.Separates(r):
			return end, end + size, plain
		case r == '\\':
			_, escaped := utf8.DecodeRuneInString(s[end+1:])
			size += escaped
			plain = false
		case t.ignores(r):
			plain = false
		}
		end += size
	}
	return end, end, plain
}

// clean removes escapes and ignored characters from a word.
func (t Tokenizer) clean(word string) string {
	var b strings.Builder
	for word != "" {
		word = strings.TrimPrefix(word, `\`)
		r, size := utf8.DecodeRuneInString(word)
		if !t.ignores(r) {
			b.WriteString(word[:size])
		}
		word = word[size:]
	}
	return b.String()
}

// Term returns the term for a word of a query, whose escapes the caller has already removed. That is the word in lower case, and for
// UnicodeTokenizer without the characters that it leaves out of the terms of documents. The result may be empty.
func (t Tokenizer) Term(word string) string {
	if t == UnicodeTokenizer && strings.ContainsFunc(word, t.ignores) {
		word = t.clean(strings.ReplaceAll(word, `\`, `\\`))
	}
	return Lower(word)
}
