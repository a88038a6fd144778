package expr

import "strings"

type tokenKind uint8

const (
	tokenEnd tokenKind = iota
	tokenNumber
	tokenString
	tokenProperty
	tokenSymbol
	tokenPunctuation // an operator, a parenthesis, a comma, or a byte that begins no token
)

type token struct {
	kind   tokenKind
	text   string // as written
	offset int
}

// scan returns the first token of text at or after offset.
func scan(text string, offset int) token {
	offset = skip(text, offset, isSpace)
	kind, n := measure(text[offset:])
	return token{kind, text[offset : offset+n], offset}
}

// measure returns the kind and the length of the token at the start of s.
func measure(s string) (tokenKind, int) {
	switch {
	case s == "":
		return tokenEnd, 0
	case isDigit(s[0]):
		return tokenNumber, numberLength(s)
	case isWord(s[0]):
		n := skip(s, 0, isWord)
		if s[:n] == "inf" {
			return tokenNumber, n
		}
		return tokenSymbol, n
	case s[0] == '@':
		if n := skipEscaped(s, 1, isWord); n > 1 {
			return tokenProperty, n
		}
	case s[0] == '"' || s[0] == '\'':
		if n := skipEscaped(s, 1, func(c byte) bool { return c != s[0] }); n < len(s) {
			return tokenString, n + 1
		}
	case len(s) > 1 && precedence(s[:2]) > 0:
		return tokenPunctuation, 2
	}
	return tokenPunctuation, 1
}

func numberLength(s string) int {
	n := skip(s, 0, isDigit)
	if strings.HasPrefix(s[n:], ".") {
		n = skip(s, n+1, isDigit)
	}
	if n+1 < len(s) && lower(s[n]) == 'e' {
		n = skip(s, n+2, isDigit) // s[n+1] should be a sign or a digit; if it is not, the conversion fails later
	}
	return n
}

// skip returns the position of the first byte at or after i for which inClass is false, or len(s) if there is no such byte.
func skip(s string, i int, inClass func(byte) bool) int {
	for i < len(s) && inClass(s[i]) {
		i++
	}
	return i
}

// skipEscaped is like skip, but also skips escaped bytes.
func skipEscaped(s string, i int, inClass func(byte) bool) int {
	for ; i < len(s); i++ {
		if isEscape(s, i) {
			i++
		} else if !inClass(s[i]) {
			break
		}
	}
	return i
}

func unescape(s string) string {
	b := make([]byte, 0, len(s))
	for i := 0; i < len(s); i++ {
		if isEscape(s, i) {
			i++
		}
		b = append(b, s[i])
	}
	return string(b)
}

// isEscape reports whether s[i] is a backslash before punctuation or white space.
func isEscape(s string, i int) bool {
	if s[i] != '\\' || i+1 >= len(s) {
		return false
	}
	return !isWord(s[i+1]) || s[i+1] == '_'
}

func isSpace(c byte) bool { return c <= ' ' }
func isDigit(c byte) bool { return '0' <= c && c <= '9' }
func isWord(c byte) bool  { return isDigit(c) || lower(c) != upper(c) || c == '_' || c >= 0x80 }
