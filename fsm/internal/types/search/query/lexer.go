package query

import (
	"strings"
	"unicode/utf8"

	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
)

// A kind is the type of a token. The kind of a one-character operator is that character.
type kind byte

const (
	end        kind = iota
	word            // also a number
	quoted          // "text" or 'text'; in dialect 1 a quote is an operator
	parameter       // $name
	wildcard        // w'text'
	modifier        // @name
	comparison      // ==, !=, <, <=, > or >=, between a modifier and a number
	arrow           // =>
)

const operators = `"|(){}[]:;-~*%`

// A token is a word or an operator.
type token struct {
	kind   kind
	text   string // with its escapes, but without the surrounding quotes or stars, or a leading "$" or "@"
	offset int

	starBefore, starAfter bool
}

// isTerm reports whether the token stands for one string.
func (t token) isTerm() bool {
	return (t.kind == word || t.kind == quoted || t.kind == parameter) && !t.isPattern()
}

func (t token) isPattern() bool { return t.kind == wildcard || t.starBefore || t.starAfter }

func (t token) is(keyword string) bool {
	return t.kind == word && t.isTerm() && len(t.text) == len(keyword) && text.Keyword(t.text) == keyword
}

// A lexer splits a query into tokens. As in Redis, it skips punctuation that means nothing.
type lexer struct {
	input     string
	offset    int
	dialect1  bool
	tokenizer text.Tokenizer // of the index
	previous  kind
	unclosed  string // quote characters known to have no closing quote; avoids searching the input for them again
}

func (l *lexer) next() token {
	for ; l.offset < len(l.input); l.offset++ {
		t, size := l.scan(l.input[l.offset:])
		if size > 0 {
			t.offset = l.offset
			l.previous = t.kind
			l.offset += size
			return t
		}
	}
	return token{kind: end, offset: l.offset}
}

// scan returns the token at the start of s, and its size. The size is 0 if no token starts there.
func (l *lexer) scan(s string) (token, int) {
	if !l.dialect1 && s[0] == 'w' {
		if n := l.quotedSize(s[1:]); n > len(`""`) {
			return token{kind: wildcard, text: s[2:n]}, 1 + n
		}
	}
	rest, starBefore := strings.CutPrefix(s, "*")
	if t, n := l.scanTerm(rest); n > 0 {
		t.starBefore = starBefore
		rest, t.starAfter = strings.CutPrefix(rest[n:], "*")
		return t, len(s) - len(rest)
	}
	if s[0] == '@' {
		if n := l.wordSize(s[1:]); n > 0 {
			return token{kind: modifier, text: s[1 : 1+n]}, 1 + n
		}
	}
	if strings.HasPrefix(s, "=>") {
		return token{kind: arrow}, 2
	}
	if !l.dialect1 && l.previous == modifier {
		for _, op := range [...]string{"==", "!=", "<=", ">=", "<", ">"} {
			if strings.HasPrefix(s, op) {
				return token{kind: comparison, text: op}, len(op)
			}
		}
	}
	if strings.IndexByte(operators, s[0]) >= 0 {
		return token{kind: kind(s[0])}, 1
	}
	return token{}, 0
}

func (l *lexer) scanTerm(s string) (token, int) {
	if name, ok := strings.CutPrefix(s, "$"); ok {
		if n := l.wordSize(name); n > 0 {
			return token{kind: parameter, text: name[:n]}, 1 + n
		}
	}
	if n := l.quotedSize(s); n > 0 {
		return token{kind: quoted, text: s[1 : n-1]}, n
	}
	n := max(l.wordSize(s), l.numberSize(s))
	return token{kind: word, text: s[:n]}, n
}

// quotedSize returns the size of the quoted text at the start of s, or 0.
func (l *lexer) quotedSize(s string) int {
	hasQuote := s != "" && (s[0] == '"' || s[0] == '\'')
	if l.dialect1 || !hasQuote || strings.Contains(l.unclosed, s[:1]) {
		return 0
	}
	for i := 1; i < len(s); i++ {
		switch s[i] {
		case s[0]:
			return i + 1
		case '\\':
			i++
		}
	}
	l.unclosed += s[:1]
	return 0
}

// numberSize returns the size of the number at the start of s, or 0.
func (l *lexer) numberSize(s string) int {
	const digits = "0123456789"
	unsigned := trimSign(s)
	if l.wordSize(unsigned) == len("inf") && text.Keyword(unsigned[:len("inf")]) == "INF" {
		return len(s) - len(unsigned) + len("inf")
	}
	rest := strings.TrimLeft(unsigned, digits)
	valid := len(rest) < len(unsigned)
	if l.dialect1 && (!valid || s[0] == '+') {
		return 0
	}
	if fraction, ok := strings.CutPrefix(rest, "."); ok {
		if after := strings.TrimLeft(fraction, digits); len(after) < len(fraction) || (valid && !l.dialect1) {
			rest = after
			valid = true
		}
	}
	if !valid {
		return 0
	}
	if rest != "" && (rest[0] == 'e' || rest[0] == 'E') {
		exponent := trimSign(rest[1:])
		if after := strings.TrimLeft(exponent, digits); len(after) < len(exponent) {
			rest = after
		}
	}
	return len(s) - len(rest)
}

func trimSign(s string) string {
	if s != "" && (s[0] == '+' || s[0] == '-') {
		return s[1:]
	}
	return s
}

// wordSize returns the size of the word at the start of s.
func (l *lexer) wordSize(s string) (n int) {
	for ; n < len(s); n++ {
		if c := s[n]; l.beginsWithEscape(s[n:]) {
			n++
		} else if c == ' ' || text.IsControl(c) || (text.IsPunctuation(c) && c != '_') {
			break
		}
	}
	return n
}

func (l *lexer) beginsWithEscape(s string) bool {
	if len(s) < 2 || s[0] != '\\' {
		return false
	}
	if s[1] >= utf8.RuneSelf {
		r, _ := utf8.DecodeRuneInString(s[1:])
		return l.tokenizer.Separates(r)
	}
	return text.IsPunctuation(s[1]) || strings.IndexByte(text.Spaces, s[1]) >= 0
}

// unescape removes the backslashes before punctuation and white space.
func (l *lexer) unescape(s string) string {
	if !strings.Contains(s, `\`) {
		return s
	}
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		if l.beginsWithEscape(s[i:]) {
			i++
		}
		b.WriteByte(s[i])
	}
	return b.String()
}
