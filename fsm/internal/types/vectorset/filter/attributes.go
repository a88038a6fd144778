package filter

import (
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/redraftdb/redraft/fsm/internal/module"
)

// Attributes are not validated when they are stored. So a field is found if the text up to its end looks like JSON, whatever follows.

// findField returns the first top-level field with the given name. ok is false if there is none, or if it is not a valid operand.
func findField(attributes, name string, m module.Meter) (field operand, ok bool) {
	r := reader{attributes, m}
	for more := r.punctuation("{"); more; more = r.punctuation(",") {
		if r.peek(0) != '"' {
			break
		}
		key, ok := r.quoted()
		ok = ok && r.punctuation(":")
		if ok && key == name {
			return r.field()
		}
		ok = ok && r.skipValue()
		if !ok {
			break
		}
	}
	return operand{}, false
}

// punctuation consumes mark and the space around it, and reports whether it was there.
func (r *reader) punctuation(mark string) bool {
	r.skipSpace()
	found := r.take(mark)
	r.skipSpace()
	return found
}

// field reads the value of a field. An array is checked, but kept as text, so that a long array needs no memory.
func (r *reader) field() (o operand, ok bool) {
	if r.peek(0) != '[' {
		return r.scalar()
	}
	start := r.rest
	ok = r.array(func(operand) {})
	return operand{kind: arrayKind, text: start[:len(start)-len(r.rest)]}, ok
}

// array reads an array, calls visit for each item, and reports whether the array is valid. It does not look into nested arrays.
func (r *reader) array(visit func(item operand)) bool {
	r.punctuation("[")
	for more := r.peek(0) != ']'; more; more = r.punctuation(",") {
		item := operand{kind: listKind}
		var ok bool
		if r.peek(0) == '[' {
			ok = r.skipValue()
		} else {
			item, ok = r.scalar()
		}
		if !ok {
			return false
		}
		visit(item)
	}
	return r.take("]")
}

// scalar reads a string, a number, true, false or null.
func (r *reader) scalar() (o operand, ok bool) {
	if r.peek(0) == '"' {
		text, ok := r.quoted()
		return operand{kind: textKind, text: unescape(text)}, ok
	}
	word := r.takeWhile(isInWord)
	switch word {
	case "true", "false":
		return boolean(word == "true"), true
	case "null":
		return operand{kind: nullKind}, true
	}
	if strings.Trim(word, "0123456789+-.eE") != "" {
		return operand{}, false
	}
	return r.parseNumber(word)
}

func isInWord(c byte) bool { return isName(c) || c == '+' || c == '.' }

// skipValue skips any value, and reports whether its end was found.
func (r *reader) skipValue() bool {
	if first := r.peek(0); first != '"' && first != '[' && first != '{' {
		return r.takeWhile(isInWord) != ""
	}
	for depth := 0; r.rest != ""; {
		switch r.rest[0] {
		case '"':
			r.quoted()
		case '[', '{':
			depth++
			r.next(1)
		case ']', '}':
			depth--
			r.next(1)
		default:
			r.next(1)
		}
		if depth == 0 {
			return true
		}
	}
	return false
}

// unescape decodes the escapes in the text of a JSON string. An unknown escape stands for the byte after the backslash.
func unescape(text string) string {
	const letters, controls = "bfnrt", "\b\f\n\r\t"
	if !strings.Contains(text, `\`) {
		return text
	}
	decoded := make([]byte, 0, len(text))
	for r := (reader{rest: text}); r.rest != ""; {
		if c, ok := r.codePoint(); ok {
			decoded = utf8.AppendRune(decoded, c)
			continue
		}
		escaped := r.take(`\`)
		c := r.next(1)[0] // quoted has made sure that a byte follows each backslash
		if i := strings.IndexByte(letters, c); escaped && i >= 0 {
			c = controls[i]
		}
		decoded = append(decoded, c)
	}
	return string(decoded)
}

// codePoint reads an escape such as \u00e9, or two that form a surrogate pair.
func (r *reader) codePoint() (c rune, ok bool) {
	c, ok = r.codeUnit()
	if ok && utf16.IsSurrogate(c) {
		low, _ := r.codeUnit()
		c = utf16.DecodeRune(c, low)
	}
	return c, ok
}

func (r *reader) codeUnit() (c rune, ok bool) {
	const size = len(`\u0000`)
	if len(r.rest) < size || !strings.HasPrefix(r.rest, `\u`) {
		return 0, false
	}
	n, err := strconv.ParseUint(r.rest[2:size], 16, 16)
	if err != nil {
		return 0, false
	}
	r.next(size)
	return rune(n), true
}
