package cms

import (
	"bytes"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"testing"

	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
)

func newMemory() *value.Memory { return keyspace.New(1).Memory() }

func itemOf(n int) []byte { return fmt.Append(nil, "item ", n) }

// filled returns a sketch in which the items below a number have the count 1.
func filled(m *value.Memory, width, depth uint64, items int) *sketch {
	s, _ := newSketch(width, depth)
	for i := range items {
		s.increase(m, itemOf(i), 1)
	}
	return s
}

// TestEstimates compares a sketch with exact counts.
func TestEstimates(t *testing.T) {
	const overestimate, probability = 0.001, 0.01
	width, depth, _ := dimensionsFor(overestimate, probability)
	r, m := rand.New(rand.NewPCG(1, 2)), newMemory()
	s := filled(m, uint64(width), uint64(depth), 0)
	counts := make([]uint64, 10_000)
	for range 50_000 {
		i, n := r.IntN(1+r.IntN(len(counts))), r.Uint64N(10)
		s.increase(m, itemOf(i), n)
		counts[i] += n
	}
	tooHigh := 0
	for i, want := range counts {
		got := uint64(s.estimate(itemOf(i)))
		if got < want {
			t.Fatalf("item %d has the estimate %d, want at least %d", i, got, want)
		}
		if float64(got-want) > overestimate*float64(s.total) {
			tooHigh++
		}
	}
	if float64(tooHigh) > probability*float64(len(counts)) {
		t.Errorf("%d of %d estimates are too high", tooHigh, len(counts))
	}
}

// TestMerge compares a sum with a sketch that has got the same increments. The sources and views must not change.
func TestMerge(t *testing.T) {
	m := newMemory()
	seen, other, want := filled(m, 3000, 3, 500), filled(m, 3000, 3, 2), filled(m, 3000, 3, 500)
	for i := range 500 {
		want.increase(m, itemOf(i), 1)
	}
	want.increase(m, itemOf(0), 3)
	want.increase(m, itemOf(1), 3)
	before := payloadOf(seen)
	m.Pin()
	s := seen.Fork(m).(*sketch)
	ok := s.merge(m, []term{{other, -1}, {s, 2}, {other, 4}})
	if !ok || !bytes.Equal(payloadOf(s), payloadOf(want)) || !bytes.Equal(payloadOf(seen), before) {
		t.Errorf("the sum is wrong, or the view has changed; merge returns %v", ok)
	}
}

func TestOverflowInLastPageChangesNothing(t *testing.T) {
	m := newMemory()
	s := filled(m, 3000, 3, 500)
	s.counters.SetUint32(m, s.counters.Len()-counterBytes, 1<<31)
	before := payloadOf(s)
	ok := s.merge(m, []term{{s, 2}})
	if ok || !bytes.Equal(payloadOf(s), before) {
		t.Errorf("merge returns %v, or has changed the sketch", ok)
	}
}

func TestAddProduct(t *testing.T) {
	signed := []int64{math.MinInt64, math.MinInt64 + 1, -1 << 32, -2, -1, 0, 1, 2, 1 << 31, math.MaxInt64}
	for _, sum := range signed {
		for _, weight := range signed {
			for _, n := range []uint64{0, 1, 2, 1 << 31, 1 << 32, 1 << 62, 1 << 63, math.MaxUint64} {
				product := new(big.Int).Mul(new(big.Int).SetUint64(n), big.NewInt(weight))
				want := new(big.Int).Add(product, big.NewInt(sum))
				got, ok := addProduct(sum, n, weight)
				if ok != (product.IsInt64() && want.IsInt64()) || (ok && got != want.Int64()) {
					t.Errorf("%d + %d*%d: got %d, %v", sum, n, weight, got, ok)
				}
			}
		}
	}
}
