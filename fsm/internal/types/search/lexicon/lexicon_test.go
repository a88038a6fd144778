package lexicon

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/fsm/wire"
)

// TestListsAgainstMap also checks that a change leaves the older value as it was.
func TestListsAgainstMap(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	var lists Lists
	model := map[pair]bool{}
	for range 1000 {
		old, oldBytes := lists, string(lists.Append(nil))
		p := pair{fmt.Sprint("list", rnd.IntN(3)), fmt.Sprint(rnd.IntN(60))}
		if rnd.IntN(3) == 0 {
			lists = lists.Without(p.name, p.word, p.word)
			delete(model, p)
		} else {
			lists = lists.With(p.name, p.word, p.word)
			model[p] = true
		}
		var want []string
		var bytes int64
		for other := range maps.Keys(model) {
			bytes += WordBytes(other.name, other.word)
			if other.name == p.name {
				want = append(want, other.word)
			}
		}
		slices.Sort(want)
		r := wire.NewReader(lists.Append(nil))
		for _, l := range []Lists{lists, ReadLists(&r)} {
			got := slices.Collect(l.Words(p.name))
			if !slices.Equal(got, want) || l.Bytes() != bytes || l.Len() != len(model) || l.Has(p.name, p.word) != model[p] {
				t.Fatalf("after %v: got %v and %d bytes, want %v and %d", p, got, l.Bytes(), want, bytes)
			}
		}
		if !r.Done() || string(old.Append(nil)) != oldBytes {
			t.Fatalf("%v has changed the older value, or the encoding has bytes left", p)
		}
	}
}

func TestSynonyms(t *testing.T) {
	s := Synonyms{}.With("b", "boy", "child").With("a", "child")
	const encoded = "\x01\x01a\x05child" + "\x02\x01b\x03boy\x05child" + "\x00"
	for _, s := range []Synonyms{s, NewSynonyms(s.Groups())} {
		groups := slices.Collect(s.Words().Words("child"))
		if !slices.Equal(groups, []string{"a", "b"}) || string(s.Groups().Append(nil)) != encoded {
			t.Errorf("got the groups %q, and the bytes %q", groups, s.Groups().Append(nil))
		}
	}
}
