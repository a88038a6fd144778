package fsm_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

// TestSpop removes random members from sets, sometimes while there is a view. The removed and the remaining
// members must together be the original ones. The encoding must be the one that Redis would choose, and all memory
// must be released.
func TestSpop(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 16))
	l := machinetest.NewLog(t)
	for range 300 {
		all, words := []string{}, []string{"SADD", "set"}
		for i := range 1 + rnd.IntN(700) {
			all = append(all, "  "+strconv.Quote(strconv.Itoa(i)))
			words = append(words, strconv.Itoa(i))
		}
		text := rnd.IntN(2) == 0
		if text {
			all, words = append(all, `  "text"`), append(words, "text")
		}
		slices.Sort(all)
		l.Ask(words...)
		before := l.Ask("OBJECT", "ENCODING", "set")
		release := func() {}
		if rnd.IntN(2) == 0 {
			_, end, err := l.M.Snapshot()
			if err != nil {
				t.Fatal(err)
			}
			release = end
		}
		n := min(1+rnd.IntN(len(all)+5), len(all))
		if rnd.IntN(3) == 0 {
			n = max(len(all)-1-rnd.IntN(3), 1)
		}
		removed := elements(l.Ask("SPOP", "set", strconv.Itoa(n)), 1)
		left := elements(l.Ask("SMEMBERS", "set"), 1)
		if len(removed) != n || !slices.Equal(slices.Sorted(slices.Values(append(removed, left...))), all) {
			t.Fatalf("removed %d of %d members, but %d are left", len(removed), len(all), len(left))
		}
		want := before
		switch {
		case len(left) == 0:
			want = "_\n"
		case len(left)*5 <= n && len(left) <= 512 && !slices.Contains(left, `  "text"`):
			want = fmt.Sprintf("%q\n", "intset")
		}
		if got := l.Ask("OBJECT", "ENCODING", "set"); got != want {
			t.Fatalf("removed %d of %d members: the encoding was %s, got %s, want %s", n, len(all), before, got, want)
		}
		l.Check()
		l.Ask("DEL", "set")
		release()
		for range 10 {
			l.Apply(nil)
		}
		if cells := l.State().Databases[0].Memory().Arena.Stats().Cells; cells != 0 {
			t.Fatalf("there are still %d cells after the set was deleted", cells)
		}
	}
}
