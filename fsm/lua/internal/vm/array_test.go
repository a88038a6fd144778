package vm

import (
	"maps"
	"math/rand/v2"
	"testing"

	lua "github.com/yuin/gopher-lua"
)

// TestPut compares tables with maps, for keys around the boundary between near and far ones.
func TestPut(t *testing.T) {
	t.Parallel()
	for seed := range uint64(200) {
		rnd := rand.New(rand.NewPCG(seed, 0))
		table := NewTable(0, 0)
		want := map[lua.LValue]lua.LValue{}
		spread := 50 << (seed % 10)
		for i := range 1 << rnd.IntN(12) {
			key := lua.LNumber(nearBase - 10 + rnd.IntN(spread))
			if rnd.IntN(4) == 0 {
				delete(want, key)
				Put(table, key, lua.LNil)
			} else {
				want[key] = lua.LNumber(i)
				Put(table, key, want[key])
			}
			if after := lua.LNumber(len(TableOf(table).Array) + 1); want[after] != nil {
				t.Fatalf("seed %d: the array ends before the key %v", seed, after)
			}
		}
		for i := range TableOf(table).Array {
			if _, found := TableOf(table).Position(lua.LNumber(i + 1)); found {
				t.Fatalf("seed %d: the key %d is in both parts", seed, i+1)
			}
		}
		if got := maps.Collect(All(table)); !maps.Equal(got, want) {
			t.Fatalf("seed %d: got %v, want %v", seed, got, want)
		}
	}
}
