package jsonpath

import (
	"fmt"
	"math"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/types/json/document"
)

// maxNesting limits how deeply filters and parentheses may be nested.
const maxNesting = 128

// A parser has a method for each rule of the grammar. After the first error it jumps to the end of the text, which makes all active methods
// return without checking for errors.
type parser struct {
	scanner
	meter   module.Meter
	nesting int
	err     error
}

func (p *parser) fail(problem string) {
	if p.err == nil {
		p.err = document.Error(fmt.Sprintf(errAtPosition, p.at, problem))
	}
	p.at = len(p.text)
}

func (p *parser) expected(what string) { p.fail(errExpected + what) }

func (p *parser) require(token string) {
	if !p.accept(token) {
		p.expected("'" + token + "'")
	}
}

func (p *parser) segments() (all []segment) {
	if s := p.shorthand(); s != nil {
		all = append(all, segment{selector: s})
	}
	for {
		s := segment{recursive: p.accept("..")}
		dotted := s.recursive || p.accept(".")
		switch {
		case p.accept("["):
			s.selector = p.bracket()
			p.require("]")
		case !dotted:
			return all
		default:
			s.selector = p.shorthand()
			if s.selector == nil {
				p.expected(wantName)
			}
		}
		all = append(all, s)
	}
}

// shorthand reads a name or an asterisk, or returns nil.
func (p *parser) shorthand() selector {
	if name := p.name(); name != nil {
		return union{{Name: name}}
	}
	if p.accept("*") {
		return children{}
	}
	return nil
}

func (p *parser) bracket() selector {
	if p.accept("*") {
		return children{}
	}
	if p.accept("?") {
		return children{p.filter()}
	}
	step, ok := p.step()
	if step.Name == nil && p.accept(":") {
		return p.slice(step.Index)
	}
	steps := union{step}
	for ok && p.accept(",") {
		step, ok = p.step()
		sameKind := (step.Name == nil) == (steps[0].Name == nil)
		ok = ok && sameKind
		steps = append(steps, step)
	}
	if !ok {
		p.expected(wantBracket)
	}
	return steps
}

// slice reads what follows the first colon.
func (p *parser) slice(from int) selector {
	s := slice{from: from, to: math.MaxInt32, stride: 1}
	if to, ok := p.integer(); ok {
		s.to = to
	}
	if p.accept(":") {
		if stride, ok := p.integer(); ok {
			s.stride = stride
		}
	}
	if s.stride < 1 {
		p.expected(wantStride)
	}
	return s
}

func (p *parser) filter() (f filter) {
	p.nesting++
	if p.nesting > maxNesting {
		p.fail(errNesting)
	}
	for more := true; more; more = p.accept("||") {
		all := []condition{p.condition()}
		for p.accept("&&") {
			all = append(all, p.condition())
		}
		f = append(f, all)
	}
	p.nesting--
	return f
}

func (p *parser) condition() condition {
	if p.accept("(") {
		f := p.filter()
		p.require(")")
		return f
	}
	left := p.term()
	for _, op := range [...]operator{"==", "!=", "<=", ">=", "<", ">", "=~"} {
		if !p.accept(string(op)) {
			continue
		}
		c := &comparison{left: left, operator: op, right: p.term()}
		if op == "=~" && c.right.constant.Kind() == document.String {
			var unsupported string
			c.pattern, unsupported = compile(c.right.constant.Text(), p.meter)
			if unsupported != "" {
				p.fail(unsupported)
			}
		}
		return c
	}
	return left
}

func (p *parser) term() *term {
	switch {
	case p.accept("@"):
		return &term{origin: fromCurrent, segments: p.segments()}
	case p.accept("$"):
		return &term{origin: fromRoot, segments: p.segments()}
	case p.accept("true"):
		return &term{constant: document.NewBool(true)}
	case p.accept("false"):
		return &term{constant: document.NewBool(false)}
	case p.accept("null"):
		return &term{}
	}
	if text := p.quoted(); text != nil {
		return &term{constant: document.NewString(text)}
	}
	number, err := document.Parse(p.number(), p.meter)
	if err != nil {
		p.expected(wantTerm)
	}
	return &term{constant: number}
}
