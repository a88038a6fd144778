package slots

import (
	"encoding/json"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

// randomSet returns a set and the same slots as a map. Many of its ranges begin or end near the boundary of a word.
func randomSet(r *rand.Rand) (s Set, model map[int]bool) {
	model = map[int]bool{}
	for range r.IntN(6) {
		first := min(max(0, 64*[]int{0, 1, 2, 3, 254, 255, 256}[r.IntN(7)]+r.IntN(5)-2), Count-1)
		last := min(first+[]int{0, 1, 62, 63, 64, 200}[r.IntN(6)], Count-1)
		s = s.Union(Range(first, last))
		for slot := first; slot <= last; slot++ {
			model[slot] = true
		}
	}
	return s, model
}

// requireSlots fails the test unless every way to look at s shows the slots of a model.
func requireSlots(t *testing.T, s Set, model map[int]bool) {
	t.Helper()
	want := slices.Sorted(maps.Keys(model))
	if got := slices.Collect(s.Slots()); !slices.Equal(got, want) || s.Len() != len(want) || s.IsEmpty() != (len(want) == 0) {
		t.Fatalf("got %v with length %d, want %v", got, s.Len(), want)
	}
	var inRanges []int
	for first, last := range s.Ranges() {
		if model[first-1] || model[last+1] {
			t.Fatalf("the range %d-%d of %s is not whole", first, last, s)
		}
		for slot := first; slot <= last; slot++ {
			inRanges = append(inRanges, slot)
		}
	}
	if !slices.Equal(inRanges, want) {
		t.Fatalf("the ranges have %v, want %v", inRanges, want)
	}
	for _, slot := range []int{0, 1, 63, 64, 65, 127, 128, 5000, Count - 65, Count - 64, Count - 1} {
		i, has := slices.BinarySearch(want, slot)
		if next, ok := s.Next(slot); s.Has(slot) != has || ok != (i < len(want)) || ok && next != want[i] {
			t.Fatalf("%s at slot %d: Has is %t, and Next %d, %t", s, slot, s.Has(slot), next, ok)
		}
	}
	if parsed, err := Parse(s.String()); err != nil || parsed != s {
		t.Fatalf("%s was read as %s, with error %v", s, parsed, err)
	}
}

func TestAgainstMap(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(1, 2))
	for range 300 {
		a, inA := randomSet(r)
		b, inB := randomSet(r)
		union, both, onlyA := maps.Clone(inA), maps.Clone(inA), maps.Clone(inA)
		maps.Copy(union, inB)
		maps.DeleteFunc(both, func(slot int, _ bool) bool { return !inB[slot] })
		maps.DeleteFunc(onlyA, func(slot int, _ bool) bool { return inB[slot] })
		requireSlots(t, a.Union(b), union)
		requireSlots(t, a.Intersect(b), both)
		requireSlots(t, a.Minus(b), onlyA)
		requireSlots(t, a, inA)
	}
}

func TestText(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		set  Set
		json string
	}{{Set{}, `""`}, {All(), `"0-16383"`}, {Range(0, 5460).Union(Range(6000, 6000)), `"0-5460,6000"`}} {
		got := Range(7, 7)
		if b, err := json.Marshal(c.set); err != nil || string(b) != c.json {
			t.Errorf("got %s and error %v, want %s", b, err, c.json)
		}
		if err := json.Unmarshal([]byte(c.json), &got); err != nil || got != c.set {
			t.Errorf("%s was read as %s, with error %v", c.json, got, err)
		}
	}
	for _, text := range []string{",", "1,", "-1", "1-", "16384", "0-16384", "2-1", "2,1", "1,1", "0-5,5-9", "1-2-3", "a", " 1", "1--2"} {
		if s, err := Parse(text); err == nil || !s.IsEmpty() {
			t.Errorf("%q was read as %q, with error %v", text, s, err)
		}
	}
}
