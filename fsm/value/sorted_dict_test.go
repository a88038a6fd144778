package value

import (
	"bytes"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/arena"
)

// sortedModel is a model of a sorted set. It maps members to scores.
type sortedModel map[string]float64

// order returns the members in the order of a sorted set.
func (m sortedModel) order() []string {
	members := make([]string, 0, len(m))
	for member := range m {
		members = append(members, member)
	}
	slices.SortFunc(members, func(a, b string) int {
		switch {
		case m[a] < m[b]:
			return -1
		case m[a] > m[b]:
			return 1
		}
		return strings.Compare(a, b)
	})
	return members
}

// randomScore returns one of a few scores, so that they repeat, and sometimes any number.
func randomScore(r *rand.Rand) float64 {
	switch r.IntN(6) {
	case 0:
		return r.NormFloat64() * math.Pow10(r.IntN(600)-300)
	case 1:
		return []float64{math.Inf(1), math.Inf(-1), 0, math.Copysign(0, -1), math.MaxFloat64, 5e-324, 1 << 53, 1e17, 1e16, 0.1}[r.IntN(10)]
	}
	return float64(r.IntN(40) - 20)
}

// checkSortedDict fails the test unless a SortedDict has the expected members and scores, and valid nodes.
func checkSortedDict(t testing.TB, m *Memory, z *SortedDict, want sortedModel) {
	t.Helper()
	order := want.order()
	if z.Len() != len(want) || z.ranks.len() != len(want) {
		t.Fatalf("got %d members, and %d in the nodes, want %d", z.Len(), z.ranks.len(), len(want))
	}
	if z.ranks.root != nil {
		checkNode(t, z.ranks.root, true)
	}
	i := 0
	z.Range(m.Arena, 0, z.Len(), false, func(member []byte, score float64) bool {
		if string(member) != order[i] || score != want[order[i]] {
			t.Fatalf("rank %d: got %.40q with score %g, want %.40q with %g", i, member, score, order[i], want[order[i]])
		}
		if got, ok := z.Score(m, member); !ok || got != score {
			t.Fatalf("Score(%.40q) = %g, but Range returned %g", member, got, score)
		}
		if i%7 == 0 {
			if rank, ok := z.Rank(m, member); !ok || rank != i {
				t.Fatalf("Rank(%.40q) = %d, want %d", member, rank, i)
			}
			if got, s := z.Nth(m, i); !bytes.Equal(got, member) || s != score {
				t.Fatalf("Nth(%d) = %.40q", i, got)
			}
		}
		i++
		return true
	})
	if i != len(want) {
		t.Fatalf("Range returned %d members of %d", i, len(want))
	}
}

// checkNode fails the test if the counts and sizes in a node or below it are wrong. It returns the depth of the
// tree below the node.
func checkNode(t testing.TB, n *rankNode, root bool) (depth int) {
	t.Helper()
	if n.width() == 0 || n.width() >= rankWidth || cap(n.entries) > rankWidth || cap(n.children) > 2*rankWidth ||
		(n.children != nil && n.entries != nil) || root && len(n.children) == 1 {
		t.Fatalf("got a node with %d entries (capacity %d) and %d children", len(n.entries), cap(n.entries), len(n.children))
	}
	for i := range n.children {
		k := &n.children[i]
		if *k != childOf(k.node) {
			t.Fatalf("the data of a child is wrong in its parent: %v", *k)
		}
		if d := checkNode(t, k.node, false); i > 0 && d != depth {
			t.Fatal("got leaves at different depths")
		} else {
			depth = d
		}
	}
	return depth + 1
}

// memberOrLong returns one of a few hundred members, so that they repeat, and sometimes a very long one.
func memberOrLong(r *rand.Rand, pairs []string) []byte {
	if r.IntN(50) == 0 {
		return bytes.Repeat([]byte{'a' + byte(r.IntN(3))}, maxInCell+r.IntN(3)-1)
	}
	return randomHashField(r, pairs)
}

// changeSortedDict makes the same random changes to a SortedDict and its model.
func changeSortedDict(t testing.TB, r *rand.Rand, pairs []string, m *Memory, z *SortedDict, model sortedModel, n int) {
	t.Helper()
	for range n {
		member := memberOrLong(r, pairs)
		_, had := model[string(member)]
		switch {
		case r.IntN(4) == 0:
			if z.Delete(m, member) != had {
				t.Fatalf("Delete(%.40q) returned %v", member, !had)
			}
			delete(model, string(member))
		case r.IntN(60) == 0:
			order := model.order()
			from := r.IntN(len(order) + 1)
			to := min(len(order), from+r.IntN(30))
			z.DeleteRange(m, from, to)
			for _, member := range order[from:to] {
				delete(model, member)
			}
		default:
			score := randomScore(r)
			if z.Set(m, member, score) == had {
				t.Fatalf("Set(%.40q) returned %v", member, had)
			}
			model[string(member)] = score
		}
	}
}

// TestSortedDictModel makes random changes to a SortedDict and a map, and compares them. Meanwhile another
// goroutine reads a view.
func TestSortedDictModel(t *testing.T) {
	t.Parallel()
	r, pairs := newRand(t), colliding()
	m := NewMemory(arena.New(), testSeed)
	z, model := NewSortedDict(&m), sortedModel{}
	for range 30 {
		changeSortedDict(t, r, pairs, &m, z, model, 150)
		checkSortedDict(t, &m, z, model)
		cells := m.Freeze()
		old, was, order := z, map[string]float64{}, model.order()
		maps.Copy(was, model)
		seen := make(chan error, 1)
		go func() { seen <- sameSortedDict(old, cells, order, was) }()
		z = z.Writable(&m)
		if z == old || z.Writable(&m) != z {
			t.Fatal("Writable must return a clone of a SortedDict in a view, and the clone itself after that")
		}
		changeSortedDict(t, r, pairs, &m, z, model, 150)
		checkSortedDict(t, &m, z, model)
		if err := <-seen; err != nil {
			t.Fatal(err)
		}
		if err := sameSortedDict(old, cells, order, was); err != nil {
			t.Fatal(err)
		}
		if _, done := old.FreeSome(&m, 1); !done {
			t.Fatal("the old SortedDict did not leave its cells to its clone")
		}
		for m.Release(7) {
			continue
		}
		checkSortedDict(t, &m, z, model)
		if n := m.Arena.Stats().Cells; n != int64(len(model)) {
			t.Fatalf("got %d cells for %d members", n, len(model))
		}
	}
	c := z.CopyTo(&m, m.Arena).(*SortedDict)
	checkSortedDict(t, &m, c, model)
	if c.Bytes() != z.Bytes() {
		t.Errorf("got %d bytes, but %d for a copy", z.Bytes(), c.Bytes())
	}
	c.Free(&m)
	z.Free(&m)
	if m.Arena.Stats().Cells != 0 {
		t.Fatal("there are still cells after the SortedDicts were freed")
	}
}

// sameSortedDict returns an error unless a view has the expected members and scores. It may run in another
// goroutine, and reads the view from the highest rank down.
func sameSortedDict(z *SortedDict, cells Cells, order []string, scores map[string]float64) (err error) {
	i := len(order)
	z.Range(cells, 0, z.Len(), true, func(member []byte, score float64) bool {
		i--
		if i < 0 || order[i] != string(member) || scores[order[i]] != score {
			err = fmt.Errorf("the view has changed: got member %.40q with %g at rank %d", member, score, i)
		}
		return err == nil
	})
	if err == nil && i != 0 {
		err = fmt.Errorf("the view has changed: %d members are missing", i)
	}
	return err
}

// TestSortedDictInsertionOrders adds members in orders in which each goes to an end or to the middle of a
// SortedDict. At least half of the leaves' memory must be used afterwards. Then it deletes them all.
func TestSortedDictInsertionOrders(t *testing.T) {
	t.Parallel()
	const n = 40000
	for name, score := range map[string]func(i int) float64{
		"rising":  func(i int) float64 { return float64(i) },
		"falling": func(i int) float64 { return float64(-i) },
		"inwards": func(i int) float64 { return float64((1 - 2*(i%2)) * (n - i)) },
		"onwards": func(i int) float64 { return float64((1 - 2*(i%2)) * i) },
	} {
		t.Run(name, func(t *testing.T) {
			m := NewMemory(arena.New(), testSeed)
			z, model := NewSortedDict(&m), sortedModel{}
			for i := range n {
				member := fmt.Sprint(i)
				z.Set(&m, []byte(member), score(i))
				model[member] = score(i)
			}
			checkSortedDict(t, &m, z, model)
			if used := float64(n*16) / float64(leafBytes(z.ranks.root)); used < 0.49 {
				t.Errorf("only a share of %.2f of the leaves' memory is used", used)
			}
			for n := z.Len(); n > 0; n = z.Len() {
				z.DeleteRange(&m, n/3, n/3+(n+1)/2)
				if z.ranks.root != nil {
					checkNode(t, z.ranks.root, true)
				}
			}
			if z.ranks.root != nil || m.Arena.Stats().Cells != 0 {
				t.Error("a SortedDict without members still has memory")
			}
		})
	}
}

// leafBytes returns the size of all entries below a node, including unused ones.
func leafBytes(n *rankNode) int {
	bytes := 16 * cap(n.entries)
	for i := range n.children {
		bytes += leafBytes(n.children[i].node)
	}
	return bytes
}

// TestSortedDictDefragment deletes nine of ten members. Defragment must then release at least half of the memory.
func TestSortedDictDefragment(t *testing.T) {
	t.Parallel()
	r := newRand(t)
	m := NewMemory(arena.New(), testSeed)
	z, model := NewSortedDict(&m), sortedModel{}
	for i := range 60000 {
		member := fmt.Sprintf("member %d", i)
		z.Set(&m, []byte(member), float64(i%100))
		model[member] = float64(i % 100)
	}
	for i := range 60000 {
		if member := fmt.Sprintf("member %d", i); r.IntN(10) > 0 {
			z.Delete(&m, []byte(member))
			delete(model, member)
		}
	}
	before := m.Arena.Stats().Mapped
	for from, more := uint32(0), true; more; {
		from, more = z.Defragment(&m, from, 100)
	}
	if after := m.Arena.Stats().Mapped; after > before/2 {
		t.Errorf("got %d bytes of memory, %d before", after, before)
	}
	checkSortedDict(t, &m, z, model)
}

// FuzzSortedDict makes random changes with arbitrary seeds, and compares a SortedDict with a map.
func FuzzSortedDict(f *testing.F) {
	f.Add(uint64(1), uint64(2))
	pairs := colliding()
	f.Fuzz(func(t *testing.T, a, b uint64) {
		r := rand.New(rand.NewPCG(a, b))
		m := NewMemory(arena.New(), testSeed)
		z, model := NewSortedDict(&m), sortedModel{}
		for range 4 {
			changeSortedDict(t, r, pairs, &m, z, model, 200)
			checkSortedDict(t, &m, z, model)
		}
	})
}

func BenchmarkSortedDict(b *testing.B) {
	const n = 1 << 20
	m := NewMemory(arena.New(), testSeed)
	z := NewSortedDict(&m)
	r := rand.New(rand.NewPCG(1, 2))
	members := make([][]byte, n)
	for i := range members {
		members[i] = fmt.Appendf(nil, "member:%09d", i)
		z.Set(&m, members[i], r.Float64()*n)
	}
	held := m.Arena.Stats().Live + int64(z.dict.table.Bytes()+leafBytes(z.ranks.root))
	b.Logf("%d bytes for each member, Bytes returns %d", held/n, z.Bytes()/n)
	at := func(i int) []byte { return members[i*40503&(n-1)] }
	b.Run("Set/other score", func(b *testing.B) {
		for i := 0; b.Loop(); i++ {
			z.Set(&m, at(i), r.Float64()*n)
		}
	})
	b.Run("Delete+Set", func(b *testing.B) {
		for i := 0; b.Loop(); i++ {
			z.Delete(&m, at(i))
			z.Set(&m, at(i), r.Float64()*n)
		}
	})
	b.Run("Rank", func(b *testing.B) {
		for i := 0; b.Loop(); i++ {
			z.Rank(&m, at(i))
		}
	})
	b.Run("Nth", func(b *testing.B) {
		for i := 0; b.Loop(); i++ {
			z.Nth(&m, i*40503&(n-1))
		}
	})
}
