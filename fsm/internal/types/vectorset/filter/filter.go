// Package filter implements the expressions of VSIM's option FILTER, such as `.year >= 1980 and "drama" in .genres`.
//
// An expression is evaluated against the attributes of an element, which should be a JSON object. A selector such as .year stands for a
// top-level field. If any selected field is missing, is an object or is malformed, the element does not match, whatever the rest of the
// expression says. Nothing else fails at run time: an operator converts its operands to the type that it needs.
//
// Compile splits the text into tokens (lexer.go), and arranges them in postfix order (parser.go). Matches runs that program on a stack.
// It reads only as much of the attributes as it needs (attributes.go).
package filter

import (
	"math"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/elementary"
	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// The work of evaluation.
const (
	workStep     = 2  // units for an instruction, or for an item of a list
	workPower    = 50 // units
	bytesPerUnit = 8  // of text that is parsed or searched
)

// A Filter is a compiled expression. It must not be used concurrently.
type Filter struct {
	program []token
	stack   []operand
	meter   module.Meter
}

// Matches reports whether the expression is true for the given attributes. An element without attributes never matches.
func (f *Filter) Matches(attributes string) bool {
	if attributes == "" {
		return false
	}
	f.meter.Spend(workStep * int64(len(f.program)))
	f.stack = f.stack[:0]
	for i := range f.program {
		t := &f.program[i]
		top := len(f.stack) - 1
		switch t.op {
		case literal:
			f.stack = append(f.stack, t.operand)
		case selector:
			f.spendText(attributes)
			field, ok := findField(attributes, t.text, f.meter)
			if !ok {
				return false
			}
			f.stack = append(f.stack, field)
		case not:
			f.stack[top] = boolean(!f.stack[top].truth())
		default:
			f.stack[top-1] = f.apply(t.op, f.stack[top-1], f.stack[top])
			f.stack = f.stack[:top]
		}
	}
	return f.stack[0].truth()
}

func (f *Filter) spendText(s string) { f.meter.Spend(int64(len(s) / bytesPerUnit)) }

// apply returns the result of a binary operator.
func (f *Filter) apply(op operator, a, b operand) operand {
	switch op {
	case and:
		return boolean(a.truth() && b.truth())
	case or:
		return boolean(a.truth() || b.truth())
	case equal:
		return boolean(f.equal(a, b))
	case notEqual:
		return boolean(!f.equal(a, b))
	case in:
		return boolean(f.contains(b, a))
	}
	x, y := f.number(a), f.number(b)
	switch op {
	case less:
		return boolean(x < y)
	case lessOrEqual:
		return boolean(x <= y)
	case greater:
		return boolean(x > y)
	case greaterOrEqual:
		return boolean(x >= y)
	}
	return operand{number: f.calculate(op, x, y)}
}

func (f *Filter) calculate(op operator, x, y float64) float64 {
	switch op {
	case plus:
		return x + y
	case minus:
		return x - y
	case times:
		return float64(x * y)
	case divide:
		return x / y
	case modulo:
		_, high := math.Frexp(x)
		_, low := math.Frexp(y)
		f.meter.Spend(int64(max(0, high-low))) // math.Mod takes a step for each bit of the quotient
		return math.Mod(x, y)
	}
	f.meter.Spend(workPower)
	return elementary.Pow(x, y)
}

// equal compares two strings as text, and everything else as numbers, except that null equals only null.
func (f *Filter) equal(a, b operand) bool {
	switch {
	case a.kind == textKind && b.kind == textKind:
		f.spendText(b.text)
		return a.text == b.text
	case a.kind == nullKind || b.kind == nullKind:
		return a.kind == b.kind
	}
	return f.number(a) == f.number(b)
}

// contains reports whether part is an item of a list, or a substring of a string.
func (f *Filter) contains(whole, part operand) (found bool) {
	matches := func(item operand) bool {
		f.meter.Spend(workStep)
		return f.equal(part, item)
	}
	switch whole.kind {
	case listKind:
		return slices.ContainsFunc(whole.items, matches)
	case arrayKind:
		f.spendText(whole.text)
		r := reader{whole.text, f.meter}
		r.array(func(item operand) { found = found || matches(item) })
		return found
	case textKind:
		f.spendText(whole.text)
		return part.kind == textKind && strings.Contains(whole.text, part.text)
	}
	return false
}

// number converts an operand to a number. The result is 0 unless the operand is a number, or a string that spells a number.
func (f *Filter) number(o operand) float64 {
	if o.kind != textKind || len(o.text) > maxDigits {
		return o.number
	}
	f.meter.Spend(workOfNumber(o.text))
	if x, ok := number.ParseFloat([]byte(o.text)); ok {
		return x
	}
	return 0
}

// maxDigits is the maximum length of a number.
const maxDigits = 255

// A kind is the type of an operand.
type kind uint8

const (
	numberKind kind = iota // true and false are the numbers 1 and 0
	textKind
	nullKind
	listKind  // a list in the expression
	arrayKind // an array in the attributes
)

// An operand is a value in an expression.
type operand struct {
	kind   kind
	number float64
	text   string    // a string, or the JSON text of an array
	items  []operand // of a list
}

func boolean(b bool) operand {
	if b {
		return operand{number: 1}
	}
	return operand{}
}

// truth reports whether the operand is anything but 0, null or the empty string.
func (o operand) truth() bool {
	switch o.kind {
	case numberKind:
		return o.number != 0
	case textKind:
		return o.text != ""
	}
	return o.kind != nullKind
}
