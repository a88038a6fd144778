package index

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/call"
)

func TestNarrowestOfMany(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	meter := &call.Meter{Budget: call.UnboundedWork}
	for range 5000 {
		lists := make([][]int, 2+r.IntN(8))
		for i := range lists {
			for range 1 + r.IntN(12) {
				lists[i] = append(lists[i], 1+r.IntN(40))
			}
			slices.Sort(lists[i])
		}
		for _, inOrder := range []bool{false, true} {
			got, gotOK := narrowestOfMany(slices.Clone(lists), inOrder, meter)
			want, wantOK := narrowest(slices.Clone(lists), inOrder, meter)
			if got != want || gotOK != wantOK {
				t.Fatalf("%v, in order %t: got %d and %t, want %d and %t", lists, inOrder, got, gotOK, want, wantOK)
			}
		}
	}
}

// TestProximityScales: four times the words in both the query and the text take about four times the work.
func TestProximityScales(t *testing.T) {
	for _, attributes := range []string{"$slop:1", "$inorder:true"} {
		work := func(n int) int64 {
			var words string
			for i := range n {
				words += fmt.Sprintf("w%d ", i)
			}
			f := newFixture(t, "SCHEMA t TEXT")
			f.set("a", "t", strings.Repeat("w0 ", 10*n)+words)
			hits, work := f.search("("+words+")=>{"+attributes+"}", SearchOptions{})
			if len(hits) != 1 {
				t.Fatalf("%s: got %d hits", attributes, len(hits))
			}
			return work
		}
		if small, large := work(200), work(800); large > 6*small {
			t.Errorf("%s: the work grows from %d to %d", attributes, small, large)
		}
	}
}
