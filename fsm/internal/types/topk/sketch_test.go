package topk

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
)

func newMemory() *value.Memory { return keyspace.New(1).Memory() }

func numbered(i int) []byte { return fmt.Append(nil, "item ", i) }

// filled returns a sketch to which n items were added.
func filled(m *value.Memory, sh shape, n int) *sketch {
	s, _ := newSketch(sh)
	for i := range n {
		s.add(m, numbered(i), uint32(1+i%7))
	}
	return s
}

// TestTopMatchesExactCounts compares a sketch with a map, on a skewed stream.
func TestTopMatchesExactCounts(t *testing.T) {
	const k = 20
	m := newMemory()
	s := filled(m, shape{k, 500, 4, 0.9}, 0)
	zipf := rand.NewZipf(rand.New(rand.NewPCG(1, 2)), 1.2, 1, 100_000)
	counts := map[string]uint32{}
	top := map[string]bool{} // follows from the items that were added and expelled
	for range testsize.Of(100_000, 5_000_000) {
		item := numbered(int(zipf.Uint64()))
		counts[string(item)]++
		if expelled := s.add(m, item, 1); !expelled.isFree() {
			delete(top, expelled.item)
		}
		if s.isTop(item) {
			top[string(item)] = true
		}
	}
	var itemBytes int64
	for _, sl := range s.top.sorted() {
		itemBytes += int64(len(sl.item))
		if !top[sl.item] || sl.count > counts[sl.item] {
			t.Errorf("%+v was expelled, or was added only %d times", sl, counts[sl.item])
		}
	}
	if len(top) != k || len(s.top.sorted()) != k || itemBytes != s.top.itemBytes {
		t.Errorf("%d top items, with %d of %d bytes", len(top), itemBytes, s.top.itemBytes)
	}
	for i := range k * 3 / 4 {
		item := numbered(i)
		got, want := s.count(item), counts[string(item)]
		if !s.isTop(item) || got > want || got < want-want/50 {
			t.Errorf("%s has a count of %d, want %d and a place at the top", item, got, want)
		}
	}
}

// TestRepeatedItemDrawsNewNumbers: an attempt that fails leaves the buckets unchanged, but the next attempt must get another chance.
func TestRepeatedItemDrawsNewNumbers(t *testing.T) {
	m := newMemory()
	s := filled(m, shape{1, 1, 1, 0.9}, 0)
	s.add(m, []byte("old"), 40)
	for range 5000 { // about 700 are expected
		s.add(m, []byte("new"), 1)
	}
	if !s.isTop([]byte("new")) {
		t.Errorf("the old item still has a count of %d", s.count([]byte("old")))
	}
}

func TestCountDoesNotWrapAround(t *testing.T) {
	m := newMemory()
	s := filled(m, shape{1, 1, 1, 0.9}, 0)
	for range math.MaxUint32/maxIncrement + 2 {
		s.add(m, []byte("a"), maxIncrement)
	}
	if got := s.count([]byte("a")); got != math.MaxUint32 {
		t.Errorf("the count is %d", got)
	}
}

func TestEmptyItemIsNotAFreeSlot(t *testing.T) {
	if fingerprintOf(nil) == 0 {
		t.Error("the fingerprint of the empty item is 0")
	}
}

func TestForkAndCopyAreIndependent(t *testing.T) {
	m := newMemory()
	viewed := filled(m, shape{500, 2000, 3, 0.9}, 1000)
	want := payloadOf(viewed)
	m.Freeze()
	var results [][]byte
	for _, v := range []value.Large{viewed.CopyTo(m, nil), viewed.Fork(m)} {
		s := v.(*sketch)
		for i := range 2000 {
			s.add(m, numbered(i), 9)
		}
		results = append(results, payloadOf(s))
	}
	if !bytes.Equal(payloadOf(viewed), want) {
		t.Error("the original has changed")
	}
	if !bytes.Equal(results[0], results[1]) || bytes.Equal(results[0], want) {
		t.Error("the fork and the copy have not changed in the same way")
	}
}

func BenchmarkAdd(b *testing.B) {
	for _, increment := range []uint32{1, maxIncrement} {
		b.Run(fmt.Sprint(increment), func(b *testing.B) {
			m := newMemory()
			s := filled(m, shape{100, 1000, 5, 0.9}, 0)
			for i := 0; b.Loop(); i++ {
				s.add(m, numbered(i%10_000), increment)
			}
		})
	}
}
