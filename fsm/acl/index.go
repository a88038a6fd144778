package acl

import (
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/lettercase"
)

// index finds the rules of a selector while they are being changed. Without it each new rule would be compared with all
// others, and a user with a hundred thousand patterns would block every node for a minute.
//
// Each map is built when a rule needs it. finishChanges removes the index, so a selector has an index only while it is being changed.
type index struct {
	keyPositions  map[string]int // positions of patterns in selector.keys
	channelSet    map[string]bool
	rulePositions map[string]int   // positions of rules in selector.commands, by folded name; omits the first rule
	below         map[string][]int // maps "config" to the positions of rules such as "config|get"; may include removed rules
	lastCategory  int              // position of the last rule about a category, or 0
}

// getIndex returns the selector's index.
func (s *selector) getIndex() *index {
	if s.index == nil {
		s.index = &index{}
	}
	return s.index
}

// keyIndex returns the index with the key patterns filled in.
func (s *selector) keyIndex() *index {
	x := s.getIndex()
	if x.keyPositions == nil {
		x.keyPositions = make(map[string]int, len(s.keys))
		for i, k := range s.keys {
			x.keyPositions[k.text] = i
		}
	}
	return x
}

// channelIndex returns the index with the channel patterns filled in.
func (s *selector) channelIndex() *index {
	x := s.getIndex()
	if x.channelSet == nil {
		x.channelSet = setOf(s.channels)
	}
	return x
}

// commandIndex returns the index with the command rules filled in.
func (s *selector) commandIndex() *index {
	x := s.getIndex()
	if x.rulePositions == nil {
		x.rulePositions = make(map[string]int, len(s.commands))
		x.below = map[string][]int{}
		x.lastCategory = 0
		for i := 1; i < len(s.commands); i++ {
			x.add(s.commands[i], i)
		}
	}
	return x
}

// add records the position of a rule about commands.
func (x *index) add(r rule, at int) {
	x.rulePositions[folded(r.name)] = at
	if r.isCategory() {
		x.lastCategory = at
	}
	for i := range len(r.name) {
		if r.name[i] == '|' {
			x.below[r.name[:i]] = append(x.below[r.name[:i]], at)
		}
	}
}

// remove removes a rule about commands. An empty rule stays in its position until finishChanges, so that the
// positions of the others do not change.
func (s *selector) remove(at int) {
	if name := s.commands[at].name; name != "" {
		delete(s.index.rulePositions, folded(name))
		s.commands[at] = rule{}
	}
}

// lastBelow returns the position of the last rule about a subcommand or a first argument of the named command, such as "config|get" for
// "config". It returns 0 if there is no such rule.
func (s *selector) lastBelow(name string) int {
	positions := s.index.below[name]
	for len(positions) > 0 && s.commands[positions[len(positions)-1]].name == "" {
		positions = positions[:len(positions)-1]
		s.index.below[name] = positions
	}
	if len(positions) == 0 {
		return 0
	}
	return positions[len(positions)-1]
}

// finishChanges removes the index and the empty rules after the selector was changed.
func (s *selector) finishChanges() {
	if s.index != nil {
		s.commands = slices.DeleteFunc(s.commands, func(r rule) bool { return r.name == "" })
		s.index = nil
	}
}

// folded returns the same text for all names that differ only in case.
func folded(name string) string { return strings.Map(lettercase.Fold, name) }

func setOf(texts []string) map[string]bool {
	set := make(map[string]bool, len(texts))
	for _, t := range texts {
		set[t] = true
	}
	return set
}
