package maxmemory

import (
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/eviction"
)

// ring returns a map with a data group for each size but the first, which is that of group 0. Group i is on the nodes i, i+1 and i+2.
func ring(sizes ...int64) *clustermap.Map {
	m := &clustermap.Map{}
	for i, size := range sizes {
		g := clustermap.Group{Number: i, Status: clustermap.Status{Bytes: size}}
		for j := 0; j < 3 && i > 0; j++ {
			g.Members = append(g.Members, strconv.Itoa((i-1+j)%(len(sizes)-1)+1))
		}
		m.Groups = append(m.Groups, g)
	}
	return m
}

func reported(g *clustermap.Group) int64 { return g.Status.Bytes }

func TestShare(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		what              string
		sizes             []int64
		group             int
		room, share, free int64
	}{
		{"alone", []int64{0, 10, 0, 0}, 1, 90, 90, 80},
		{"equal groups", []int64{0, 40, 40, 40}, 1, 90, 30, -30},
		{"small beside large", []int64{0, 5, 100, 100}, 1, 90, 30, -115},
		{"large beside small", []int64{0, 100, 5, 5}, 1, 90, 80, -20},
		{"other databases count", []int64{20, 100, 5, 5}, 1, 90, 60, -40},
		{"the leader has no copy of the large group", []int64{0, 50, 0, 60, 0, 0, 0}, 1, 90, 45, -20},
		{"no member has the large group", []int64{0, 50, 0, 0, 200, 0, 0}, 1, 90, 90, 40},
		{"group 0 is on all nodes", []int64{50, 0, 0, 0, 30, 0, 0}, 0, 90, 60, 10},
		{"only group 0", []int64{50}, 0, 90, 90, 40},
		{"no room", []int64{0, 0, 0, 0}, 1, -1, -1, -1},
	} {
		m := ring(c.sizes...)
		if share, free := Share(m, m.Group(c.group), c.room, reported); share != c.share || free != c.free {
			t.Errorf("%s: share %d and free %d, want %d and %d", c.what, share, free, c.share, c.free)
		}
	}
}

// TestSharesFit: once every group is within its share, every node is within its room. No group shrinks unless one of its members is full.
func TestSharesFit(t *testing.T) {
	t.Parallel()
	const room = 1000
	for seed := range uint64(500) {
		random := rand.New(rand.NewPCG(seed, 0))
		sizes := make([]int64, 4+random.IntN(8))
		for i := range sizes {
			sizes[i] = random.Int64N(2*room) >> random.IntN(6)
		}
		m := ring(sizes...)
		for _, i := range random.Perm(len(sizes)) {
			g := &m.Groups[i]
			share, free := Share(m, g, room, reported)
			if free >= 0 && share < g.Status.Bytes || share < room/4 {
				t.Fatalf("seed %d: group %d of %v has the share %d, with %d free", seed, i, sizes, share, free)
			}
			g.Status.Bytes = min(g.Status.Bytes, share)
		}
		if _, free := Share(m, &m.Groups[0], room, reported); free < 0 {
			t.Fatalf("seed %d: after %v a node is %d over its room", seed, sizes, -free)
		}
	}
}

func TestAdmits(t *testing.T) {
	t.Parallel()
	for policy, want := range map[eviction.Policy][3]bool{
		eviction.NoEviction: {true, false, false}, eviction.VolatileLRU: {true, true, false}, eviction.AllKeysLRU: {true, true, true},
	} {
		if got := [3]bool{Admits(policy, 80, 0), Admits(policy, 80, -10), Admits(policy, 80, -11)}; got != want {
			t.Errorf("policy %d: %v, want %v", policy, got, want)
		}
	}
}
