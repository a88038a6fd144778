package text

import (
	"iter"
	"strings"
	"unicode/utf8"

	"github.com/redraftdb/redraft/fsm/internal/types/search/text/chinese"
)

// WorkSegment is the work per byte of splitting a Chinese text into words, in the units of package call.
const WorkSegment = 15

// Spelling returns a term or a pattern with the characters that an index of the language stores: for Chinese, the simplified ones.
func (l Language) Spelling(term string) string {
	if l == Chinese {
		return chinese.Simplify(term)
	}
	return term
}

// segment returns the words of a Chinese text. As in Redis, line breaks and Chinese punctuation always separate its words, and an escaped
// character joins the words on both of its sides.
func segment(s string) iter.Seq[Word] {
	return func(yield func(Word) bool) {
		for start := 0; start < len(s); {
			end, next, _ := UnicodeTokenizer.scan(s, start)
			j := joiner{yield: yield, start: start, end: start}
			j.addParts(s[:end])
			j.flush()
			if j.stopped {
				return
			}
			start = next
		}
	}
}

// A joiner turns a text without separators into words. The text has parts: Chinese words, escaped characters, and runs of anything else.
// Each part is a word, except that an escaped character is joined with its neighbors.
type joiner struct {
	yield   func(Word) bool
	stopped bool // yield has returned false

	// The word that is not yet complete.
	term       []byte
	start, end int
	open       bool // it ends with an escaped character
}

// addParts adds the parts of s that follow the current word.
func (j *joiner) addParts(s string) {
	for j.end < len(s) && !j.stopped {
		offset := j.end
		rest := s[offset:]
		r, _ := utf8.DecodeRuneInString(rest)
		switch {
		case r == '\\':
			_, size := utf8.DecodeRuneInString(rest[1:])
			j.open = true
			j.add(UnicodeTokenizer.clean(rest[:1+size]), offset+1+size)
			j.open = true
		case chinese.IsCharacter(r):
			for word, end := range chinese.Words(rest) {
				j.add(word, offset+end)
			}
		default:
			if size := strings.IndexFunc(rest, func(r rune) bool { return r == '\\' || chinese.IsCharacter(r) }); size >= 0 {
				rest = rest[:size]
			}
			j.add(narrow(UnicodeTokenizer.clean(rest)), offset+len(rest))
		}
	}
}

// add adds the term of a part that ends at the given offset.
func (j *joiner) add(term string, end int) {
	if !j.open {
		j.flush()
	}
	j.term = append(j.term, term...)
	j.end = end
	j.open = false
}

// flush completes the current word.
func (j *joiner) flush() {
	if len(j.term) > 0 && !j.stopped {
		j.stopped = !j.yield(Word{Lower(string(j.term)), j.start, j.end})
	}
	j.term = j.term[:0]
	j.start = j.end
}

// narrow replaces the full-width forms of ASCII characters with these characters.
func narrow(s string) string {
	const firstWide, lastWide = '！', '～'
	var b strings.Builder
	for s != "" {
		r, size := utf8.DecodeRuneInString(s)
		if firstWide <= r && r <= lastWide {
			b.WriteByte(byte(r - firstWide + '!'))
		} else {
			b.WriteString(s[:size])
		}
		s = s[size:]
	}
	return b.String()
}
