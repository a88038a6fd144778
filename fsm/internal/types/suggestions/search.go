package suggestions

import (
	"math"
	"slices"
	"unicode/utf8"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/module"
)

const (
	fullMatchScore = 1 << 31            // replaces the score of a suggestion that the user has typed in full
	editPenalty    = 0.1353352832366127 // e to the power of -2: the factor for a suggestion that needs an edit
)

// rank returns the score of a result, given the score of the suggestion, the edits that it needs, and its length in characters. Like Redis,
// it compares that length with the size of the prefix in bytes.
func (p *prefix) rank(score float32, edits uint8, length int) float32 {
	if edits > 0 {
		score = float32(float64(score) * editPenalty)
	}
	missing := max(length-p.bytes, p.bytes-length)
	return float32(float64(score) / math.Sqrt(float64(1+missing)))
}

// isFullMatch reports whether Redis takes a matching text for the whole prefix. The text must have as many characters as the folded prefix,
// and the first half must be the same. For a character in the middle, only the low byte is compared.
func (p *prefix) isFullMatch(text []rune) bool {
	if len(text) != len(p.folded) {
		return false
	}
	half := len(text) / 2
	return slices.Equal(text[:half], p.folded[:half]) && (len(text)%2 == 0 || byte(text[half]) == byte(p.folded[half]))
}

// A searchMeter counts the work and the memory of a search. Its methods may panic to stop the search.
type searchMeter interface {
	module.Meter
	GrowWorkingMemory(oldSize, newSize int64)
}

// A search finds the suggestions that rank highest for a prefix.
type search struct {
	prefix
	meter   searchMeter
	text    []rune // of the node that is being visited
	ranking ranking
	memory  int64 // an estimate of the bytes in ranking
}

// search returns at most limit suggestions for p, best first. Their scores are those of prefix.rank.
func (d *dictionary) search(p prefix, limit int, meter searchMeter) []suggestion {
	s := search{prefix: p, meter: meter, ranking: ranking{limit: limit}}
	s.visitChildren(d.root, newMatcher())
	return s.ranking.drain()
}

func (s *search) visitChildren(n *node, m matcher) {
	s.meter.Spend(int64(len(n.edges)))
	for _, e := range n.edges {
		if next := m.read(&s.prefix, e.first); s.mayImprove(e.best, next) {
			s.visit(e.to, m)
		}
	}
}

// mayImprove reports whether a suggestion could enter the ranking, if it begins with what m has read and has at most the given score.
func (s *search) mayImprove(score float32, m matcher) bool {
	edits := m.fewestEdits()
	if edits > s.maxEdits {
		return false
	}
	mayBeFullMatch := m.length <= len(s.folded)
	return mayBeFullMatch || s.ranking.accepts(s.rank(max(score, 0), edits, max(m.length, s.bytes)))
}

// visit searches the subtree of n. m has read the text of n's parent.
func (s *search) visit(n *node, m matcher) {
	s.meter.Spend(call.WorkVisit + int64(len(n.label)))
	s.text = s.text[:m.length]
	for _, r := range n.label {
		m = m.read(&s.prefix, r)
		if m.fewestEdits() > s.maxEdits {
			return
		}
		s.text = append(s.text, r)
	}
	if n.ends && m.edits <= s.maxEdits {
		s.offer(n, m.edits)
	}
	s.visitChildren(n, m)
}

// offer adds the suggestion of the current node to the ranking, if it is good enough.
func (s *search) offer(n *node, edits uint8) {
	score := n.score
	isExact := edits == 0 && len(s.text) == len(s.folded)
	if s.isFullMatch(s.text) || (isExact && s.anyCase) {
		score = fullMatchScore
	}
	score = s.rank(score, edits, len(s.text))
	if !s.ranking.accepts(score) {
		return
	}
	s.meter.Spend(call.WorkStore + int64(len(s.text)/4))
	if !s.ranking.isFull() {
		grown := s.memory + bytesPerSuggestion + int64(utf8.UTFMax*len(s.text))
		s.meter.GrowWorkingMemory(s.memory, grown)
		s.memory = grown
	}
	s.ranking.add(suggestion{string(s.text), score, n.payload})
}
