package stripe

import (
	"sync"
	"sync/atomic"
	"testing"
)

// TestNothingIsLost has several writers create each stripe at the same time.
func TestNothingIsLost(t *testing.T) {
	const writers, adds = 3 * Count, 100
	var s Set[atomic.Int64]
	var running sync.WaitGroup
	for writer := range uint64(writers) {
		running.Go(func() {
			for range adds {
				s.At(writer).Add(1)
			}
		})
	}
	running.Wait()
	stripes := 0
	for counter := range s.All() {
		stripes++
		if got, want := counter.Load(), int64(writers/Count*adds); got != want {
			t.Errorf("a stripe has counted %d, want %d", got, want)
		}
	}
	if stripes != Count {
		t.Errorf("%d stripes were used, want %d", stripes, Count)
	}
}

// BenchmarkAdd compares one counter for all CPUs with a stripe for each.
func BenchmarkAdd(b *testing.B) {
	for name, step := range map[string]uint64{"shared": 0, "striped": 1} {
		b.Run(name, func(b *testing.B) {
			var s Set[atomic.Int64]
			var last atomic.Uint64
			b.RunParallel(func(pb *testing.PB) {
				writer := last.Add(step)
				for pb.Next() {
					s.At(writer).Add(1)
				}
			})
		})
	}
}
