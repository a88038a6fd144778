package resp

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

// Some replies are text that clients split into lines and fields: INFO, CLIENT LIST and MONITOR. What goes into them may come from
// a script, a flag, or another node.

// OneLine returns s with a space in place of each character that a client may treat as a line break or fail to decode: control
// characters, Unicode line and paragraph separators, and bytes that are not UTF-8.
func OneLine(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || r == '\u2028' || r == '\u2029' || r == utf8.RuneError {
			return ' '
		}
		return r
	}, s)
}

// InfoName turns s into a valid name for an INFO field. Characters that have a special meaning in INFO become underscores, as in Redis.
func InfoName(s string) string {
	return strings.Map(func(r rune) rune {
		if strings.ContainsRune(" #:,=", r) {
			return '_'
		}
		return r
	}, OneLine(s))
}

// WriteInfoField writes an INFO field. It writes exactly one line, even if name or value contains line breaks.
func WriteInfoField(b *strings.Builder, name, value string) {
	b.WriteString(InfoName(name))
	b.WriteByte(':')
	b.WriteString(OneLine(value))
	b.WriteString("\r\n")
}
