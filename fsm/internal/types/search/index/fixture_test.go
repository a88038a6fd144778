package index

import (
	"bytes"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/geo"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/types/json/document"
	"github.com/redraftdb/redraft/fsm/internal/types/search/query"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
)

// A fixture is an index with its database and a clock.
type fixture struct {
	*Index
	t   testing.TB
	db  *keyspace.Database
	now int64
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func args(s string) [][]byte { return bytes.Fields([]byte(s)) }

func newFixture(t testing.TB, definition string) *fixture {
	return &fixture{Index: New(must(schema.Parse(args("i " + definition)))), t: t, db: keyspace.New(1), now: 1}
}

func (f *fixture) hash(pairs ...string) value.Hash {
	h := value.NewHash(f.db.Memory())
	for pair := range slices.Chunk(pairs, 2) {
		h.Set([]byte(pair[0]), []byte(pair[1]), value.HashLimits{Entries: 128, Value: 64})
	}
	return h
}

func parseJSON(text string) *document.Document {
	return document.New(must(document.Parse([]byte(text), new(module.Tally))))
}

// set replaces a key with a JSON text, with the fields and values of a hash, or with nothing. It returns the work of Update.
func (f *fixture) set(key string, content ...string) int64 {
	if len(content) == 1 {
		f.db.PutModule([]byte(key), parseJSON(content[0]), 0)
	} else {
		f.db.PutHash([]byte(key), f.hash(content...), 0)
	}
	return f.Update(f.db, []byte(key))
}

func (f *fixture) context() *call.Context {
	return &call.Context{DB: f.db, Now: f.now, State: &call.State{Clock: f.now}, Parameters: &call.Parameters{},
		Budget: call.UnboundedWork}
}

func (f *fixture) parse(text string) (*query.Query, error) {
	return query.Parse([]byte(text), f.def, query.Options{Dialect: 2, Params: map[string][]byte{"origin": {0, 0}}}, new(module.Tally))
}

func (f *fixture) search(text string, o SearchOptions) (hits []Hit, work int64) {
	ctx := f.context()
	hits, total, err := f.Search(ctx, must(f.parse(text)), o)
	if err != nil || (o.Best == 0 && total != len(hits)) {
		f.t.Fatalf("%s: got %d of %d hits, and the error %v", text, len(hits), total, err)
	}
	return hits, call.UnboundedWork - ctx.Budget
}

func pointOf(s string) geo.Point { return parsePoint(s, new(module.Tally)) }

func keysOf(hits []Hit) string {
	var keys []string
	for _, h := range hits {
		keys = append(keys, h.Key)
	}
	slices.Sort(keys)
	return strings.Join(keys, " ")
}

// expect checks the keys that a query finds.
func (f *fixture) expect(text, want string) {
	f.t.Helper()
	if hits, _ := f.search(text, SearchOptions{Scores: true}); keysOf(hits) != want {
		f.t.Fatalf("%s: got %q, want %q", text, keysOf(hits), want)
	}
}

func (f *fixture) pieces() (all [][]byte) {
	f.Save(func(piece []byte) { all = append(all, piece) })
	return all
}

func (f *fixture) cachePieces() (all [][]byte) {
	f.SaveCache(func(piece []byte) { all = append(all, bytes.Clone(piece)) })
	return all
}

func (f *fixture) cacheOf(pieces [][]byte) *Cache {
	c := NewCache(f.def)
	for _, piece := range pieces {
		if !c.Add(piece) {
			f.t.Fatalf("the cache refuses the piece %.100q", piece)
		}
	}
	return c
}

// reloaded returns the fixture of a node that has loaded a snapshot with a cache. It checks that the index is the same without the cache.
func (f *fixture) reloaded() *fixture {
	def, want := must(schema.Parse(f.def.Args())), f.cachePieces()
	rebuilt := &fixture{must(Load(def, f.db, f.pieces(), nil)), f.t, f.db, f.now}
	cached := &fixture{must(Load(def, f.db, f.pieces(), f.cacheOf(want))), f.t, f.db, f.now}
	for _, loaded := range []*fixture{rebuilt, cached} {
		if !reflect.DeepEqual(loaded.cachePieces(), want) || loaded.sizes() != f.sizes() {
			f.t.Fatalf("the index differs after a load (with a cache: %t)", loaded == cached)
		}
	}
	return cached
}
