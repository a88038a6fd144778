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

// counts returns the sums of what EachCount reports.
func counts(t *Table) map[pair]int {
	sums := map[pair]int{}
	for b := range t.From("") {
		b.EachCount(func(low uint16, count int) { sums[pair{b.Term, b.First() | uint32(low)}] += count })
	}
	return sums
}

// TestCounts compares frozen copies of a table with the lists, and with the tables that a Builder makes of them.
func TestCounts(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	table, lists := NewTable(), map[uint32]List{}
	frozen := map[*Table]map[uint32]List{}
	for i := range 3000 {
		var items []Item
		for range r.IntN(5) {
			count := 1 + r.IntN([]int{1, 3, 20, 200}[r.IntN(4)])
			if r.IntN(100) == 0 {
				count = maxLevel - 10_000 + r.IntN(20_000)
			}
			items = append(items, Item{strconv.Itoa(r.IntN(8)), make([]int32, count)})
		}
		doc, list := r.Uint32N(2)<<16|r.Uint32N(30), NewList(items)
		table.Replace(doc, lists[doc], list, func(other uint32) List { return lists[other] })
		lists[doc] = list
		if i%100 == 0 {
			frozen[table.Freeze()] = maps.Clone(lists)
		}
	}
	for table, lists := range frozen {
		got := counts(table)
		var b Builder
		for _, doc := range slices.Sorted(maps.Keys(lists)) {
			list := lists[doc]
			b.Add(doc, list)
			for i := range list.Len() {
				bound, count := got[pair{list.Term(i), doc}], list.Count(i)
				if bound < count || (bound > count+count/4 && bound != AnyCount) {
					t.Fatalf("a count of %d has the bound %d", count, bound)
				}
			}
		}
		if built := b.Table(); !maps.Equal(got, counts(built)) || table.Size() != built.Size() {
			t.Fatalf("got %v, %+v; the Builder has %v, %+v", got, table.Size(), counts(built), built.Size())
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
