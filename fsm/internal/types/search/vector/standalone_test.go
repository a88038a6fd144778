package vector

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/module"
)

// TestGraphSearch: a search uses the graph, finds nearly what a scan finds, and returns enough nodes unless its effort is limited.
func TestGraphSearch(t *testing.T) {
	const nodes, count = 3000, 10
	g, r := NewGraph(Bytes, 4, 6), rand.New(rand.NewPCG(1, 2))
	draw := func() Vector {
		n := r.Uint32()
		v, _ := g.Vector(string([]byte{byte(n), byte(n >> 8), byte(n >> 16), byte(n >> 24)}))
		return v
	}
	for range nodes {
		g.Insert(draw(), 20)
	}
	oneIn := func(n uint32) func(uint32) bool { return func(id uint32) bool { return id%n == 0 } }
	for _, allows := range []func(uint32) bool{nil, oneIn(2)} {
		var work, scanWork module.Tally
		missed := 0
		for range 20 {
			s := Search{Vector: draw(), Count: count, EF: 20, Allows: allows}
			got := g.Nearest(s, &work)
			s.Exact = true
			missed += len(slices.DeleteFunc(g.Nearest(s, &scanWork), func(n Neighbor) bool { return slices.Contains(got, n) }))
		}
		if missed > count || work*3 > scanWork {
			t.Errorf("filter %t: missed %d nodes, with %d units of work; the scans need %d", allows != nil, missed, work, scanWork)
		}
	}
	rare := Search{Vector: draw(), Count: count, EF: 20, Allows: oneIn(nodes / count)}
	if found := g.Nearest(rare, new(module.Tally)); len(found) != count {
		t.Errorf("found %d of the %d allowed nodes", len(found), count)
	}
	rare.Effort = 10
	var work module.Tally
	if found := g.Nearest(rare, &work); len(found) == count || work > nodes {
		t.Errorf("with little effort, found %d nodes with %d units of work", len(found), work)
	}
}

func TestBits(t *testing.T) {
	g := NewGraph(Bits, 80, 4)
	for _, blob := range []string{strings.Repeat("\x00", 16), "\x0f\x00\x00\x00\x00\x00\x00\x00\x00\xfc\x00\x00\x00\x00\x00\x00"} {
		v, _ := g.Vector(blob)
		g.Insert(v, 1)
	}
	if d := g.Distance(0, 1); d != 0.25 {
		t.Errorf("the distance with 10 of 80 bits differing is %v", d)
	}
	if _, ok := g.Vector(strings.Repeat("\x01", 16)); ok {
		t.Error("a vector with bits beyond its end is accepted")
	}
}
