package posting

import (
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/redraftdb/redraft/fsm/internal/module"
)

type pair struct {
	term string
	doc  uint32
}

func contents(t *Table) (pairs map[pair]bool, work module.Tally) {
	pairs = map[pair]bool{}
	for b := range t.From("") {
		docs := roaring.New()
		b.AddTo(docs, &work)
		for _, doc := range docs.ToArray() {
			pairs[pair{b.Term, doc}] = true
		}
		docs.RemoveRange(1, math.MaxUint32) // must not reach the table
	}
	return pairs, work
}

// TestTable compares frozen copies with a map, and with tables that received the same content in another order.
func TestTable(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	table, model := NewTable(), map[pair]bool{}
	frozen := map[*Table]map[pair]bool{}
	for i := range 120_000 {
		docs := []uint32{1, 2, 2 * maxFew, 200, 9000, 9000, 9000}[r.IntN(7)]
		if p := (pair{strconv.Itoa(int(docs)), r.Uint32N(2)<<16 | r.Uint32N(docs)}); model[p] {
			table.Remove(p.term, p.doc)
			delete(model, p)
		} else {
			table.Add(p.term, p.doc)
			model[p] = true
		}
		if i%7000 == 0 {
			frozen[table.Freeze()] = maps.Clone(model)
		}
	}
	for table, want := range frozen {
		rebuilt := NewTable()
		for p := range want {
			rebuilt.Add(p.term, p.doc)
		}
		got, work := contents(table)
		if _, wantWork := contents(rebuilt); !maps.Equal(got, want) || work != wantWork || table.Size() != rebuilt.Size() {
			t.Fatalf("got %d pairs, work %d, %+v; want %d, %d, %+v", len(got), work, table.Size(), len(want), wantWork, rebuilt.Size())
		}
	}
}

func TestList(t *testing.T) {
	long := strings.Repeat("b", 300)
	l := NewList([]Item{{Term: "c"}, {long, []int32{1, 200, 70_000}}, {Term: ""}, {Term: "c"}})
	if l.Len() != 3 || l.Term(0) != "" || l.Term(2) != "c" {
		t.Fatalf("got %q", l)
	}
	i, found := l.Find(long)
	if got := l.AppendPositions(nil, i, 10); !found || l.Count(i) != 3 || !slices.Equal(got, []int{11, 210, 70_010}) {
		t.Errorf("got positions %v", got)
	}
}

func TestFloatTerms(t *testing.T) {
	numbers := []float64{math.Inf(-1), -2, -5e-324, math.Copysign(0, -1), 0, 5e-324, 1.5, math.Inf(1)}
	for _, x := range numbers {
		for _, y := range numbers {
			if Float(FloatTerm(x)) != x || (FloatTerm(x) < FloatTerm(y)) != (x < y) {
				t.Errorf("%g and %g", x, y)
			}
		}
	}
}
