// Package jsonpath selects values in a document, using the path syntax of Redis 8.6.
//
// A JSONPath is "$", or begins with "$." or "$[". Any other path is a legacy path, which is read as if it were prefixed with "$.", or with
// "$" if it begins with a dot. Both forms select the same values, but commands reply differently to them. Spaces may appear between any two
// tokens.
//
//	path       = "$" segments
//	segments   = [ name | "*" ] { "." ( name | "*" ) | ".." ( name | "*" | bracket ) | [ "." ] bracket }
//	bracket    = "[" ( "*" | string { "," string } | integer { "," integer } | slice | "?" filter ) "]"
//	slice      = [ integer ] ":" [ integer ] [ ":" [ positive ] ]
//	filter     = all { "||" all }
//	all        = condition { "&&" condition }
//	condition  = "(" filter ")" | term [ ( "==" | "!=" | "<" | "<=" | ">" | ">=" | "=~" ) term ]
//	term       = ( "@" | "$" ) segments | number | string | "true" | "false" | "null"
//
// Parse compiles any path. Most paths only name members and elements; Simple reads those without allocating.
package jsonpath

import (
	"bytes"
	"unicode/utf8"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/types/json/document"
)

// The costs of operations, in the units of work that package call defines.
const (
	workByte  = 8 // compiling a byte of a path
	workVisit = 3 // passing a value to the next segment, or to a condition
	workMemo  = 2 // finding the memo of a condition
)

// A Path is a compiled path. It is immutable, so goroutines may share it.
type Path struct {
	segments  []segment
	shortcuts bool
}

// A segment selects children of the values that the segments before it have selected.
type segment struct {
	selector  selector
	recursive bool // the segment begins with "..", so it also applies to all descendants of those values
}

// IsLegacy reports whether a path is a legacy path.
func IsLegacy(text []byte) bool {
	if len(text) == 0 || text[0] != '$' {
		return true
	}
	return len(text) > 1 && text[1] != '.' && text[1] != '['
}

// IsRoot reports whether a path is "$" or ".".
func IsRoot(text []byte) bool { return string(text) == "$" || string(text) == "." }

// HasFilter reports whether a path has a filter, without compiling it. For an invalid path the result is meaningless.
func HasFilter(text []byte) bool {
	var quote byte // the quote character that opened the current string; 0 outside a string
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case quote == 0 && c == '?':
			return true
		case quote == 0 && (c == '"' || c == '\''):
			quote = c
		case c == quote:
			quote = 0
		case c == '\\':
			i++
		}
	}
	return false
}

// Parse compiles a path. It does not keep text. An error's text is the reply to the client.
func Parse(text []byte, m module.Meter) (*Path, error) {
	m.Spend(workByte * int64(len(text)))
	if !utf8.Valid(text) {
		return nil, document.ErrNotUTF8
	}
	var prefix string
	switch {
	case IsRoot(text):
		return &Path{}, nil
	case bytes.HasPrefix(text, []byte(".")):
		prefix = "$"
	case IsLegacy(text):
		prefix = "$."
	}
	p := parser{text: append([]byte(prefix), text...), at: 1, meter: m}
	path := &Path{segments: p.segments()}
	p.skipSpace()
	if p.at < len(p.text) {
		p.expected(wantSegment)
	}
	if p.err != nil {
		return nil, p.err
	}
	return path, nil
}

// Simple appends the steps of a path such as $.a["b"][0] to dst. The names in the steps point into text. If ok is false,
// the path needs Parse, or has more steps than dst has room for.
func Simple(dst document.Location, text []byte) (_ document.Location, ok bool) {
	const maxLen = 256 // short enough that the work need not be counted
	s := scanner{text: text}
	switch {
	case len(text) == 0 || len(text) > maxLen:
		return nil, false
	case !IsLegacy(text) || IsRoot(text):
		s.at++
	case isNameByte(text[0]):
		dst = append(dst, document.Step{Name: s.name()})
	}
	for s.at < len(text) {
		step, ok := s.simpleStep()
		if !ok || len(dst) == cap(dst) {
			return nil, false
		}
		dst = append(dst, step)
	}
	return dst, true
}

// Location returns the location that the path names, if each of its segments names one member or element.
func (p *Path) Location() (at document.Location, ok bool) {
	for _, s := range p.segments {
		steps, _ := s.selector.(union)
		if s.recursive || len(steps) != 1 {
			return nil, false
		}
		at = append(at, steps[0])
	}
	return at, true
}

// WithShortcuts returns a path that selects the same values, but whose filters do not evaluate a term again and again. It counts different
// work, so a command may use it only if call.Context.MayTakeShortcuts allows that.
func (p *Path) WithShortcuts() *Path { return &Path{segments: p.segments, shortcuts: true} }

// Select calls visit for each value that the path selects. A value may be selected several times.
func (p *Path) Select(root document.Node, m module.Meter, visit func(document.Node)) {
	p.Locate(root, m, func(_ document.Location, n document.Node) bool {
		visit(n)
		return true
	})
}

// Locate is like Select, but also passes the location of each value, and stops when visit returns false. A location has no negative
// index. It is valid only until visit returns.
//
// If a filter takes a regular expression from the document that is not supported, the expression matches nothing, and Locate returns the
// reason. Otherwise it returns an empty string.
func (p *Path) Locate(root document.Node, m module.Meter, visit func(document.Location, document.Node) bool) (unsupported string) {
	w := walker{root: root, meter: m, visit: visit, shortcuts: p.shortcuts, room: maxKept}
	w.walk(root, p.segments)
	return w.unsupported
}
