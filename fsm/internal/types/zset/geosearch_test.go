package zset

import (
	"slices"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/call"
)

// TestGeoSortCountsComparisons searches for the nearest points, which are in an order in which sorting compares
// each with a large part of the others. The comparisons must count as work, and not only the number of points.
// Otherwise a search among a million points could stop all nodes for minutes.
func TestGeoSortCountsComparisons(t *testing.T) {
	t.Parallel()
	const places = 2000
	distances, compared := slowestOrder(places)
	if compared < places*places/20 {
		t.Fatalf("sorting needed only %d comparisons, too few for this test", compared)
	}
	for level := uint64(call.LevelBoundedWork); level <= call.LevelSafeguards; level++ {
		found := make([]geoPoint, places)
		for i := range found {
			found[i].distance = float64(distances[i])
		}
		ctx := &call.Context{Writing: true, State: &call.State{Level: level}, Budget: call.UnboundedWork}
		sortPoints(ctx, found, 1, places-1)
		want := 0
		if level >= call.LevelAllWork {
			want = compared / geoCompares
		}
		if counted := call.UnboundedWork - ctx.Budget; counted != int64(want) {
			t.Errorf("level %d, %d comparisons: counted %d units of work, want %d", level, compared, counted, want)
		}
	}
}

// slowestOrder returns an order of the numbers below n for which partialSort is slow, and the number of
// comparisons that it needs. It chooses the numbers as late as possible while partialSort runs, so that each pivot
// becomes one of the smallest remaining numbers (M. D. McIlroy, "A Killer Adversary for Quicksort", 1999).
func slowestOrder(n int) (numbers []int, compared int) {
	numbers = slices.Repeat([]int{n}, n) // n means that the number is not chosen yet; it is greater than all chosen ones
	places := make([]int, n)
	for i := range places {
		places[i] = i
	}
	next, pivot := 0, 0
	choose := func(place int) {
		numbers[place] = next
		next++
	}
	partialSort(places, func(a, b *int) int {
		compared++
		if numbers[*a] == n && numbers[*b] == n {
			if *a == pivot {
				choose(*a)
			} else {
				choose(*b)
			}
		}
		if numbers[*a] == n {
			pivot = *a
		} else if numbers[*b] == n {
			pivot = *b
		}
		return numbers[*a] - numbers[*b]
	}, 0, n-2)
	for place := range numbers {
		if numbers[place] == n {
			choose(place)
		}
	}
	return numbers, compared
}
