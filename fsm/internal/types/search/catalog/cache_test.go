package catalog

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
)

// saved is what a snapshot has of two indexes.
type saved struct {
	db              *keyspace.Database
	definitions     []byte
	contents, cache [][]byte
}

// saveIndexes indexes documents that have the given word, and saves them as the state with the given name.
func saveIndexes(t *testing.T, word, stateName string) saved {
	var c Catalog
	for _, text := range []string{"a SKIPINITIALSCAN SCHEMA t TEXT", "b SKIPINITIALSCAN SCHEMA t TAG"} {
		def, err := schema.Parse(bytes.Fields([]byte(text)))
		if err != nil {
			t.Fatal(err)
		}
		c.Create(def, 0)
	}
	s := saved{db: keyspace.New(1), definitions: c.Encode()}
	for i := range 20 {
		key := fmt.Append(nil, "key", i)
		h := value.NewHash(s.db.Memory())
		h.Set([]byte("t"), fmt.Append(nil, word, " number", i), value.HashLimits{})
		s.db.PutHash(key, h, 0)
		c.KeyChanged(key)
	}
	c.Update(s.db, Limits{Room: 1 << 30})
	c.SaveContents(func(piece []byte) { s.contents = append(s.contents, bytes.Clone(piece)) })
	s.cache = cachePieces(&c, stateName)
	return s
}

func cachePieces(c *Catalog, stateName string) (pieces [][]byte) {
	c.SaveCache([]byte(stateName), func(piece []byte) { pieces = append(pieces, bytes.Clone(piece)) })
	return pieces
}

// TestDamagedCacheIsNotUsed: whatever has happened to the pieces of a cache, the indexes are the same after a load.
func TestDamagedCacheIsNotUsed(t *testing.T) {
	const stateName = "state"
	s, other := saveIndexes(t, "apple", stateName), saveIndexes(t, "lemon", "another state")
	check := func(what string, pieces [][]byte, wantUsed bool) {
		t.Helper()
		c, err := Decode(s.definitions)
		if err != nil {
			t.Fatal(err)
		}
		cache := c.NewCache([]byte(stateName))
		for _, piece := range pieces {
			cache.Add(piece)
		}
		if used := cache.of(0) != nil; used != wantUsed {
			t.Errorf("%s: the cache is used: %t, want %t", what, used, wantUsed)
		}
		if err := c.LoadContents(s.db, s.contents, cache); err != nil || !reflect.DeepEqual(cachePieces(&c, stateName), s.cache) {
			t.Errorf("%s: the indexes differ, or the load has failed: %v", what, err)
		}
	}
	check("intact", s.cache, true)
	check("no pieces", nil, false)
	check("from another state", other.cache, false)
	for i, piece := range s.cache {
		replaced := func(with ...[]byte) [][]byte { return slices.Concat(s.cache[:i], with, s.cache[i+1:]) }
		check(fmt.Sprint("piece ", i, " is missing"), replaced(), false)
		check(fmt.Sprint("piece ", i, " comes twice"), replaced(piece, piece), false)
		check(fmt.Sprint("piece ", i, " is empty"), replaced([]byte{}), false)
		check(fmt.Sprint("piece ", i, " is cut short"), replaced(piece[:len(piece)-1]), false)
		check(fmt.Sprint("piece ", i, " is from another state"), replaced(other.cache[i]), false)
		for _, at := range []int{0, len(piece) / 2, len(piece) - 1} {
			flipped := bytes.Clone(piece)
			flipped[at] ^= 1
			check(fmt.Sprint("piece ", i, " has a wrong bit at ", at), replaced(flipped), false)
		}
		if i > 0 {
			swapped := slices.Clone(s.cache)
			swapped[i-1], swapped[i] = swapped[i], swapped[i-1]
			check(fmt.Sprint("piece ", i, " comes early"), swapped, false)
		}
	}
}
