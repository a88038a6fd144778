package fsm_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

// With unequal scores the members are not in the order of their names. The result of a search must not depend on the shape of the tree,
// which is another one after a snapshot or a move.
func TestLexRangeWithUnequalScoresSurvivesASnapshot(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	l.Ask(strings.Fields("ZADD z" + machinetest.Repeated("# # -#.5 m#", 150))...)
	counts := func() (all string) {
		for i := range 100 {
			all += l.Ask("ZLEXCOUNT", "z", "-", fmt.Sprint("[", i)) + l.Ask("ZRANGESTORE", "to", "z", fmt.Sprint("(m", i), "+", "BYLEX")
		}
		return all
	}
	before := counts()
	l.Reload()
	if counts() != before {
		t.Error("a restored machine finds other ranges")
	}
}
