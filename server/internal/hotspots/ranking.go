package hotspots

import (
	"cmp"
	"container/heap"
	"hash/maphash"
	"slices"
)

const (
	rankingSize = 4096    // how many keys a ranking counts at a time
	maxName     = 1 << 10 // how many bytes of each key a ranking keeps
)

// A ranking finds the keys with the largest sums of weights in bounded memory, using the Space-Saving algorithm.
//
// When all counters are in use, a new key takes over the lowest counter, and inherits its value. So a key with more than 1/rankingSize of
// all weight always has a counter. The results exclude the inherited value, so they are exact or too low.
type ranking struct {
	seed   maphash.Seed
	byHash map[uint64]*counter // by a hash of the whole key, which may be very long
	lowest counterHeap
	total  int64
}

type counter struct {
	hash             uint64
	name             []byte
	value, inherited int64
	index            int // in the heap
}

// A Rank is a key with the sum of its weights.
type Rank struct {
	Key    string // at most the first 1024 bytes
	Weight int64
}

func newRanking() *ranking { return &ranking{seed: maphash.MakeSeed(), byHash: map[uint64]*counter{}} }

func (r *ranking) add(key []byte, weight int64) {
	hash := maphash.Bytes(r.seed, key)
	c := r.byHash[hash]
	if c == nil {
		c = r.freeCounter()
		c.hash = hash
		c.name = append(c.name[:0], key[:min(len(key), maxName)]...)
		c.inherited = c.value
		r.byHash[hash] = c
	}
	c.value += weight
	r.total += weight
	heap.Fix(&r.lowest, c.index)
}

// freeCounter returns a counter that is in the heap, and belongs to no key.
func (r *ranking) freeCounter() *counter {
	if len(r.lowest) == rankingSize {
		delete(r.byHash, r.lowest[0].hash)
		return r.lowest[0]
	}
	c := new(counter)
	heap.Push(&r.lowest, c)
	return c
}

// top returns at most n keys, the heaviest first.
func (r *ranking) top(n int) (list []Rank) {
	counters := slices.Clone(r.lowest)
	slices.SortFunc(counters, func(a, b *counter) int { return cmp.Compare(b.value-b.inherited, a.value-a.inherited) })
	for _, c := range counters[:min(n, len(counters))] {
		list = append(list, Rank{string(c.name), c.value - c.inherited})
	}
	return list
}

// counterHeap keeps the lowest counter first.
type counterHeap []*counter

// Len implements heap.Interface.
func (h counterHeap) Len() int { return len(h) }

// Less implements heap.Interface.
func (h counterHeap) Less(i, j int) bool { return h[i].value < h[j].value }

// Swap implements heap.Interface.
func (h counterHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = i, j
}

// Push implements heap.Interface.
func (h *counterHeap) Push(x any) {
	c := x.(*counter)
	c.index = len(*h)
	*h = append(*h, c)
}

// Pop implements heap.Interface.
func (h *counterHeap) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}
