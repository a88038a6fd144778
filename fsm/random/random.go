// Package random generates numbers that depend on nothing but a seed, so that all nodes draw the same numbers.
package random

// Source is a sequence of random numbers that is determined by its initial value (splitmix64). It is not
// cryptographically secure.
type Source uint64

// Uint64 returns the next number.
func (s *Source) Uint64() uint64 {
	*s += 0x9e3779b97f4a7c15
	z := uint64(*s)
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

// IntN returns a number in [0, n), each with the same probability. n must be positive.
func (s *Source) IntN(n int) int {
	limit := -uint64(n) % uint64(n) // 2^64 mod n. Accepting values below it would bias the result towards small numbers
	for {
		if v := s.Uint64(); v >= limit {
			return int(v % uint64(n))
		}
	}
}

// These constants decide which is cheaper for Sample: looking up each picked element by its index, or visiting all elements.
const (
	minElementsPerPick = 16   // elements are looked up by index if at most one in this many is picked
	maxPicks           = 4096 // and if at most this many are picked, because the cost of finding an element grows with n
)

// FindsEach reports whether Sample, to pick count out of n elements, looks up each by its index instead of visiting all n.
func FindsEach(n, count int) bool { return count <= min(n/minElementsPerPick, maxPicks) }

// Sample picks count elements out of a collection of n, so that every subset is equally likely. count must not be greater than n. nth
// returns the element at an index in the collection's canonical order, and forEach visits all elements in that order until visit returns
// false.
func Sample[T any](s *Source, n, count int, nth func(i int) T, forEach func(visit func(T) bool)) []T {
	list := make([]T, 0, count)
	if FindsEach(n, count) {
		seen := make(map[int]bool, count)
		for len(list) < count {
			if i := s.IntN(n); !seen[i] {
				seen[i] = true
				list = append(list, nth(i))
			}
		}
		return list
	}
	forEach(func(v T) bool {
		if s.IntN(n) < count-len(list) {
			list = append(list, v)
		}
		n--
		return len(list) < count
	})
	return list
}
