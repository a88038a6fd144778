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
	if strings.ContainsFunc(value, needsEscape) {
		return Draft{observe.Printable(value), true}
	}
	return Draft{value, false}
}

// needsEscape reports whether a browser might hide or change a character.
func needsEscape(r rune) bool {
	isPlain := strconv.IsPrint(r) || r == '\n' || r == '\t'
	return !isPlain || r == utf8.RuneError
}

// DraftOf returns a Draft for text, which is the current or a new content of v. A JSON document is indented.
func (v Value) DraftOf(text string) Draft {
	if v.IsDocument() {
		return documentDraft(text)
	}
	return DraftOf(text)
}

// Parse returns the new content of v that a draft stands for. It is the reverse of Value.DraftOf.
func (v Value) Parse(d Draft) (string, error) {
	if !v.IsDocument() {
		return d.Value()
	}
	text, err := d.decode()
	if err == nil {
		text, err = compactDocument(text)
	}
	return withinLimit(text, err)
}

// LineOf is like DraftOf, but for a field that has only one line.
func LineOf(value string) Draft {
	if strings.Contains(value, "\n") {
		return Draft{observe.Printable(value), true}
	}
	return DraftOf(value)
}

// Value returns the bytes that a draft stands for. Browsers send each line ending as CRLF, which stands for LF.
func (d Draft) Value() (value string, err error) { return withinLimit(d.decode()) }

func (d Draft) decode() (string, error) {
	text := strings.ReplaceAll(d.Text, "\r\n", "\n")
	if d.Escaped {
		return unescape(text)
	}
	return text, nil
}

// withinLimit returns its arguments, or ErrTooLarge if the value is too long.
func withinLimit(value string, err error) (string, error) {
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
