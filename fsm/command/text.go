package command

import (
	"strings"
	"unicode/utf16"
)

// PlainText returns the text of a configuration file or an ACL file with LF or CRLF as line endings, and without byte order marks.
// It converts UTF-16 that begins with such a mark to UTF-8. Files that were concatenated may have a mark at the beginning of any
// line.
func PlainText(text string) string {
	const mark = "\ufeff"
	// Turn each lone CR into LF. The first pair keeps CRLF from being changed.
	text = strings.NewReplacer("\r\n", "\r\n", "\r", "\n").Replace(fromUTF16(text))
	return strings.ReplaceAll(strings.TrimPrefix(text, mark), "\n"+mark, "\n")
}

// fromUTF16 converts UTF-16 with a byte order mark. It returns any other text as it is.
func fromUTF16(text string) string {
	hasMark := strings.HasPrefix(text, "\xfe\xff") || strings.HasPrefix(text, "\xff\xfe")
	if len(text)%2 != 0 || !hasMark {
		return text
	}
	high := strings.IndexByte(text, 0xfe) // the position of the high byte in each unit
	units := make([]uint16, len(text)/2)
	for i := range units {
		units[i] = uint16(text[2*i+high])<<8 | uint16(text[2*i+1-high])
	}
	return string(utf16.Decode(units))
}
