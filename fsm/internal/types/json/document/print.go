package document

import (
	"bytes"
	"math"
	"strconv"
	"strings"
)

// AppendJSON appends the text of the value, without white space.
func (n Node) AppendJSON(dst []byte) []byte {
	switch n.tag() {
	case tagNull:
		return append(dst, "null"...)
	case tagFalse, tagTrue:
		return strconv.AppendBool(dst, n.Bool())
	case tagFloat, tagUnsigned:
		return append(dst, n.packed[1:]...)
	case tagString:
		return append(append(dst, n.packed...), '"')
	case tagEscaped:
		return appendQuoted(dst, n.Text())
	case tagArray, tagObject:
		return n.appendContainer(dst)
	}
	return append(dst, n.packed...)
}

func (n Node) appendContainer(dst []byte) []byte {
	dst = append(dst, n.tag())
	for e := range n.ordered {
		if e.name.packed != nil {
			dst = append(e.name.AppendJSON(dst), ':')
		}
		dst = append(e.value.AppendJSON(dst), ',')
	}
	return append(bytes.TrimSuffix(dst, []byte(",")), closing(n.tag()))
}

// textLen returns how many bytes AppendJSON appends.
func (n Node) textLen() int {
	switch n.tag() {
	case tagNull, tagTrue:
		return len("null")
	case tagFalse:
		return len("false")
	case tagFloat, tagUnsigned:
		return len(n.packed) - 1
	case tagString:
		return len(n.packed) + 1
	case tagEscaped:
		return quotedLen(n.Text())
	case tagArray, tagObject:
		return n.containerLen()
	}
	return len(n.packed)
}

func (n Node) containerLen() int {
	length := len("[")
	for e := range n.stored {
		if e.name.packed != nil {
			length += e.name.textLen() + len(":")
		}
		length += e.value.textLen() + len(",") // or the closing bracket
	}
	return max(length, len("[]"))
}

// escapedBytes lists the bytes that have a short escape. escapeLetters lists, in the same order, the character after the backslash.
const (
	escapedBytes  = "\"\\/\b\f\n\r\t"
	escapeLetters = `"\/bfnrt`
)

func needsEscape(c byte) bool { return c < ' ' || c == '"' || c == '\\' }

// plainPrefix returns the number of bytes before the first one that needs an escape.
func plainPrefix(s []byte) int {
	for i, c := range s {
		if needsEscape(c) {
			return i
		}
	}
	return len(s)
}

func appendQuoted(dst, s []byte) []byte {
	const hex = "0123456789abcdef"
	dst = append(dst, '"')
	for n := plainPrefix(s); n < len(s); n = plainPrefix(s) {
		dst = append(dst, s[:n]...)
		if i := strings.IndexByte(escapedBytes, s[n]); i >= 0 {
			dst = append(dst, '\\', escapeLetters[i])
		} else {
			dst = append(dst, '\\', 'u', '0', '0', hex[s[n]>>4], hex[s[n]&15])
		}
		s = s[n+1:]
	}
	return append(append(dst, s...), '"')
}

// quotedLen returns how many bytes appendQuoted appends.
func quotedLen(s []byte) int {
	length := len(`""`)
	for _, c := range s {
		switch {
		case !needsEscape(c):
			length++
		case strings.IndexByte(escapedBytes, c) >= 0:
			length += len(`\n`)
		default:
			length += len(`\u0000`)
		}
	}
	return length
}

// appendFloat appends the shortest digits that parse back to f, as Redis does: 3.0, 0.00001, 1e-6, 1.5e16. The result never looks like an
// integer.
func appendFloat(dst []byte, f float64) []byte {
	if abs := math.Abs(f); abs == 0 || (1e-5 <= abs && abs < 1e16) {
		dst = strconv.AppendFloat(dst, f, 'f', -1, 64)
		if f == math.Trunc(f) {
			dst = append(dst, ".0"...)
		}
		return dst
	}
	dst = strconv.AppendFloat(dst, f, 'e', -1, 64)
	// Remove the plus sign and leading zeros from the exponent.
	at := bytes.LastIndexByte(dst, 'e') + 1
	if dst[at] == '-' {
		at++
	}
	return append(dst[:at], bytes.TrimLeft(dst[at:], "+0")...)
}

// A Style defines the white space in JSON text. The zero Style adds no white space.
type Style struct {
	Indent  []byte // written once per level, before a child and before a closing bracket
	Newline []byte // before the indentation
	Space   []byte // after a colon
}

// A Printer appends JSON values to Text, and counts the work. To print an array or object that does not exist as a Node, call Open, then
// Next before each child, and finally Close.
type Printer struct {
	Text  []byte
	Style Style
	Meter Meter
	Limit int // length beyond which printing stops; see Overflowed
	Keep  int // approximate length beyond which text is measured but not stored, which is charged the same work; 0 for no limit

	omitted int // bytes that were only measured
	level   int
	empty   bool // the innermost open array or object has no children yet
}

// Len returns the length of the text, including what was only measured.
func (p *Printer) Len() int { return len(p.Text) + p.omitted }

// Measuring reports whether the text has exceeded Keep. If so, Text is incomplete.
func (p *Printer) Measuring() bool { return p.omitted > 0 }

// Overflowed reports whether the text is longer than Limit. If so, the text is incomplete.
func (p *Printer) Overflowed() bool { return p.Len() > p.Limit }

// keeps reports whether the next size bytes should be stored in Text, rather than only measured. size may be an estimate.
func (p *Printer) keeps(size int) bool {
	return p.Keep == 0 || (!p.Measuring() && len(p.Text)+size <= p.Keep)
}

func (p *Printer) write(text ...byte) {
	if p.keeps(len(text)) {
		p.Text = append(p.Text, text...)
	} else {
		p.omitted += len(text)
	}
}

// Value appends a value.
func (p *Printer) Value(n Node) {
	switch {
	case p.Overflowed():
	case !n.IsContainer() || len(p.Style.Indent)+len(p.Style.Newline)+len(p.Style.Space) == 0:
		p.Meter.Spend(n.Work())
		if p.keeps(n.Size()) {
			p.Text = n.AppendJSON(p.Text)
		} else {
			p.omitted += n.textLen()
		}
	default:
		p.Meter.Spend(workValue * int64(n.Len()))
		p.Open(n.tag())
		for e := range n.ordered {
			p.Next(e.name.Text())
			p.Value(e.value)
		}
		p.Close(closing(n.tag()))
	}
}

// Open begins an array or an object with its bracket.
func (p *Printer) Open(bracket byte) {
	p.write(bracket)
	p.empty = true
	p.level++
}

// Next begins a member, or an element if name is nil.
func (p *Printer) Next(name []byte) {
	if !p.empty {
		p.write(',')
	}
	p.empty = false
	p.newLine()
	if name != nil {
		p.Meter.Spend(int64(len(name) / writtenPerUnit))
		if p.keeps(len(name)) {
			p.Text = appendQuoted(p.Text, name)
		} else {
			p.omitted += quotedLen(name)
		}
		p.write(':')
		p.space(p.Style.Space, 1)
	}
}

// Close ends an array or an object with its bracket.
func (p *Printer) Close(bracket byte) {
	p.level--
	if !p.empty {
		p.newLine()
	}
	p.write(bracket)
	p.empty = false
}

func (p *Printer) newLine() {
	p.space(p.Style.Newline, 1)
	p.space(p.Style.Indent, p.level)
}

func (p *Printer) space(s []byte, times int) {
	for ; len(s) > 0 && times > 0 && !p.Overflowed(); times-- {
		p.Meter.Spend(1 + int64(len(s)/writtenPerUnit))
		p.write(s...)
	}
}
