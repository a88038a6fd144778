package stream

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/fsm/arena"
	"github.com/redraftdb/redraft/fsm/value"
)

// TestIndexModel makes random changes to an index and to a map, and compares them. Some changes are made while
// there is a view.
func TestIndexModel(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 24))
	for range 30 {
		m := value.NewMemory(arena.New(), 1)
		x := newIndex(func(p *Pending) ID { return p.ID })
		want := map[ID]uint64{}
		var view index[Pending]
		var seen map[ID]uint64
		span, deletes := 1+rnd.Uint64N(3000), rnd.IntN(3)
		for step := range uint64(4000) {
			id := ID{MS: rnd.Uint64N(span)}
			if rnd.IntN(2) == 0 {
				id = ID{MS: 5000 + step} // in order
			}
			if rnd.IntN(4) < deletes {
				id = ID{MS: rnd.Uint64N(span)}
				p, ok := x.delete(&m, Pending{ID: id})
				if count, there := want[id]; ok != there || p.DeliveryCount != count {
					t.Fatalf("delete %v: got %v, %v", id, p, ok)
				}
				delete(want, id)
			} else {
				old, replaced := x.set(&m, Pending{ID: id, DeliveryCount: step})
				if count, there := want[id]; replaced != there || old.DeliveryCount != count {
					t.Fatalf("set %v: got %v, %v", id, old, replaced)
				}
				want[id] = step
			}
			if step%500 == 0 {
				checkIndex(t, &x, want, ID{MS: rnd.Uint64N(2 * span)})
				if seen != nil {
					checkIndex(t, &view, seen, ID{})
					m.Release(1)
				}
				m.Freeze()
				view, seen = x, maps.Clone(want)
				x = view.fork()
			}
		}
		checkIndex(t, &x, want, ID{})
		c := x.copyTo(&m)
		checkIndex(t, &c, want, ID{})
	}
}

// checkIndex fails the test unless an index has the expected entries, in order, and not too many blocks. from is
// where it begins to read them.
func checkIndex(t *testing.T, x *index[Pending], want map[ID]uint64, from ID) {
	t.Helper()
	var ids, got []ID
	for id, count := range want {
		if p, ok := x.get(Pending{ID: id}); !ok || p.DeliveryCount != count {
			t.Fatalf("get %v: got %v, %v", id, p, ok)
		}
		if id.Compare(from) >= 0 {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, ID.Compare)
	x.ascend(Pending{ID: from}, func(p Pending) bool {
		got = append(got, p.ID)
		return true
	})
	if !slices.Equal(got, ids) || x.len != len(want) {
		t.Fatalf("got %d items: %v, want %v", x.len, got, ids)
	}
	if last, ok := x.last(); ok != (len(want) > 0) || len(ids) > 0 && last.ID != ids[len(ids)-1] {
		t.Fatalf("last: got %v, want the last of %v", last, ids)
	}
	n := x.blocks.Len()
	if most := 2 + 8*len(want)/blockItems; n > most {
		t.Fatalf("got %d blocks for %d items, which is too many", n, len(want))
	}
}
