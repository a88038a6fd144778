package edit

import (
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/redraftdb/redraft/cmd/redraft/observe"
)

// ErrEscape is the Rejection of a Draft with an invalid escape.
const ErrEscape Rejection = `The text has an invalid escape. Write a byte as \xff, and a backslash as \\.`

// A Draft is a value in a text field. Browsers change line endings, and drop or replace some bytes. So a value that is not plain text is
// written with the escapes of observe.Printable.
type Draft struct {
	Text    string
	Escaped bool
}

// DraftOf returns a Draft that stands for value, even after a round trip through a browser.
func DraftOf(value string) Draft {
	needsEscape := func(r rune) bool {
		isPlain := strconv.IsPrint(r) || r == '\n' || r == '\t'
		return !isPlain || r == utf8.RuneError
	}
	if strings.ContainsFunc(value, needsEscape) {
		return Draft{observe.Printable(value), true}
	}
	return Draft{value, false}
}

// LineOf is like DraftOf, but for a field that has only one line.
func LineOf(value string) Draft {
	if strings.Contains(value, "\n") {
		return Draft{observe.Printable(value), true}
	}
	return DraftOf(value)
}

// Value returns the bytes that a draft stands for. Browsers send each line ending as CRLF, which stands for LF.
func (d Draft) Value() (value string, err error) {
	value = strings.ReplaceAll(d.Text, "\r\n", "\n")
	if d.Escaped {
		value, err = unescape(value)
	}
	if len(value) > MaxBytes {
		return "", ErrTooLarge
	}
	return value, err
}

func unescape(text string) (string, error) {
	var b strings.Builder
	for text != "" {
		r, multibyte, rest, err := strconv.UnquoteChar(text, 0)
		switch {
		case err != nil:
			return "", ErrEscape
		case multibyte:
			b.WriteRune(r)
		default:
			b.WriteByte(byte(r))
		}
		text = rest
	}
	return b.String(), nil
}
