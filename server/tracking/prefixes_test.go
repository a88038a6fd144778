package tracking

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// randomText returns a short text of only two letters, so that many texts are prefixes of others.
func randomText(rnd *rand.Rand) string {
	b := make([]byte, rnd.IntN(6))
	for i := range b {
		b[i] = 'a' + byte(rnd.IntN(2))
	}
	return string(b)
}

// TestPrefixSet compares the prefixes that a prefixSet finds for random keys with those found by trying each.
func TestPrefixSet(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 0))
	for range 300 {
		var set prefixSet
		texts := map[string]bool{}
		for range rnd.IntN(5) {
			var more []string
			for range rnd.IntN(5) {
				more = append(more, randomText(rnd))
			}
			slices.Sort(more)
			more = slices.Compact(more)
			set = set.with(more)
			for i, p := range set.find(more) {
				texts[more[i]] = true
				if p.text != more[i] {
					t.Fatalf("find returned the prefix %[2]q for %[1]q", more[i], p.text)
				}
			}
		}
		for _, p := range set.all {
			if rnd.IntN(3) == 0 {
				delete(texts, p.text)
			} else {
				p.clients = []*Client{nil}
			}
		}
		set = set.used()
		for range 20 {
			key := randomText(rnd) + randomText(rnd)
			var got, want []string
			set.match([]byte(key), func(p *prefix) { got = append(got, p.text) })
			for n := len(key); n >= 0; n-- {
				if texts[key[:n]] {
					want = append(want, key[:n])
				}
			}
			if !slices.Equal(got, want) {
				t.Fatalf("%q has the prefixes %q, want %q", key, got, want)
			}
		}
	}
}

// TestOverlap compares Overlap with a comparison of each pair.
func TestOverlap(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 0))
	common := func(a, b string) bool { return strings.HasPrefix(a, b) || strings.HasPrefix(b, a) }
	slow := func(old, texts []string) string {
		for i, p := range texts {
			for _, other := range old {
				if common(p, other) {
					return fmt.Sprint(p, " existing ", other, " true")
				}
			}
			for _, other := range texts[i+1:] {
				if common(p, other) {
					return fmt.Sprint(p, " added ", other, " true")
				}
			}
		}
		return "   false"
	}
	for range 20_000 {
		var old, texts []string
		if rnd.IntN(4) == 0 {
			old = append(old, "")
		}
		for range rnd.IntN(5) {
			if text := randomText(rnd); text != "" && slow(nil, append(slices.DeleteFunc(slices.Clone(old), func(s string) bool { return s == "" }), text)) == "   false" {
				old = append(old, text)
			}
		}
		slices.Sort(old)
		for range rnd.IntN(5) {
			texts = append(texts, randomText(rnd))
		}
		p, other, existing, found := Overlap(old, texts)
		kind := ""
		switch {
		case existing:
			kind = "existing"
		case found:
			kind = "added"
		}
		if got, want := fmt.Sprint(p, " ", kind, " ", other, " ", found), slow(old, texts); got != want {
			t.Fatalf("Overlap of %q with %q returned %s, want %s", texts, old, got, want)
		}
	}
}
