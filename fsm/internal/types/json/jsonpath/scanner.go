package jsonpath

import (
	"bytes"
	"math"
	"strings"
	"unicode/utf8"

	"github.com/redraftdb/redraft/fsm/internal/types/json/document"
)

// A scanner reads the tokens of a path. Its methods skip the spaces before a token. If the token is not there, they consume only those
// spaces.
type scanner struct {
	text []byte
	at   int
}

// peek returns the next byte, or 0 at the end of the text.
func (s *scanner) peek() byte {
	if s.at < len(s.text) {
		return s.text[s.at]
	}
	return 0
}

func (s *scanner) skipSpace() {
	for s.peek() == ' ' {
		s.at++
	}
}

func (s *scanner) accept(token string) bool {
	s.skipSpace()
	if s.peek() != token[0] || (len(token) > 1 && !bytes.HasPrefix(s.text[s.at:], []byte(token))) {
		return false
	}
	s.at += len(token)
	return true
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

func isNameByte(c byte) bool {
	letter := ('a' <= c && c <= 'z') || ('A' <= c && c <= 'Z')
	return letter || isDigit(c) || strings.IndexByte("_-:$#%+/^`~", c) >= 0
}

// name reads a name without quotes, or returns nil.
func (s *scanner) name() []byte {
	s.skipSpace()
	from := s.at
	for isNameByte(s.peek()) {
		s.at++
	}
	if s.at == from {
		return nil
	}
	return s.text[from:s.at]
}

// quoted reads a string in single or double quotes, or returns nil. Only the enclosing quote and the backslash can be escaped.
func (s *scanner) quoted() []byte {
	s.skipSpace()
	quote := s.peek()
	if quote != '"' && quote != '\'' {
		return nil
	}
	var unescaped []byte // the decoded string up to text[from]; nil until an escape is seen
	for from, i := s.at+1, s.at+1; i < len(s.text); i++ {
		switch s.text[i] {
		case quote:
			s.at = i + 1
			if unescaped == nil {
				return s.text[from:i]
			}
			return append(unescaped, s.text[from:i]...)
		case '\\':
			unescaped = append(unescaped, s.text[from:i]...)
			i++
			if i == len(s.text) || (s.text[i] != quote && s.text[i] != '\\') {
				return nil
			}
			from = i
		}
	}
	return nil
}

// integer reads an integer without leading zeros. It caps the magnitude at math.MaxInt32, which is beyond the end of any array.
func (s *scanner) integer() (_ int, ok bool) {
	s.skipSpace()
	from := s.at
	sign := 1
	n := int64(0)
	if s.accept("-") {
		sign = -1
	}
	if !isDigit(s.peek()) {
		s.at = from
		return 0, false
	}
	for more := true; more; more = n > 0 && isDigit(s.peek()) {
		n = min(10*n+int64(s.peek()-'0'), math.MaxInt32)
		s.at++
	}
	return sign * int(n), true
}

// number reads an integer and an optional fraction, and returns their text, or nil if there is no number.
func (s *scanner) number() []byte {
	s.skipSpace()
	from := s.at
	if _, ok := s.integer(); !ok {
		return nil
	}
	if s.peek() == '.' {
		for s.at++; isDigit(s.peek()); {
			s.at++
		}
	}
	return s.text[from:s.at]
}

// step reads a string or an integer.
func (s *scanner) step() (step document.Step, ok bool) {
	step.Name = s.quoted()
	if step.Name != nil {
		return step, utf8.Valid(step.Name)
	}
	step.Index, ok = s.integer()
	return step, ok
}

// simpleStep reads .name, ["name"] or [index]. No space may precede the dot or the opening bracket.
func (s *scanner) simpleStep() (step document.Step, ok bool) {
	first := s.peek()
	s.at++
	if first == '.' {
		step.Name = s.name()
		return step, step.Name != nil
	}
	step, ok = s.step()
	return step, first == '[' && ok && s.accept("]")
}
