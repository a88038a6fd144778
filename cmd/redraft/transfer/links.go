package transfer

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/redraftdb/redraft/cmd/redraft/internal/rdbkeys"
	redisspec "github.com/redraftdb/redraft/fsm/command"
)

// This file deals with the links in a file that a sharded target cannot keep, such as a compaction rule between two slots.

// A link says that the value of one key names another key. It is in force only if the reverse link exists too.
type link struct{ from, to string }

// mayLink reports whether the target can link a key of a file to another key.
func (s *fileSource) mayLink(k rdbkeys.Key, other string) bool {
	return !s.targetIsSharded || k.DB != 0 || redisspec.Slot(k.Name) == redisspec.Slot([]byte(other))
}

// noteLinks records the links of a key that the target cannot keep.
func (s *fileSource) noteLinks(k rdbkeys.Key) {
	for _, other := range k.Links() {
		if !s.mayLink(k, other) {
			s.crossingLinks[link{string(k.Name), other}] = true
		}
	}
}

// skipLinks tells the user which of the recorded links are left out. Unless SkipUnsupported is set, it returns an error for the first one.
func (s *fileSource) skipLinks() error {
	byKeys := func(a, b link) int { return cmp.Or(cmp.Compare(a.from, b.from), cmp.Compare(a.to, b.to)) }
	for _, l := range slices.SortedFunc(maps.Keys(s.crossingLinks), byKeys) {
		if l.from > l.to || !s.crossingLinks[link{l.to, l.from}] { // named already, or not in force
			continue
		}
		what := fmt.Sprintf("the compaction rule between %.200q and %.200q, which are in different slots", l.from, l.to)
		if !s.SkipUnsupported {
			return fmt.Errorf("a sharded cluster cannot have %s; to go on without such rules, add --skip-unsupported", what)
		}
		s.progress.say("skipped %s", what)
	}
	return nil
}
