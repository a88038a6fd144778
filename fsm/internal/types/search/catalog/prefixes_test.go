package catalog

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/keyspace"
)

func createWithPrefixes(t *testing.T, c *Catalog, name string, prefixes ...string) {
	args := bytes.Fields(fmt.Appendf(nil, "%s PREFIX %d", name, len(prefixes)))
	for _, prefix := range prefixes {
		args = append(args, []byte(prefix))
	}
	def, err := schema.Parse(append(args, bytes.Fields([]byte("SCHEMA t TEXT"))...))
	if err != nil {
		t.Fatal(err)
	}
	c.Create(def, 0)
}

// TestCovering compares the tree of prefixes with a scan of all indexes, and with a tree that has another history.
func TestCovering(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	word := func(maxLen int) (s string) {
		for range r.IntN(maxLen + 1) {
			s += string("ab\x00"[r.IntN(3)])
		}
		return s
	}
	var c Catalog
	for range 2000 {
		if name := fmt.Sprint(r.IntN(30)); c.Named(name) != nil {
			c.Drop(c.Named(name))
		} else {
			createWithPrefixes(t, &c, name, word(5), word(3))
		}
		key := []byte(word(7))
		want := slices.DeleteFunc(slices.Clone(c.All()), func(x *Index) bool { return !x.Definition().Covers(key) })
		got, work := c.Covering(key)
		decoded, _ := Decode(c.Encode())
		if _, decodedWork := decoded.Covering(key); !slices.Equal(got, want) || work != decodedWork {
			t.Fatalf("%q: got %d indexes for %d units; want %d for %d", key, len(got), work, len(want), decodedWork)
		}
	}
}

func TestOtherIndexesCostNothing(t *testing.T) {
	work := func(indexes int, key string) int64 {
		var c Catalog
		for i := range indexes {
			createWithPrefixes(t, &c, fmt.Sprint(i), fmt.Sprintf("doc%d:", i))
		}
		c.KeyChanged([]byte(key))
		return c.Update(keyspace.New(1), Limits{Level: call.LevelProduction})
	}
	for _, key := range []string{"unrelated", "doc0:a"} {
		if one, many := work(1, key), work(MaxIndexes, key); many > 3*one {
			t.Errorf("a change of %s takes %d units with one index, and %d with %d", key, one, many, MaxIndexes)
		}
	}
}
