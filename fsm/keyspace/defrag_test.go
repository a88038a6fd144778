package keyspace

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/redraftdb/redraft/fsm/value"
)

// TestDefragment deletes three out of four random keys, and the same fields of a large hash. Calls of Defragment must
// then release the unused memory without changing the data, even if there is always a view.
func TestDefragment(t *testing.T) {
	t.Parallel()
	testDefragment(t, func(*Database) {})
	var last *View
	var frozen *Database
	testDefragment(t, func(db *Database) {
		next, nextFrozen := db.FreezeReadable()
		if last != nil {
			var got, want Digest
			frozen.AddTo(&got)
			db.AddTo(&want)
			if got != want {
				t.Error("a view has changed")
			}
			last.Release(1 << 30)
		}
		last, frozen = next, nextFrozen
	})
}

func testDefragment(t *testing.T, sometimes func(*Database)) {
	const keys = 100_000
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 2))
	db := New(seed)
	v := fmt.Appendf(nil, "%064d", 7)
	key := func(i int) []byte { return fmt.Appendf(nil, "key:%d", i) }
	hash := value.NewHash(db.Memory())
	for i := range keys {
		deadline := int64(0)
		if i%10 == 0 {
			deadline = 100_000
		}
		db.PutString(key(i), v, deadline)
		if i%4 == 0 {
			hash.Set(key(i), v, value.HashLimits{})
		}
	}
	db.PutHash([]byte("hash"), hash, 0)
	for i := range keys {
		if rnd.IntN(4) == 0 {
			continue
		}
		ref, _ := db.Find(key(i))
		db.Delete(ref)
		ref, _ = db.Find([]byte("hash"))
		hash = db.HashAt(ref)
		hash.Delete(key(i))
		db.PutHash([]byte("hash"), hash, 0)
	}
	if !db.Fragmented() {
		t.Error("Fragmented returns false after many deletions")
	}
	var before, after Digest
	db.AddTo(&before)
	for i := range 20_000 {
		if i%5000 == 0 {
			sometimes(db)
		}
		db.Defragment(64)
	}
	db.AddTo(&after)
	if after != before {
		t.Errorf("got digest %x after defragmentation, want %x", after, before)
	}
	if s := db.Memory().Arena.Stats(); s.Mapped > s.Live+s.Live/4+defragSlack {
		t.Errorf("%d bytes are mapped, although only %d are in use", s.Mapped, s.Live)
	}
	check(t, db)
}

func check(t *testing.T, db *Database) {
	t.Helper()
	if err := db.Check(); err != nil {
		t.Fatal(err)
	}
}

// TestMove moves each record to another cell. The records are hashes whose fields have deadlines.
func TestMove(t *testing.T) {
	t.Parallel()
	db := New(1)
	var all [][]byte
	for i := range 300 {
		h := value.NewHash(db.Memory())
		var deadlines []value.FieldDeadline
		for j := range 3 + i/299*2000 { // the last one is large
			field := fmt.Appendf(nil, "f%d", j)
			h.Set(field, []byte("v"), value.HashLimits{Entries: 128, Value: 64})
			deadlines = append(deadlines, value.FieldDeadline{Field: field, At: int64(1000 + j)})
		}
		if err := h.SetDeadlines(deadlines); err != nil {
			t.Fatal(err)
		}
		key := fmt.Appendf(nil, "hash %d", i)
		db.PutHash(key, h, int64(i%2)*5000)
		all = append(all, key)
	}
	check(t, db)
	var before, after Digest
	db.AddTo(&before)
	view := db.Freeze()
	seen := image(t, view)
	for _, key := range all {
		ref, _ := db.Find(key)
		ref = db.move(ref)
		if db.LargeLen(ref) > 0 {
			db.fork(ref, db.objects.load(ref.record).large)
		}
		ref, _ = db.Find(key)
		db.defragInside(ref, 100)
		db.defrag = defragCursor{}
	}
	check(t, db)
	db.AddTo(&after)
	if after != before {
		t.Errorf("got digest %x after the move, want %x", after, before)
	}
	for db.Len() > 0 {
		if n := db.ExpireFields(10_000, 1000, func([]byte, [][]byte, bool) {}); n == 0 {
			t.Fatalf("no field expires, but there are still %d keys", db.Len())
		}
		check(t, db)
	}
	db.FreeAll()
	if !bytes.Equal(image(t, view), seen) {
		t.Error("the view has changed")
	}
}
