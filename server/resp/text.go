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
		switch r {
		case ' ', '#', ':', ',', '=':
			return '_'
		}
		return r
	}, OneLine(s))
}

// InfoText returns s as a value in a list of the form a=1,b=2. It escapes percent signs, commas and equals signs as in a URL.
func InfoText(s string) string {
	return InfoHost(strings.ReplaceAll(s, "%", "%25"))
}

// InfoHost is like InfoText, but for a host that clients may connect to. It keeps the percent sign of an IPv6 zone.
func InfoHost(s string) string {
	s = strings.ReplaceAll(s, ",", "%2C")
	return strings.ReplaceAll(s, "=", "%3D")
}

// InfoScalar returns s as the whole value of an INFO field. Clients take a value with both a comma and an equals sign for a list, so such a
// value is escaped like InfoText.
func InfoScalar(s string) string {
	if strings.Contains(s, ",") && strings.Contains(s, "=") {
		return InfoText(s)
	}
	return s
}

// isInfoList reports whether s has the form a=1,b=2.
func isInfoList(s string) bool {
	for item := range strings.SplitSeq(s, ",") {
		if strings.Count(item, "=") != 1 {
			return false
		}
	}
	return true
}

// WriteInfoField writes an INFO field. It writes exactly one line, even if name or value contains line breaks. A value that is not a
// well-formed list is written like InfoScalar, because clients would fail to split it.
func WriteInfoField(b *strings.Builder, name, value string) {
	if !isInfoList(value) {
		value = InfoScalar(value)
	}
	b.WriteString(InfoName(name))
	b.WriteByte(':')
	b.WriteString(OneLine(value))
	b.WriteString("\r\n")
}
