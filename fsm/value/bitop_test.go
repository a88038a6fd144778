package value

import (
	"math/rand/v2"
	"testing"
)

// TestCombineCounting compares the operations that depend on how many sources have a bit with their definitions.
func TestCombineCounting(t *testing.T) {
	t.Parallel()
	rnd := rand.New(rand.NewPCG(5, 6))
	for round := range 300 {
		most := 40
		if round < 8 {
			most = 50_000 // several blocks of BitOne
		}
		op, sources, longest := BitDiff+BitOp(round%4), make([][]byte, 1+rnd.IntN(4)), 0
		for i := range sources {
			for range rnd.IntN(most) {
				sources[i] = append(sources[i], byte(rnd.Uint32()))
			}
			longest = max(longest, len(sources[i]))
		}
		got := op.Combine(sources)
		if len(got) != longest {
			t.Fatalf("got %d bytes, want %d", len(got), longest)
		}
		for at := range uint64(longest) * 8 {
			first, others := Bit(sources[0], at), uint64(0)
			for _, s := range sources[1:] {
				others += Bit(s, at)
			}
			want := [...]bool{BitDiff: first > others, BitDiff1: first == 0 && others > 0, BitAndOr: first*others > 0, BitOne: first+others == 1}
			if (Bit(got, at) == 1) != want[op] {
				t.Fatalf("round %d, operation %d: bit %d is wrong", round, op, at)
			}
		}
	}
}
