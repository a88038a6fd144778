package scripts

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
)

// TestTree compares a tree with a map. It must stay balanced, and a change must not affect the earlier tree.
func TestTree(t *testing.T) {
	t.Parallel()
	var balanced func(n *tree[string]) bool
	balanced = func(n *tree[string]) bool {
		return n == nil || n.height-min(n.left.depth(), n.right.depth()) <= 2 && balanced(n.left) && balanced(n.right)
	}
	var now *tree[string]
	rnd, model := rand.New(rand.NewPCG(1, 2)), map[string]bool{}
	for i := range 3000 {
		before := now
		want := slices.Sorted(maps.Keys(model))
		key := strconv.Itoa(rnd.IntN(200))
		if rnd.IntN(2) == 0 {
			now, model[key] = now.with(key, key), true
		} else {
			now = now.without(key)
			delete(model, key)
		}
		_, found := now.get(key)
		if found != model[key] || now.len() != len(model) || !balanced(now) || !slices.Equal(before.appendValues(nil), want) {
			t.Fatalf("change %d, of key %s: the tree is wrong", i, key)
		}
	}
}
