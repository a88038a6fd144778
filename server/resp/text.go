package resp

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// Some replies are text that clients split into lines and fields: INFO, CLIENT LIST and MONITOR. What goes into them may come from
// a script, a flag, or another node.

// OneLine returns text with a space in place of each character at which a client may split lines, or which it cannot decode: control
// characters, Unicode line and paragraph separators, and bytes that are not UTF-8.
func OneLine(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || r == '\u2028' || r == '\u2029' || r == utf8.RuneError {
			return ' '
		}
		return r
	}, text)
}

// InfoName returns text as the name of an INFO field. Characters that have a meaning there become underscores, as in Redis.
func InfoName(text string) string {
	return strings.Map(func(r rune) rune {
		if strings.ContainsRune(" #:,=", r) {
			return '_'
		}
		return r
	}, OneLine(text))
}

// WriteInfoField writes one line of INFO, whatever name and value contain.
func WriteInfoField(b *strings.Builder, name, value string) {
	b.WriteString(InfoName(name))
	b.WriteByte(':')
	b.WriteString(OneLine(value))
	b.WriteString("\r\n")
}
