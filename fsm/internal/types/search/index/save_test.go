package index

import (
	"bytes"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
)

// halfBuilt returns an index with a free id, a failure, and a document that lacks the fields of an FT.ALTER.
func halfBuilt(t testing.TB) *fixture {
	f := newFixture(t, "SCHEMA p GEO")
	for _, key := range []string{"a", "b", "c"} {
		f.set(key, "v", "xy")
	}
	f.set("b", "p", "x")
	f.Extend(must(f.def.Alter(args("SCHEMA ADD g TAG INDEXMISSING v"+smallVector), schema.Defaults{})))
	f.Update(f.db, []byte("c"))
	return f
}

func TestSavedBytes(t *testing.T) {
	for level, failures := range map[uint64]string{
		call.LevelModules:    "\x03\x01b\x12Invalid geo string",
		call.LevelProduction: "\x05\x01b\x12Invalid geo string\x00",
	} {
		f := halfBuilt(t)
		f.UpdateWithin(f.db, []byte("b"), math.MaxInt64, level)
		want := [][]byte{[]byte("\x01\x02\x01\x01b\x12Invalid geo string"), []byte("\x02\x01\x01a\x00\x03\x01c"), []byte(failures)}
		f.columns[2].vectors.Save(func(piece []byte) { want = append(want, append([]byte{4, 2}, piece...)) })
		if got := f.reloaded().pieces(); !reflect.DeepEqual(got, want) {
			t.Errorf("level %d: got %q, want %q", level, got, want)
		}
	}
}

func TestLoadHalfBuilt(t *testing.T) {
	f := halfBuilt(t).reloaded()
	f.expect("ismissing(@g)", "c")
	f.expect("*=>[KNN 5 @v $origin]", "c")
	f.Update(f.db, []byte("a"))
	f.expect("ismissing(@g)=>[KNN 5 @v $origin]", "a c")
}

func TestLoadManyPieces(t *testing.T) {
	f := newFixture(t, "SCHEMA n NUMERIC")
	for i := range 20 {
		f.set(fmt.Sprint(strings.Repeat("k", pieceSize/3), i), "n", []string{"1", "x"}[i%2])
	}
	if got := f.reloaded().pieces(); len(got) != 9 || !reflect.DeepEqual(got, f.pieces()) {
		t.Errorf("got %d pieces, or other ones", len(got))
	}
}

func TestLoadNoticesLosses(t *testing.T) {
	f := halfBuilt(t)
	for i := range f.pieces() {
		if _, err := Load(f.def, f.db, slices.Delete(f.pieces(), i, i+1), nil); err == nil {
			t.Errorf("no error without piece %d", i)
		}
	}
	f.db.PutString([]byte("a"), nil, 0)
	if _, err := Load(f.def, f.db, f.pieces(), nil); err == nil {
		t.Error("no error without a key")
	}
}

// FuzzLoad checks that an index that loads can be searched, changed and saved.
func FuzzLoad(f *testing.F) {
	separator := []byte("||")
	f.Add(bytes.Join(halfBuilt(f).pieces(), separator))
	f.Fuzz(func(t *testing.T, data []byte) {
		x := halfBuilt(t)
		var err error
		x.Index, err = Load(x.def, x.db, bytes.Split(data, separator), nil)
		if err != nil {
			return
		}
		x.observe("*=>[KNN 5 @v $origin]", BM25Std)
		x.set("a")
		x.set("b", "v", "ab")
		x.set("c")
		x.reloaded().expect("*=>[KNN 5 @v $origin]", "b")
	})
}

// FuzzCache checks that no cache makes a load panic. The content of a cache is trusted once its checksum is right.
func FuzzCache(f *testing.F) {
	separator := []byte("||")
	f.Add(bytes.Join(halfBuilt(f).cachePieces(), separator))
	f.Fuzz(func(t *testing.T, data []byte) {
		x := halfBuilt(t)
		cache := NewCache(x.def)
		for piece := range bytes.SplitSeq(data, separator) {
			if !cache.Add(piece) {
				return
			}
		}
		_, _ = Load(x.def, x.db, x.pieces(), cache)
	})
}
