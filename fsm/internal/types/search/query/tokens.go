package query

import (
	"math"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/types/search/expr"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
)

// workToken is the work of parsing a token, and of making its nodes.
const workToken = 20

// tokens reads the tokens of a query and their values. It keeps the first error, and stays at the end of the input after that.
type tokens struct {
	lexer
	token, following token  // the next two tokens
	lastText         string // text of the latest token that had any, for error messages
	lastOffset       int    // offset of the latest token
	count, bytes     int    // counted against MaxTokens and MaxBytes
	basic            bool   // see Options.Basic
	params           map[string][]byte
	meter            module.Meter
	err              error
}

func newTokens(input []byte, t text.Tokenizer, o Options, m module.Meter) tokens {
	s := tokens{dialect1: o.Dialect < 2, tokenizer: t, basic: o.Basic, params: o.Params, meter: m}
	if s.countBytes(len(input)) {
		s.input = string(input)
	}
	s.token = s.next()
	s.following = s.next()
	return s
}

func (s *tokens) fail(err error) {
	if s.err == nil {
		s.err = err
		s.token = token{}
		s.following = token{}
		s.offset = len(s.input)
	}
}

func (s *tokens) failAt(t token, err schema.Error) {
	if t.text == "" {
		t.text = s.lastText
	}
	s.fail(errAt.With(err, t.offset, t.text))
}

// advance returns the next token, and moves on.
func (s *tokens) advance() token {
	t := s.token
	if t.text != "" {
		s.lastText = t.text
	}
	s.lastOffset = t.offset
	s.token = s.following
	s.following = s.next()
	s.countToken()
	return t
}

func (s *tokens) countToken() {
	s.meter.Spend(workToken)
	s.count++
	if s.count > MaxTokens {
		s.fail(errLimit.With(MaxTokens, "words and operators"))
	}
}

// countBytes counts n more bytes against MaxBytes, and reports whether the query is still within that limit.
func (s *tokens) countBytes(n int) bool {
	s.bytes += n
	if s.bytes > MaxBytes {
		s.fail(errLimit.With(MaxBytes, "bytes"))
		return false
	}
	s.meter.Spend(int64(n))
	return true
}

// accept skips the next token if it is of the given kind.
func (s *tokens) accept(k kind) bool {
	if s.token.kind != k {
		return false
	}
	s.advance()
	return true
}

// require consumes and returns the next token. If ok is false, it first records a syntax error at that token.
func (s *tokens) require(ok bool) token {
	if !ok {
		s.failAt(s.token, errSyntax)
	}
	return s.advance()
}

func (s *tokens) expect(k kind) token { return s.require(s.token.kind == k && !s.token.isPattern()) }

// term reads a token that stands for one string, and returns the string.
func (s *tokens) term() string { return s.value(s.termToken()) }

func (s *tokens) termToken() token { return s.require(s.token.isTerm()) }

// value returns the text of a token without escapes, or the value of a parameter.
func (s *tokens) value(t token) string {
	if t.kind == parameter {
		return string(s.parameter(t))
	}
	return s.unescape(t.text)
}

// text is like value, but for a word or a tag. It also removes the escapes from the value of a parameter.
func (s *tokens) text(t token) string {
	if t.kind == parameter && !s.basic {
		return s.unescape(s.value(t))
	}
	return s.value(t)
}

func (s *tokens) parameter(t token) []byte {
	v, ok := s.params[t.text]
	if s.dialect1 {
		s.failAt(t, errSyntax)
	} else if !ok {
		s.fail(errNoParameter.With(t.text))
	}
	if !s.countBytes(len(v)) {
		return nil
	}
	return v
}

// pattern reads a token for which isPattern is true.
func (s *tokens) pattern() text.Pattern {
	t := s.advance()
	switch {
	case t.kind == wildcard && t.text[0] == '$':
		return text.Pattern{Form: text.Wildcard, Text: s.value(token{kind: parameter, text: t.text[1:]})}
	case t.kind == wildcard:
		return text.Pattern{Form: text.Wildcard, Text: t.text}
	}
	return text.Pattern{Form: affixForm(t.starBefore, t.starAfter), Text: s.text(t)}
}

// affixForm returns the form of a word that has a star on one side, or on both.
func affixForm(starBefore, starAfter bool) text.Form {
	switch {
	case starBefore && starAfter:
		return text.Infix
	case starBefore:
		return text.Suffix
	}
	return text.Prefix
}

// bound reads the lower or upper bound of a range. The "(" of an exclusive bound may also be part of a parameter's value.
func (s *tokens) bound() Bound {
	exclusive := s.accept('(')
	sign := 1.0
	for s.accept('-') {
		sign = -sign
	}
	t := s.require(s.token.isTerm() && s.token.kind != quoted)
	written := s.value(t)
	b, ok := s.parseBound(written)
	if !ok && t.kind == parameter {
		s.fail(errParameterNumber.With(written, t.text))
	} else if !ok {
		s.failAt(t, errSyntax)
	}
	return Bound{sign * b.Value, exclusive || b.Exclusive}
}

func (s *tokens) parseBound(written string) (b Bound, ok bool) {
	written, b.Exclusive = strings.CutPrefix(written, "(")
	b.Value, ok = s.parseNumber(written)
	return b, ok
}

// parseNumber parses a number, and counts the work of doing so. Some numbers take far more work than their length suggests.
func (s *tokens) parseNumber(written string) (float64, bool) {
	s.meter.Spend(expr.String(written).WorkFloat())
	return text.ParseNumber(written)
}

func (s *tokens) number() float64 {
	t := s.token
	b := s.bound()
	if b.Exclusive {
		s.failAt(t, errSyntax)
	}
	return b.Value
}

// size reads a non-negative integer. It caps the value at MaxInt32, which is more than any index holds.
func (s *tokens) size() int {
	t := s.token
	x := s.number()
	if x < 0 || x != math.Trunc(x) || math.IsInf(x, 0) {
		s.failAt(t, errSyntax)
	}
	return int(min(x, math.MaxInt32))
}
