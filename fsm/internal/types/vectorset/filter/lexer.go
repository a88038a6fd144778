package filter

import (
	"errors"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/module"
)

// An operator says what a token is.
type operator uint8

const (
	literal operator = iota
	selector
	open
	closing
	not
	power
	times
	divide
	modulo
	plus
	minus
	less
	lessOrEqual
	greater
	greaterOrEqual
	equal
	notEqual
	in
	and
	or
)

// A token is a part of an expression, and also an instruction of the compiled program.
type token struct {
	op      operator
	operand // the value of a literal; text is also the name of a selector's field
}

// spellings lists the operators. Each comes before those that are a prefix of it.
var spellings = []struct {
	text string
	op   operator
}{
	{"(", open}, {")", closing}, {"**", power}, {"*", times}, {"/", divide}, {"%", modulo}, {"+", plus}, {"-", minus},
	{"<=", lessOrEqual}, {"<", less}, {">=", greaterOrEqual}, {">", greater}, {"==", equal}, {"!=", notEqual}, {"in", in},
	{"!", not}, {"not", not}, {"and", and}, {"&&", and}, {"or", or}, {"||", or},
}

// A reader consumes text from the front. It reads both expressions and attributes (attributes.go).
type reader struct {
	rest  string
	meter module.Meter // counts the work of parsing numbers
}

// take consumes prefix, and reports whether it was there.
func (r *reader) take(prefix string) (found bool) {
	r.rest, found = strings.CutPrefix(r.rest, prefix)
	return found
}

// takeWhile consumes and returns the bytes that belong to a class.
func (r *reader) takeWhile(belongs func(byte) bool) string {
	n := 0
	for n < len(r.rest) && belongs(r.rest[n]) {
		n++
	}
	return r.next(n)
}

func (r *reader) next(n int) string {
	taken := r.rest[:n]
	r.rest = r.rest[n:]
	return taken
}

// peek returns the byte at position i of the remaining text, or 0.
func (r *reader) peek(i int) byte {
	if i >= len(r.rest) {
		return 0
	}
	return r.rest[i]
}

func (r *reader) skipSpace() { r.takeWhile(isSpace) }

func isSpace(c byte) bool { return c == ' ' || ('\t' <= c && c <= '\r') }
func isDigit(c byte) bool { return '0' <= c && c <= '9' }
func isName(c byte) bool {
	return isDigit(c) || ('a' <= c|0x20 && c|0x20 <= 'z') || c == '_' || c == '-'
}

// tokens reads a whole expression. If that fails, r.rest begins at the error.
func (r *reader) tokens() (tokens []token, ok bool) {
	afterOperand := false
	for r.skipSpace(); r.rest != ""; r.skipSpace() {
		t, ok := r.token(afterOperand)
		if !ok {
			return nil, false
		}
		tokens = append(tokens, t)
		afterOperand = t.op == literal || t.op == selector || t.op == closing
	}
	return tokens, true
}

// token reads one token. After an operand, a minus sign is an operator. Elsewhere it may begin a number.
func (r *reader) token(afterOperand bool) (t token, ok bool) {
	first := r.peek(0)
	negative := first == '-' && isDigit(r.peek(1)) && !afterOperand
	switch {
	case isDigit(first), negative, first == '"', first == '\'':
		t.operand, ok = r.constant()
		return t, ok
	case first == '[':
		t.operand, ok = r.list()
		return t, ok
	case first == '.' && isName(r.peek(1)):
		r.next(1)
		return token{selector, operand{text: r.takeWhile(isName)}}, true
	}
	if null := r.take("null"); null {
		return token{literal, operand{kind: nullKind}}, true
	}
	for _, s := range spellings {
		if found := r.take(s.text); found {
			return token{op: s.op}, true
		}
	}
	return token{}, false
}

// constant reads a number or a string. As in Redis, a backslash keeps a quote from ending the string, but remains part of it.
func (r *reader) constant() (o operand, ok bool) {
	first := r.peek(0)
	if first == '"' || first == '\'' {
		text, ok := r.quoted()
		return operand{kind: textKind, text: text}, ok
	}
	if first != '-' && !isDigit(first) {
		return operand{}, false
	}
	n := 1
	for ; ; n++ {
		c := r.peek(n)
		signsExponent := (c == '-' || c == '+') && r.peek(n-1)|0x20 == 'e'
		if !isDigit(c) && c != '.' && c|0x20 != 'e' && !signsExponent {
			return r.parseNumber(r.next(n))
		}
	}
}

// quoted reads the text between the next byte, which is a quote, and its counterpart.
func (r *reader) quoted() (text string, ok bool) {
	for i := 1; i < len(r.rest); i++ {
		switch r.rest[i] {
		case '\\':
			i++
		case r.rest[0]:
			return r.next(i + 1)[1:i], true
		}
	}
	r.rest = ""
	return "", false
}

// list reads numbers and strings in brackets.
func (r *reader) list() (o operand, ok bool) {
	o.kind = listKind
	r.next(1)
	for more := true; more; more = r.take(",") {
		r.skipSpace()
		if r.peek(0) == ']' {
			break
		}
		item, ok := r.constant()
		if !ok {
			return operand{}, false
		}
		o.items = append(o.items, item)
		r.skipSpace()
	}
	return o, r.take("]")
}

// parseNumber parses a decimal number. A number that is too large becomes infinite.
func (r *reader) parseNumber(text string) (o operand, ok bool) {
	if len(text) > maxDigits {
		return operand{}, false
	}
	r.meter.Spend(workOfNumber(text))
	x, err := strconv.ParseFloat(text, 64)
	return operand{number: x}, err == nil || errors.Is(err, strconv.ErrRange)
}

// workOfNumber returns the work of parsing a number. With many digits or an extreme exponent, strconv falls back to arithmetic on long
// decimals.
func workOfNumber(text string) int64 {
	const workUsual, longestUsual, workDigit, workExponent = 4, 24, 8, 3000
	work := int64(workUsual)
	if len(text) > longestUsual {
		work += workDigit * int64(len(text))
	}
	if e := strings.IndexAny(text, "eE"); e >= 0 && len(strings.TrimLeft(text[e+1:], "+-")) > 2 {
		work += workExponent
	}
	return work
}
