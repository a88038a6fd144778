package filter

import (
	"fmt"

	"github.com/redraftdb/redraft/fsm/internal/module"
)

// The limits of an expression.
const (
	MaxBytes = 1 << 20
	MaxDepth = 256 // of nested parentheses and operators
)

// MemoryPerByte is about the most memory that Compile needs for each byte of an expression.
const MemoryPerByte = 128

// An Error says why an expression is invalid. Its text is meant for a client.
type Error string

func (e Error) Error() string { return string(e) }

func errSyntax(near string) error {
	const maxShown = 1024
	return Error("ERR syntax error in FILTER expression near: " + near[:min(len(near), maxShown)])
}

// ErrLimit begins the error for an expression that is too large. Redis does not have it.
const ErrLimit = "ERR FILTER expression exceeds the limit"

func errLimit(limit int, unit string) error {
	return Error(fmt.Sprintf("%s of %d %s", ErrLimit, limit, unit))
}

// Compile parses an expression. m counts the work of Compile, and of every call of Matches.
func Compile(expression string, m module.Meter) (*Filter, error) {
	if len(expression) > MaxBytes {
		return nil, errLimit(MaxBytes, "bytes")
	}
	m.Spend(workStep * int64(len(expression)))
	r := reader{expression, m}
	tokens, ok := r.tokens()
	if !ok && r.rest != "" {
		return nil, errSyntax(r.rest)
	}
	p := parser{tokens: tokens}
	ok = ok && p.expression(0, 0) && len(p.tokens) == 0
	switch {
	case p.tooDeep:
		return nil, errLimit(MaxDepth, "levels of nesting")
	case !ok:
		return nil, errSyntax(expression)
	}
	return &Filter{program: p.program, meter: m}, nil
}

// precedence returns how tightly a binary operator binds, or 0 for any other token.
func (op operator) precedence() int {
	switch op {
	case or:
		return 1
	case and:
		return 2
	case less, lessOrEqual, greater, greaterOrEqual, equal, notEqual, in:
		return 3
	case plus, minus:
		return 4
	case times, divide, modulo:
		return 5
	case power:
		return 6
	}
	return 0
}

// A parser moves tokens to the program, in postfix order. Its methods report whether the syntax is valid.
type parser struct {
	tokens  []token
	program []token
	tooDeep bool
}

// expression parses operands that are joined by operators with a precedence above floor.
func (p *parser) expression(floor, depth int) bool {
	ok := p.operand(depth)
	for ok && len(p.tokens) > 0 && p.tokens[0].op.precedence() > floor {
		t := p.next()
		rightFloor := t.op.precedence()
		if t.op == power { // it groups from the right
			rightFloor--
		}
		ok = p.expression(rightFloor, depth+1)
		p.program = append(p.program, t)
	}
	return ok
}

// operand parses a literal, a selector, a negated operand, or an expression in parentheses.
func (p *parser) operand(depth int) bool {
	p.tooDeep = depth > MaxDepth
	if p.tooDeep || len(p.tokens) == 0 {
		return false
	}
	t := p.next()
	switch t.op {
	case literal, selector:
		p.program = append(p.program, t)
		return true
	case not:
		ok := p.operand(depth + 1)
		p.program = append(p.program, t)
		return ok
	case open:
		ok := p.expression(0, depth+1)
		return ok && len(p.tokens) > 0 && p.next().op == closing
	}
	return false
}

func (p *parser) next() token {
	t := p.tokens[0]
	p.tokens = p.tokens[1:]
	return t
}
