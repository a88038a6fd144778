package cuckoo

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
)

func newMemory() *value.Memory { return keyspace.New(1).Memory() }

// A testBudget counts work, and panics at its limit.
type testBudget struct{ left int64 }

func unlimited() *testBudget { return &testBudget{call.UnboundedWork} }

func (b *testBudget) Afford(n int64) {
	if n > b.left {
		panic(b)
	}
}

func (b *testBudget) Spend(n int64) {
	b.Afford(n)
	b.left -= n
}

func (b *testBudget) SpendUnchecked(n int64)   { b.left -= n }
func (b *testBudget) SpendGrowth(from, to int) { b.Spend(int64(to - from)) }

// within runs a task with a budget, and reports whether that was enough.
func within(units int64, task func(budget)) (completed bool) {
	b := &testBudget{units}
	defer func() {
		if r := recover(); r != nil && r != any(b) {
			panic(r)
		}
	}()
	task(b)
	return true
}

// numbered returns the items from a number up to, but not including, another.
func numbered(from, to int) (items [][]byte) {
	for i := from; i < to; i++ {
		items = append(items, fmt.Append(nil, "item ", i))
	}
	return items
}

func filled(m *value.Memory, capacity int64, items int) *filter {
	s := defaultSettings()
	s.capacity = capacity
	f, _ := newFilter(s.shape())
	f.insert(nil, m, unlimited(), insertion{items: numbered(0, items)})
	return f
}

// TestModel compares filters with the counts of their items. An operation that is stopped must change nothing.
func TestModel(t *testing.T) {
	r, m, items := rand.New(rand.NewPCG(1, 2)), newMemory(), numbered(0, 300)
	for range 20 {
		s := settings{capacity: 16 << r.IntN(3), bucketSize: 1 + r.Int64N(7), iterations: 1 + r.Int64N(30), expansion: r.Int64N(3)}
		f, _ := newFilter(s.shape())
		counts := make([]int64, len(items))
		for range 400 {
			before := payloadOf(f)
			completed := within(r.Int64N(3000), func(b budget) { changeAtRandom(t, r, m, b, f, items, counts) })
			if !completed && !bytes.Equal(payloadOf(f), before) {
				t.Fatalf("%+v: an operation has changed the filter before it was stopped", s)
			}
		}
		var total, occupied uint64
		for i, want := range counts {
			if got := f.count(markOf(items[i])); got < want {
				t.Fatalf("%+v: item %d has the count %d, want %d", s, i, got, want)
			}
			total += uint64(want)
		}
		for i := range f.layers {
			occupied += f.layers[i].occupied()
		}
		if f.items != total || occupied != total {
			t.Fatalf("%+v: %d items and %d fingerprints, want %d", s, f.items, occupied, total)
		}
	}
}

func changeAtRandom(t *testing.T, r *rand.Rand, m *value.Memory, b budget, f *filter, items [][]byte, counts []int64) {
	i := r.IntN(len(items))
	switch n := r.IntN(20); {
	case n == 0:
		f.spendCompaction(b, allLayers)
		f.compact(m, allLayers)
	case n < 3:
		placements, _ := f.insert(nil, m, b, insertion{items: items[i:min(i+20, len(items))], unique: n == 1})
		for j, p := range placements {
			if p.outcome == added {
				counts[i+j]++
			}
		}
	case counts[i] > 0:
		removed := f.remove(m, b, markOf(items[i]))
		if !removed {
			t.Fatalf("item %d is missing", i)
		}
		counts[i]--
	}
}

func TestErrorRate(t *testing.T) {
	const n = 50_000
	f := filled(newMemory(), 1<<16, n)
	wrong := 0
	for _, item := range numbered(n, 2*n) {
		if f.has(markOf(item)) {
			wrong++
		}
	}
	if limit := 2 * int(f.bucketSize) * n / 255; wrong > limit {
		t.Errorf("%d of %d other items are found, want at most %d", wrong, n, limit)
	}
}

func TestWorkGrowsWithItems(t *testing.T) {
	work := func(n int) int64 {
		m, b := newMemory(), unlimited()
		f := filled(m, int64(n), 0)
		items := numbered(0, n)
		f.insert(nil, m, b, insertion{items: items})
		for _, item := range items {
			f.remove(m, b, markOf(item))
		}
		if len(f.layers) != 1 {
			t.Errorf("%d layers are left", len(f.layers))
		}
		return call.UnboundedWork - b.left
	}
	if small, large := work(1<<12), work(1<<15); large > 10*small {
		t.Errorf("8 times the items take %d units instead of %d", large, small)
	}
}

func TestInsertCopiesOnePage(t *testing.T) {
	m := newMemory()
	seen := filled(m, 1<<17, 1000)
	m.Pin()
	fork := seen.Fork(m).(*filter)
	fork.insert(nil, m, unlimited(), insertion{items: numbered(-1, 0)})
	copied := 0
	for i := range uint64(16) {
		if &fork.last().slots.Page(i)[0] != &seen.last().slots.Page(i)[0] {
			copied++
		}
	}
	if copied != 1 {
		t.Errorf("%d pages were copied", copied)
	}
}

func BenchmarkInsert(b *testing.B) {
	m, items, work := newMemory(), numbered(0, 1<<16), unlimited()
	var f *filter
	var buf [1]placement
	for i := 0; b.Loop(); i = (i + 1) % len(items) {
		if i == 0 {
			f = filled(m, 1<<17, 0)
		}
		f.insert(buf[:0], m, work, insertion{items: items[i : i+1]})
	}
}
