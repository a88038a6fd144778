package text

import (
	"strings"
	"unicode/utf8"

	"github.com/redraftdb/redraft/fsm/internal/lettercase"
)

// Lower returns s in lower case. Bytes that are not UTF-8 stay as they are.
func Lower(s string) string {
	unchanged := 0
	for unchanged < len(s) && s[unchanged] < utf8.RuneSelf && (s[unchanged] < 'A' || s[unchanged] > 'Z') {
		unchanged++
	}
	if unchanged == len(s) {
		return s
	}
	out := append(make([]byte, 0, 64), s[:unchanged]...)
	for s = s[unchanged:]; s != ""; {
		r, size := utf8.DecodeRuneInString(s)
		if lower := lettercase.Lower(r); lower != r {
			out = utf8.AppendRune(out, lower)
		} else {
			out = append(out, s[:size]...)
		}
		s = s[size:]
	}
	return string(out)
}

// CaseVariants returns a term, followed by those that differ from it only in case. There is one for a word that ends with a sigma:
// Lower turns a final Σ into σ, whereas Greek in lower case has ς there.
func CaseVariants(term string) []string {
	if rest, found := strings.CutSuffix(term, "ς"); found {
		return []string{term, rest + "σ"}
	}
	if rest, found := strings.CutSuffix(term, "σ"); found {
		return []string{term, rest + "ς"}
	}
	return []string{term}
}

// Keyword returns s with its ASCII letters in upper case, to be compared with the name of an option.
func Keyword(s string) string {
	b := []byte(s)
	for i, c := range b {
		if 'a' <= c && c <= 'z' {
			b[i] = c - 'a' + 'A'
		}
	}
	return string(b)
}
