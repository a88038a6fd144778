package hotspots

import (
	"bytes"
	"strconv"
	"testing"
)

// TestRankingAmongManyKeys: keys that get busy when all counters are in use must come first, and no weight may be too high.
func TestRankingAmongManyKeys(t *testing.T) {
	t.Parallel()
	r := newRanking()
	for i := range 100_000 {
		r.add([]byte(strconv.Itoa(i)), 10)
		if i >= 50_000 && i%100 == 0 {
			r.add([]byte("warm"), 10)
			r.add([]byte("hot"), 20)
		}
	}
	if top := r.top(3); top[0] != (Rank{"hot", 10_000}) || top[1] != (Rank{"warm", 5000}) || top[2].Weight != 10 {
		t.Errorf("the heaviest keys are %v", top)
	}
	if len(r.byHash) != rankingSize || len(r.lowest) != rankingSize {
		t.Errorf("%d keys have %d counters, want %d", len(r.byHash), len(r.lowest), rankingSize)
	}
}

// TestRankingOfLongKeys: long keys are cut, but counted apart.
func TestRankingOfLongKeys(t *testing.T) {
	t.Parallel()
	r, long := newRanking(), bytes.Repeat([]byte("k"), 2*maxName)
	r.add(long, 2)
	r.add(long[1:], 1)
	if top := r.top(3); len(top) != 2 || top[0] != (Rank{string(long[:maxName]), 2}) {
		t.Errorf("the heaviest keys are %v", top)
	}
}
