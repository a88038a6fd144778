package vectorset

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/ordered"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/internal/types/search/vector"
)

func shapes() []shape {
	return []shape{
		{dim: 37, encoding: vector.Floats, m: 4},
		{dim: 5, inputDim: 9, encoding: vector.Bytes, m: 5},
		{dim: 7, encoding: vector.Bits, m: 4}, // many elements share a node
	}
}

func emptySet(sh shape) *set {
	s := newSet(sh)
	s.projection.fill(sh.inputDim)
	return s
}

// A change adds an element, or removes it if there are no numbers.
type change struct {
	name, attributes string
	numbers          []float32
}

// randomChange returns a change to one of span elements.
func randomChange(r *rand.Rand, sh shape, span int) change {
	c := change{name: fmt.Sprint(r.IntN(span)), attributes: []string{"", "{}"}[r.IntN(2)]}
	if r.IntN(3) > 0 {
		c.numbers = make([]float32, max(sh.dim, sh.inputDim))
	}
	if r.IntN(20) > 0 {
		for i := range c.numbers {
			c.numbers[i] = float32(r.Int32N(2001) - 1000)
		}
	}
	return c
}

func (c change) apply(s *set) (work int64) {
	old := s.find(c.name)
	if c.numbers == nil && old == nil {
		return 0
	}
	if c.numbers == nil {
		return s.remove(old)
	}
	numbers := slices.Clone(c.numbers)
	if s.projection != nil {
		numbers = s.projection.apply(numbers)
	}
	v, sc, _ := s.encode(numbers)
	return s.put(old, element{name: c.name, attributes: c.attributes, scale: sc}, v, 20)
}

// filled returns a set after n random changes.
func filled(sh shape, n int) *set {
	s, r := emptySet(sh), rand.New(rand.NewPCG(1, 2))
	for range n {
		randomChange(r, sh, n/2).apply(s)
	}
	return s
}

// TestModel compares a set with a map, and with twins that are copied in every way that there is.
func TestModel(t *testing.T) {
	const span = 300
	for _, sh := range shapes() {
		s, r := emptySet(sh), rand.New(rand.NewPCG(3, 4))
		model := map[string]string{}
		for round := range testsize.Of(6, 100) {
			loaded, _ := loadPayload(payloadOf(s))
			twins := map[string]*set{"loaded": loaded, "moved": moved(t, s, int64(round*round*500)), "copied": s.CopyTo(nil, nil).(*set)}
			frozen, before := s, payloadOf(s)
			checkFrozen := func() {
				if !bytes.Equal(payloadOf(frozen), before) {
					t.Error("a set has changed after Fork")
				}
			}
			var reader sync.WaitGroup
			reader.Go(checkFrozen)
			s = s.Fork(nil).(*set)
			for range span {
				c := randomChange(r, sh, span)
				if round%3 == 2 { // leaves many ids unused
					c.numbers = nil
				}
				model[c.name] = c.attributes
				if c.numbers == nil {
					delete(model, c.name)
				}
				work := c.apply(s)
				for name, twin := range twins {
					if twinWork := c.apply(twin); twinWork != work || twin.Bytes() != s.Bytes() {
						t.Fatalf("%+v, %s: %d units and %d bytes, want %d and %d", sh, name, twinWork, twin.Bytes(), work, s.Bytes())
					}
				}
			}
			reader.Wait()
			checkFrozen()
			for name, twin := range twins {
				if !bytes.Equal(payloadOf(twin), payloadOf(s)) {
					t.Fatalf("%+v: the %s set has developed differently", sh, name)
				}
			}
			got := map[string]string{}
			for e := range ordered.All(s.byNode) {
				got[e.name] = e.attributes
			}
			if !maps.Equal(got, model) || s.Len() != len(model) {
				t.Fatalf("%+v: the elements are %v, want %v", sh, got, model)
			}
			checkReciprocal(t, payloadOf(s))
		}
		checkUsable(t, s)
	}
}

// checkUsable checks that a set can be saved, searched, changed and emptied.
func checkUsable(t *testing.T, s *set) {
	t.Helper()
	payload := payloadOf(s)
	if loaded, ok := loadPayload(payload); !ok || !bytes.Equal(payloadOf(loaded), payload) {
		t.Fatal("the set does not survive saving and loading")
	}
	change{name: "new", numbers: slices.Repeat([]float32{1}, max(s.dim, s.inputDim))}.apply(s)
	found := 0
	for _, n := range s.graph.Nearest(vector.Search{Vector: s.zeroVector(), Count: s.Len()}, new(module.Tally)) {
		found += len(slices.Collect(s.elementsOf(n.Doc)))
	}
	if found != s.Len() {
		t.Errorf("a search finds %d of %d elements", found, s.Len())
	}
	for s.Len() > 0 {
		s.remove(s.nth(0))
	}
	if s.graph.Len() != 0 || s.elementBytes != 0 || s.withAttributes != 0 {
		t.Errorf("the empty set has %d nodes, %d bytes of elements and %d attributes", s.graph.Len(), s.elementBytes, s.withAttributes)
	}
}

// TestGoldenSets: vectors, graph and memory are the same on every CPU. They may change only with the feature level.
func TestGoldenSets(t *testing.T) {
	want := []uint32{0x40432e1e, 0x0e753eec, 0xfe2165f4}
	for i, sh := range shapes() {
		s := filled(sh, 600)
		if got := crc32.ChecksumIEEE(fmt.Append(payloadOf(s), s.Bytes())); got != want[i] {
			t.Errorf("%+v: the checksum is %#08x, want %#08x", sh, got, want[i])
		}
	}
}

// TestSharedNodeRises: a node with many elements gets the layers that some of them would have had.
func TestSharedNodeRises(t *testing.T) {
	s := emptySet(shape{dim: 1, encoding: vector.Bits, m: 4})
	for i := range 100 {
		change{name: fmt.Sprint(i), numbers: []float32{1}}.apply(s)
	}
	if s.graph.Len() != 1 || s.graph.Layers() < 3 {
		t.Errorf("%d nodes in %d layers, want 1 in at least 3", s.graph.Len(), s.graph.Layers())
	}
}

func TestTinyNumbers(t *testing.T) {
	s := emptySet(shape{dim: 2, encoding: vector.Bytes, m: 4})
	if v, sc, ok := s.encode([]float32{1e-44, 0}); !ok || v != s.zeroVector() || sc != zeroScale() {
		t.Errorf("got %q with %+v, want a zero vector", v.Blob(), sc)
	}
}
