package usage

import (
	"fmt"
	"strings"
)

// node is a part of a usage line: a word, or a group in brackets.
type node struct {
	at    int      // offset in the line
	text  string   // the word; empty for a group
	label string   // the annotated name
	typ   Type     // the annotated type of a word
	open  byte     // '[' or '<' for a group, 0 for a word, '*' for a sequence of nodes that is repeated as a whole
	alts  [][]node // the alternatives of a group; there is at least one, and none is empty

	// written is the node as it appears in the line, with single spaces and without annotations. Folding does not change it.
	written string

	repeat   bool // the group ends with "..."
	multiple bool // the node may be repeated: it was followed by a group that ends with "..."
}

// maxDepth is the maximum nesting of groups. Redis' own lines need six.
const maxDepth = 16

// usageError is an error in a usage line with its position.
type usageError struct {
	at   int // offset in the line
	what string
}

func (e *usageError) Error() string { return fmt.Sprintf("usage, column %d: %s", e.at+1, e.what) }

// scanner reads a usage line into nodes.
type scanner struct {
	line string
	at   int
}

func (s *scanner) fail(what string) error { return &usageError{s.at, what} }

// sequence reads alternatives up to a closing bracket, or to the end of the line if closing is 0. repeat reports
// whether there was a "..." before the bracket.
func (s *scanner) sequence(closing byte, depth int) (alts [][]node, repeat bool, err error) {
	if depth > maxDepth {
		return nil, false, s.fail("groups are nested too deeply")
	}
	var row []node
	for {
		for s.at < len(s.line) && s.line[s.at] == ' ' {
			s.at++
		}
		if s.at == len(s.line) {
			if closing != 0 {
				return nil, false, s.fail("a group is not closed")
			}
			return append(alts, row), false, nil
		}
		c := s.line[s.at]
		switch {
		case repeat && c != closing:
			return nil, false, s.fail("... does not end its group")
		case c < ' ' || c > '~':
			return nil, false, s.fail("a usage line is plain ASCII")
		}
		switch c {
		case closing, '|':
			if c == '|' && closing == 0 {
				return nil, false, s.fail("alternatives need < > or [ ] around them")
			}
			if len(row) == 0 {
				return nil, false, s.fail("something is missing here")
			}
			s.at++
			alts = append(alts, row)
			row = nil
			if c == closing {
				return alts, repeat, nil
			}
		case ']', '>':
			return nil, false, s.fail("there is no matching opening bracket")
		default:
			n, err := s.node(depth)
			if err != nil {
				return nil, false, err
			}
			if n.text == "..." {
				if closing != ']' {
					return nil, false, s.fail("... belongs at the end of [ ]")
				}
				repeat = true
				continue
			}
			row = append(row, n)
		}
	}
}

// node reads a word or a group with the label before it.
func (s *scanner) node(depth int) (node, error) {
	n := node{at: s.at}
	if w := s.word(); w != "" {
		n.text = w
		name, rest, labelled := strings.Cut(w, "=")
		if !labelled || name == "" {
			return n.finish(), nil
		}
		n.label = name
		n.text = rest
		if IsToken(name) || (rest != "=" && strings.Contains(rest, "=")) {
			return n, s.fail("a name must be one lower-case word")
		}
		if rest != "" {
			return n.finish(), nil
		}
		if s.at == len(s.line) || (s.line[s.at] != '[' && s.line[s.at] != '<') {
			return n, s.fail("there is nothing after a name")
		}
	}
	n.open = s.line[s.at]
	closing := byte(']')
	if n.open == '<' {
		closing = '>'
	}
	s.at++
	var err error
	n.alts, n.repeat, err = s.sequence(closing, depth+1)
	n.written = string(n.open) + writtenAll(n.alts)
	if n.repeat {
		n.written += " ..."
	}
	n.written += string(closing)
	return n, err
}

// word reads up to the next space or bracket.
func (s *scanner) word() string {
	start := s.at
	for s.at < len(s.line) {
		if c := s.line[s.at]; c <= ' ' || c > '~' || strings.IndexByte("[]<>|", c) >= 0 {
			break
		}
		s.at++
	}
	return s.line[start:s.at]
}

// finish separates the type from a word such as "start:integer". Other colons belong to the word, as in "ip:port".
func (n node) finish() node {
	if i := strings.LastIndexByte(n.text, ':'); i > 0 {
		t := Type(n.text[i+1:])
		switch t {
		case String, Integer, Double, Key, Pattern, UnixTime:
			n.text = n.text[:i]
			n.typ = t
		}
	}
	n.written = n.text
	return n
}

// isToken reports whether the node is a token.
func (n node) isToken() bool { return n.open == 0 && IsToken(n.text) }

// IsToken reports whether a word of a usage line is a token, because it has no lower-case letter.
func IsToken(word string) bool {
	for _, c := range []byte(word) {
		if 'a' <= c && c <= 'z' {
			return false
		}
	}
	return true
}

// written returns a row (a sequence of nodes) as a usage line without annotations.
func written(row []node) string {
	words := make([]string, len(row))
	for i, n := range row {
		words[i] = n.written
	}
	return strings.Join(words, " ")
}

// writtenAll returns alternatives as a usage line without annotations.
func writtenAll(alts [][]node) string {
	rows := make([]string, len(alts))
	for i, row := range alts {
		rows[i] = written(row)
	}
	return strings.Join(rows, " | ")
}
