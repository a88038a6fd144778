package suggestions

import (
	"bytes"
	"math"
	"strings"
	"unicode/utf8"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/value"
)

// The limits of a suggestion's text, as in Redis.
const (
	maxTextBytes      = 512
	maxTextCharacters = 255
)

// The estimates of memory, in bytes. A suggestion needs one or two nodes, and the edges that lead to them.
const (
	bytesPerDictionary = 128
	bytesPerSuggestion = 144
)

// A suggestion is an element of a dictionary.
type suggestion struct {
	text    string  // as parseText returns it
	score   float32 // never NaN
	payload []byte  // empty if there is none; never changed in place
}

func (s suggestion) bytes() int64 { return bytesPerSuggestion + int64(len(s.text)+len(s.payload)) }

// workToStore is the work of storing s, without that of finding its place.
func (s suggestion) workToStore() int64 { return call.WorkStore + 4*s.bytes()/call.BytesPerUnit }

// cleanText returns b as valid UTF-8. As in Redis, a zero byte ends the text.
func cleanText(b []byte) string {
	b, _, _ = bytes.Cut(b, []byte{0})
	return strings.ToValidUTF8(string(b), string(utf8.RuneError))
}

// parseText returns the text of a suggestion. It fails if the text is empty or too long.
func parseText(b []byte) (text string, ok bool) {
	if len(b) > maxTextBytes {
		return "", false
	}
	text = cleanText(b)
	return text, text != "" && len(text) <= maxTextBytes && utf8.RuneCountInString(text) <= maxTextCharacters
}

// toScore rounds x to a score. Go does not define that conversion for a number that is out of range.
func toScore(x float64) float32 {
	if math.Abs(x) > math.MaxFloat32 {
		x = math.Copysign(math.Inf(1), x)
	}
	return float32(x)
}

func isNaN(score float32) bool { return math.IsNaN(float64(score)) }

// A dictionary is the value of a key. It may be empty.
type dictionary struct {
	module.Heap
	root  *node // its label is empty, and it has no suggestion
	count int
	bytes int64 // of the suggestions
}

func newDictionary(m *value.Memory) *dictionary { return &dictionary{root: &node{born: m.Generation}} }

// Len returns the number of suggestions.
func (d *dictionary) Len() int { return d.count }

// Bytes implements value.Large.
func (d *dictionary) Bytes() int64 { return bytesPerDictionary + d.bytes }

// Fork implements value.Large.
func (d *dictionary) Fork(*value.Memory) value.Large { return new(*d) }

// CopyTo implements value.Large. The copy shares the labels and the payloads, which never change.
func (d *dictionary) CopyTo(dst *value.Memory, _ value.Cells) value.Large {
	return &dictionary{root: d.root.copyTo(dst), count: d.count, bytes: d.bytes}
}

// find returns the suggestion with the given text. It also returns the number of nodes and edges on the way to where the text belongs,
// which determines the work of finding or changing it.
func (d *dictionary) find(text string) (s suggestion, found bool, steps int64) {
	n := d.root
	for rest := text; rest != ""; {
		steps += call.WorkFind + int64(len(n.edges))
		i := n.edgeFor(rest)
		if i < 0 {
			return suggestion{}, false, steps
		}
		n = n.edges[i].to
		rest, found = strings.CutPrefix(rest, n.label)
		if !found {
			return suggestion{}, false, steps
		}
	}
	if !n.ends {
		return suggestion{}, false, steps
	}
	return suggestion{text, n.score, n.payload}, true, steps + int64(len(n.edges))
}

// put adds a suggestion, or replaces the one with the same text. It keeps the payload, so the caller must not change that afterwards.
func (d *dictionary) put(m *value.Memory, s suggestion, p placement) {
	if old, found, _ := d.find(s.text); found {
		d.count--
		d.bytes -= old.bytes()
	}
	d.root = d.root.writable(m)
	d.root.put(m, s.text, s, p)
	d.count++
	d.bytes += s.bytes()
}

// load adds a suggestion from a snapshot or from a piece of a move, and counts the work. It leaves out what a dictionary cannot hold, and
// keeps none of its arguments.
func (d *dictionary) load(m *value.Memory, text []byte, score float32, payload []byte, work module.Meter) {
	cleaned, ok := parseText(text)
	if !ok || isNaN(score) {
		return
	}
	s := suggestion{cleaned, score, payload}
	_, _, steps := d.find(s.text)
	work.Spend(s.workToStore() + steps/stepsPerUnit)
	s.payload = bytes.Clone(payload)
	d.put(m, s, asListed)
}

// stepsPerUnit is the number of steps of dictionary.find that take a unit of work, if no edges are sorted.
const stepsPerUnit = 4

// delete removes a suggestion that find has returned.
func (d *dictionary) delete(m *value.Memory, s suggestion) {
	d.root = d.root.writable(m)
	d.root.delete(m, s.text)
	d.count--
	d.bytes -= s.bytes()
}

// A cursor lists the suggestions of a dictionary in the order of the tree: a node comes before the nodes below it.
type cursor struct {
	path []cursorStep // from the root to the current node
	text []byte       // the labels of the path
}

type cursorStep struct {
	node     *node
	nextEdge int
}

func (d *dictionary) cursor() cursor { return cursor{path: []cursorStep{{node: d.root}}} }

// next returns the next suggestion, or false after the last.
func (c *cursor) next() (suggestion, bool) {
	for len(c.path) > 0 {
		step := &c.path[len(c.path)-1]
		if step.nextEdge == len(step.node.edges) {
			c.text = c.text[:len(c.text)-len(step.node.label)]
			c.path = c.path[:len(c.path)-1]
			continue
		}
		n := step.node.edges[step.nextEdge].to
		step.nextEdge++
		c.path = append(c.path, cursorStep{node: n})
		c.text = append(c.text, n.label...)
		if n.ends {
			return suggestion{string(c.text), n.score, n.payload}, true
		}
	}
	return suggestion{}, false
}

// steps estimates the steps that dictionary.find takes for the latest suggestion, in a dictionary that has only the earlier ones.
func (c *cursor) steps() (steps int64) {
	for _, step := range c.path {
		steps += call.WorkFind + int64(step.nextEdge)
	}
	return steps
}
