// Package stripe keeps counters that many CPUs update at once.
//
// A counter in one place would limit how many commands all CPUs together can count, because its cache line has to travel to each CPU
// that adds to it. So the counters exist several times, as stripes. Writers use different stripes, and a reader adds them up.
package stripe

import (
	"iter"
	"sync/atomic"
)

// Count is the number of stripes in a Set.
const Count = 16

// cacheLine is the size of a cache line, or of two lines that the CPU fetches together.
const cacheLine = 128

// A Set holds stripes of the counters T, which must be safe for concurrent use. It allocates a stripe on first use. The zero Set is empty.
type Set[T any] struct {
	stripes [Count]atomic.Pointer[padded[T]]
}

type padded[T any] struct {
	counters T
	_        [cacheLine]byte
}

// At returns the stripe of the writer with the given number. Writers with consecutive numbers get different stripes.
func (s *Set[T]) At(writer uint64) *T {
	stripe := &s.stripes[writer%Count]
	if stripe.Load() == nil {
		stripe.CompareAndSwap(nil, new(padded[T]))
	}
	return &stripe.Load().counters
}

// All returns the stripes that have been used.
func (s *Set[T]) All() iter.Seq[*T] {
	return func(yield func(*T) bool) {
		for i := range s.stripes {
			if p := s.stripes[i].Load(); p != nil && !yield(&p.counters) {
				return
			}
		}
	}
}
