package expr

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/module"
)

// Parse parses an expression. An error's text is the complete reply to the client.
func Parse(text string, m module.Meter) (*Expr, error) {
	m.Spend(int64(len(text) / bytesPerUnit))
	p := parser{text: text, meter: m, positions: map[string]int{}}
	p.advance()
	root := p.expression(bindsOr)
	if p.next.kind != tokenEnd {
		p.fail(errSyntax(p.next))
	}
	if p.err != nil {
		return nil, p.err
	}
	return &Expr{root, p.properties}, nil
}

// The precedences of the operators.
const (
	bindsOr = iota + 1
	bindsAnd
	bindsComparison // the operand of ! is a whole comparison
	bindsSum
	bindsProduct
	bindsPower
)

// precedence returns the precedence of a binary operator, and 0 for any other token.
func precedence(operator string) int {
	switch operator {
	case "||":
		return bindsOr
	case "&&":
		return bindsAnd
	case "==", "!=", "<", "<=", ">", ">=":
		return bindsComparison
	case "+", "-":
		return bindsSum
	case "*", "/", "%":
		return bindsProduct
	case "^":
		return bindsPower
	}
	return 0
}

// A parser works by precedence climbing. After the first error it jumps to the end of the text, so all its methods return soon.
type parser struct {
	text          string
	meter         module.Meter
	next          token
	tokens, depth int
	properties    []string
	positions     map[string]int // the index of each name in properties
	err           error
}

// fail records the first error. It returns nil, in place of the node that could not be parsed.
func (p *parser) fail(err error) node {
	if p.err == nil {
		p.err = err
	}
	p.next = token{offset: len(p.text)}
	return nil
}

// advance consumes the next token and returns it.
func (p *parser) advance() token {
	p.meter.Spend(workToken)
	t := p.next
	p.next = scan(p.text, t.offset+len(t.text))
	p.tokens++
	if p.tokens > maxTokens {
		p.fail(errTooComplex)
	}
	return t
}

func (p *parser) accept(text string) bool {
	if p.next.text != text {
		return false
	}
	p.advance()
	return true
}

func (p *parser) expect(text string) {
	if !p.accept(text) {
		p.fail(errSyntax(p.next))
	}
}

// expression parses operands that are joined by operators of at least the given precedence.
func (p *parser) expression(minPrecedence int) node {
	p.depth++
	if p.depth > maxDepth {
		return p.fail(errTooComplex)
	}
	left := p.operand()
	for binds := precedence(p.next.text); binds >= minPrecedence; binds = precedence(p.next.text) {
		operator := p.advance().text
		right := p.expression(min(binds+1, bindsPower)) // only ^ is right-associative
		switch binds {
		case bindsOr, bindsAnd:
			left = logical{left, right, binds == bindsOr}
		case bindsComparison:
			left = comparison{left, right, operator}
		default:
			left = arithmetic{left, right, operator[0]}
		}
	}
	p.depth--
	return left
}

func (p *parser) operand() node {
	t := p.advance()
	if (t.text == "-" || t.text == "+") && p.next.kind == tokenNumber {
		t.kind = tokenNumber
		t.text += p.advance().text
	}
	switch {
	case t.kind == tokenNumber:
		p.meter.Spend(String(t.text).WorkFloat())
		if f, ok := String(t.text).Float(); ok {
			return literal{Number(f)}
		}
	case t.kind == tokenString:
		return literal{String(unescape(t.text[1 : len(t.text)-1]))}
	case t.kind == tokenProperty:
		return p.property(unescape(t.text[1:]))
	case t.text == "NULL":
		return literal{Null()}
	case t.kind == tokenSymbol:
		return p.invocation(t.text)
	case t.text == "!":
		return not{p.expression(bindsComparison)}
	case t.text == "(":
		inner := p.expression(bindsOr)
		p.expect(")")
		return inner
	}
	return p.fail(errSyntax(t))
}

func (p *parser) property(name string) property {
	position, ok := p.positions[name]
	if !ok {
		position = len(p.properties)
		p.positions[name] = position
		p.properties = append(p.properties, name)
	}
	return property{name: name, position: position}
}

// invocation parses what follows the name of a function.
func (p *parser) invocation(name string) node {
	if !p.accept("(") {
		return p.fail(errSymbol(name))
	}
	f := findFunction(name)
	if f == nil {
		return p.fail(errFunction(name))
	}
	var args []node
	for more := p.next.text != ")"; more; more = p.accept(",") {
		args = append(args, p.expression(bindsOr))
	}
	p.expect(")")
	if len(args) < f.minArgs || len(args) > f.maxArgs {
		return p.fail(errArgumentCount(f, len(args)))
	}
	switch f.name {
	case "case":
		return choice{args[0], args[1], args[2]}
	case "exists":
		args[0] = optional(args[0])
	case "matched_terms":
		args = slices.Insert(args, 0, optional(p.property(MatchedTerms)))
	}
	return invocation{f, args}
}

// optional returns n. If n is a property, the result is marked so that a missing value is not an error.
func optional(n node) node {
	if p, ok := n.(property); ok {
		p.optional = true
		return p
	}
	return n
}
