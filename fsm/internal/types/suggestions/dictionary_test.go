package suggestions

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
)

func newMemory() *value.Memory { return keyspace.New(1).Memory() }

// A tally is a searchMeter without limits.
type tally struct{ module.Tally }

func (*tally) GrowWorkingMemory(_, _ int64) {}

// randomText draws from few letters, so that texts share prefixes. "é" and "è" begin with the same byte.
func randomText(r *rand.Rand, minLength int) string {
	letters := []rune("aAbéè")
	text := make([]rune, minLength+r.IntN(5))
	for i := range text {
		text[i] = letters[r.IntN(len(letters))]
	}
	return string(text)
}

// A model has the suggestions of a dictionary, by text.
type model map[string]suggestion

// change makes the same random change to the model and to d.
func (want model) change(r *rand.Rand, m *value.Memory, d *dictionary) {
	text := randomText(r, 1)
	if old, found := want[text]; found && r.IntN(3) > 0 {
		d.delete(m, old)
		delete(want, text)
		return
	}
	s := suggestion{text: text, score: float32(r.IntN(8) - 2)}
	if r.IntN(2) == 0 {
		s.payload = fmt.Append(nil, r.IntN(1000))
	}
	d.put(m, s, byScore)
	want[text] = s
}

func randomDictionary(seed uint64, changes int) (*dictionary, model) {
	r := rand.New(rand.NewPCG(seed, 1))
	m := newMemory()
	d := newDictionary(m)
	want := model{}
	for range changes {
		want.change(r, m, d)
	}
	return d, want
}

func contents(d *dictionary) model {
	all := model{}
	c := d.cursor()
	for s, ok := c.next(); ok; s, ok = c.next() {
		all[s.text] = s
	}
	return all
}

// checkTree checks the invariants of the nodes, and the totals.
func checkTree(t *testing.T, d *dictionary) {
	t.Helper()
	var check func(n *node)
	check = func(n *node) {
		for i, e := range n.edges {
			if e != edgeTo(e.to) || n.edgeFor(e.to.label) != i || e.to.label == "" || (!e.to.ends && len(e.to.edges) < 2) {
				t.Fatalf("the edge %+v to %+v is invalid", e, e.to)
			}
			check(e.to)
		}
	}
	check(d.root)
	all := contents(d)
	size := int64(bytesPerDictionary)
	for text, s := range all {
		size += s.bytes()
		if got, found, _ := d.find(text); !found || !reflect.DeepEqual(got, s) {
			t.Fatalf("find(%q) returns %+v", text, got)
		}
	}
	if d.Len() != len(all) || d.Bytes() != size {
		t.Fatalf("%d suggestions in %d bytes, want %d in %d", d.Len(), d.Bytes(), len(all), size)
	}
}

func TestChanges(t *testing.T) {
	for seed := range uint64(200) {
		d, want := randomDictionary(seed, 5*int(seed))
		checkTree(t, d)
		if got := contents(d); !reflect.DeepEqual(got, want) {
			t.Fatalf("seed %d: got %v, want %v", seed, got, want)
		}
		m := newMemory()
		for _, s := range want {
			d.delete(m, s)
		}
		checkTree(t, d)
		if len(d.root.edges) > 0 {
			t.Fatalf("seed %d: an empty dictionary has nodes", seed)
		}
	}
}

// TestViews: changes to a fork or a copy do not show in the original.
func TestViews(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	m := newMemory()
	d := newDictionary(m)
	want := model{}
	for range 100 {
		seen := d
		before := payloadOf(seen)
		copied := d.CopyTo(m, nil).(*dictionary)
		maps.Clone(want).change(r, m, copied)
		m.Freeze()
		d = d.Fork(m).(*dictionary)
		for range 20 {
			want.change(r, m, d)
		}
		if !bytes.Equal(payloadOf(seen), before) || !reflect.DeepEqual(contents(d), want) {
			t.Fatal("a change has reached the wrong dictionary")
		}
		checkTree(t, seen)
		m.Release(1)
	}
}

func levenshtein(a, b []rune) int {
	if len(a) == 0 || len(b) == 0 {
		return len(a) + len(b)
	}
	if a[0] == b[0] {
		return levenshtein(a[1:], b[1:])
	}
	return 1 + min(levenshtein(a[1:], b[1:]), levenshtein(a[1:], b), levenshtein(a, b[1:]))
}

// scores ranks every suggestion that matches, and returns the scores by text.
func (want model) scores(p prefix) map[string]float32 {
	scores := map[string]float32{}
	for _, s := range want {
		text := []rune(s.text)
		folded := []rune(strings.ToLower(s.text))
		edits := tooMany
		for n := 1; n <= len(text); n++ {
			edits = min(edits, levenshtein(folded[:n], p.folded))
		}
		if len(p.folded) == 0 {
			edits = int(p.maxEdits)
		}
		if p.isFullMatch(text) {
			s.score = fullMatchScore
		}
		if edits <= int(p.maxEdits) {
			scores[s.text] = p.rank(s.score, uint8(edits), len(text))
		}
	}
	return scores
}

func TestSearch(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for seed := range uint64(60) {
		d, all := randomDictionary(seed, 5*int(seed))
		for range 20 {
			p := newPrefix([]byte(randomText(r, 0)), r.IntN(2) == 0)
			limit := 1 + r.IntN(1<<r.IntN(8))
			scores := all.scores(p)
			want := slices.SortedFunc(maps.Values(scores), func(a, b float32) int { return cmp.Compare(b, a) })
			var got []float32
			for _, s := range d.search(p, limit, new(tally)) {
				if score, matches := scores[s.text]; !matches || score != s.score || !bytes.Equal(s.payload, all[s.text].payload) {
					t.Fatalf("seed %d, %+v: got %+v", seed, p, s)
				}
				delete(scores, s.text)
				got = append(got, s.score)
			}
			if !slices.Equal(got, want[:min(limit, len(want))]) {
				t.Fatalf("seed %d, %+v: got %v, want %d of %v", seed, p, got, limit, want)
			}
		}
	}
}

// TestSearchSkipsBranches: the first letter that a user types must not visit the whole dictionary, even if all scores are equal.
func TestSearchSkipsBranches(t *testing.T) {
	m := newMemory()
	d := newDictionary(m)
	for i := range 50_000 {
		d.put(m, suggestion{text: fmt.Sprint("item ", i), score: 1}, byScore)
	}
	var work tally
	results := d.search(newPrefix([]byte("i"), true), defaultResults, &work)
	if len(results) != defaultResults || work.Tally > 5000 {
		t.Errorf("%d results take %d units", len(results), work.Tally)
	}
}
