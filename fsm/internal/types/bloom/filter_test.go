package bloom

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/paged"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
)

func newMemory() *value.Memory { return keyspace.New(1).Memory() }

// numbered returns the items from a number up to, but not including, another.
func numbered(from, to int) (items [][]byte) {
	for i := from; i < to; i++ {
		items = append(items, fmt.Append(nil, "item ", i))
	}
	return items
}

func (f *filter) addAll(m *value.Memory, items [][]byte) []outcome {
	return f.add(nil, m, items, f.plan(items))
}

func (f *filter) count(items [][]byte) (n int) {
	for _, item := range items {
		if f.has(f.hash(item)) {
			n++
		}
	}
	return n
}

func filled(m *value.Memory, capacity int64, items int) *filter {
	f, _ := newFilter(settings{capacity: capacity, errorRate: 0.01, expansion: 2})
	f.addAll(m, numbered(0, items))
	return f
}

func TestErrorRate(t *testing.T) {
	const n = 50_000
	f := filled(newMemory(), 5000, n)
	if got := f.count(numbered(0, n)); got != n {
		t.Errorf("the filter has %d of %d items", got, n)
	}
	if wrong := f.count(numbered(n, 2*n)); wrong > n/100 {
		t.Errorf("%d of %d other items are found", wrong, n)
	}
}

func TestBatchEqualsSingleItems(t *testing.T) {
	m, items := newMemory(), slices.Repeat(numbered(0, 100), 3)
	batch, single := filled(m, 1, 0), filled(m, 1, 0)
	var want []outcome
	for item := range slices.Chunk(items, 1) {
		want = append(want, single.addAll(m, item)...)
	}
	if !slices.Equal(batch.addAll(m, items), want) || !bytes.Equal(payloadOf(batch), payloadOf(single)) {
		t.Error("the results differ")
	}
}

func TestSizeLimit(t *testing.T) {
	if _, ok := newFilter(settings{capacity: maxCapacity, errorRate: 1e-100}); ok {
		t.Error("a filter of 60 GB was created")
	}
	f, _ := newFilter(settings{capacity: 1 << 20, errorRate: 0.01, expansion: maxExpansion})
	f.last().items = f.last().capacity
	if got := f.addAll(newMemory(), numbered(0, 1)); got[0] != tooLarge || !f.valid() {
		t.Errorf("the outcome is %d, and the filter has %d bytes", got[0], f.Bytes())
	}
}

func TestAddCopiesFewPages(t *testing.T) {
	m := newMemory()
	seen := filled(m, 1_000_000, 1000)
	m.Pin()
	fork := seen.Fork(m).(*filter)
	fork.addAll(m, numbered(-1, 0))
	var copied uint64
	for i := range (fork.last().bitmap.Len() + paged.PageSize - 1) / paged.PageSize {
		if &fork.last().bitmap.Page(i)[0] != &seen.last().bitmap.Page(i)[0] {
			copied++
		}
	}
	if copied == 0 || copied > fork.last().hashes {
		t.Errorf("%d pages were copied", copied)
	}
}

func BenchmarkHas(b *testing.B) {
	f, items := filled(newMemory(), 1_000_000, 1<<16), numbered(0, 1<<17)
	for i := 0; b.Loop(); i++ {
		f.has(f.hash(items[i%len(items)]))
	}
}
