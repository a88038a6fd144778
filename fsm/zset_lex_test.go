package fsm

import (
	"fmt"
	"strings"
	"testing"
)

// With unequal scores the members are not in the order of their names. The result of a search must not depend on the shape of the tree,
// which is another one after a snapshot or a move.
func TestLexRangeWithUnequalScoresSurvivesASnapshot(t *testing.T) {
	t.Parallel()
	l := newPartsLog(t)
	l.ask(strings.Fields("ZADD z" + repeated("# # -#.5 m#", 150))...)
	counts := func() (all string) {
		for i := range 100 {
			all += l.ask("ZLEXCOUNT", "z", "-", fmt.Sprint("[", i)) + l.ask("ZRANGESTORE", "to", "z", fmt.Sprint("(m", i), "+", "BYLEX")
		}
		return all
	}
	before := counts()
	l.reload()
	if counts() != before {
		t.Error("a restored machine finds other ranges")
	}
}
