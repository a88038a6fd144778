package value

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"testing"

	"github.com/redraftdb/redraft/fsm/arena"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/fsm/value/listpack"
	"github.com/redraftdb/redraft/snapshot"
)

// smallText returns a short string that depends on n. Some are integers, and a few have long bytes.
func smallText(n, long int) []byte {
	if n%29 == 0 {
		return bytes.Repeat([]byte("L"), long)
	}
	if n%3 == 0 {
		return strconv.AppendInt(nil, int64(n)-50, 10)
	}
	return strconv.AppendInt([]byte("f"), int64(n), 10)
}

// checkHash fails the test unless a hash has the expected fields, and a small one has them in the expected order.
func checkHash(t testing.TB, m *Memory, h *Hash, order []string, want map[string]string) {
	t.Helper()
	got, i := map[string]string{}, 0
	h.Each(func(field, v Value) bool {
		if h.Dict() == nil && field.String() != order[i] {
			t.Fatalf("field %d: got %q, want %q", i, field.String(), order[i])
		}
		if f, w := h.Nth(i); f.String() != field.String() || w.String() != v.String() {
			t.Fatalf("Nth(%d): got %q, want %q", i, f.String(), field.String())
		}
		got[field.String()] = v.String()
		i++
		return true
	})
	if !maps.Equal(got, want) || h.Len() != len(want) || i != len(want) {
		t.Fatalf("got %q, want %q", got, want)
	}
	for field, v := range want {
		if got, ok := h.Get([]byte(field)); !ok || got.String() != v || !h.Exists([]byte(field)) {
			t.Fatalf("Get(%q) = %q, %v, want %q", field, got.String(), ok, v)
		}
	}
	if h.Exists([]byte("no such field")) {
		t.Fatal("Exists returns true for a field that does not exist")
	}
	seen := map[string]string{}
	for cursor, first := uint32(0), true; cursor != 0 || first; first = false {
		cursor = h.Scan(cursor, 3, func(field, v Value) { seen[field.String()] = v.String() })
	}
	if !maps.Equal(seen, want) {
		t.Fatalf("Scan: got %q, want %q", seen, want)
	}
	if h.Bytes() <= 0 {
		t.Fatal("Bytes: got 0 or less")
	}
	checkCoding(t, m, h)
}

// checkCoding encodes a hash, decodes it, and fails the test unless the result has the same encoding and the same
// bytes.
func checkCoding(t testing.TB, m *Memory, h *Hash) {
	t.Helper()
	if h.Len() == 0 {
		return
	}
	write := func(h *Hash) []byte {
		var b bytes.Buffer
		w := snapshot.NewWriter(&b)
		h.Encode(w)
		if err := w.Flush(); err != nil {
			t.Fatal(err)
		}
		return b.Bytes()
	}
	file := write(h)
	other := NewMemory(arena.New(), m.Seed)
	again, err := DecodeHash(snapshot.NewReader(bytes.NewReader(file), snapshot.Limits{}), h.SnapshotType(), &other, HashLimits{})
	if err != nil {
		t.Fatal(err)
	}
	if again.Encoding() != h.Encoding() || !bytes.Equal(write(&again), file) {
		t.Fatal("the decoded hash differs")
	}
}

// keep stores a changed hash as a keyspace does: it copies the listpack, because a later change overwrites it.
func keep(m *Memory, h Hash) Hash {
	if h.Dict() != nil {
		return LargeHash(m, h.Dict())
	}
	return SmallHash(m, slices.Clone(h.Pack()))
}

// TestHashModel makes random changes to a hash and to a map, and compares them. Some changes are made while there
// is a view.
func TestHashModel(t *testing.T) {
	t.Parallel()
	r := newRand(t)
	for range 60 {
		limits := HashLimits{Entries: r.IntN(40), Value: 10 + r.IntN(30)}
		m := NewMemory(arena.New(), testSeed)
		h, order, model := keep(&m, NewHash(&m)), []string{}, map[string]string{}
		for range 12 {
			if r.IntN(3) == 0 && !m.Frozen {
				m.Freeze()
			}
			before := slices.Clone(h.Pack())
			old := h
			large := h.Dict() != nil
			for range r.IntN(8) {
				field, v := smallText(r.IntN(60), 25), smallText(r.IntN(200), 25)
				_, had := model[string(field)]
				if r.IntN(4) == 0 {
					if h.Delete(field) != had {
						t.Fatalf("Delete(%q) returned %v", field, !had)
					}
					delete(model, string(field))
					order = slices.DeleteFunc(order, func(s string) bool { return s == string(field) })
					continue
				}
				if h.Set(field, v, limits) == had {
					t.Fatalf("Set(%q) returned %v", field, had)
				}
				model[string(field)] = string(v)
				if !had {
					order = append(order, string(field))
				}
				large = large || len(model) > limits.Entries || max(len(field), len(v)) > limits.Value
			}
			if (h.Dict() != nil) != large {
				t.Fatalf("got encoding %s with %d fields and limits %v", h.Encoding(), len(model), limits)
			}
			if !bytes.Equal(old.Pack(), before) {
				t.Fatal("a change of the hash has overwritten its previous value")
			}
			h = keep(&m, h)
			checkHash(t, &m, &h, order, model)
			for m.Frozen && r.IntN(3) == 0 && m.Release(10) {
				continue
			}
			for !m.Frozen && m.Release(10) {
				continue
			}
		}
	}
}

// TestHashesChangedInTurn changes two hashes alternately. They use the same Memory, and a change to one must not affect
// the other.
func TestHashesChangedInTurn(t *testing.T) {
	t.Parallel()
	m, limits := NewMemory(arena.New(), testSeed), HashLimits{100, 100}
	a, b := NewHash(&m), NewHash(&m)
	for i := range 50 {
		n := strconv.AppendInt(nil, int64(i%20), 10)
		a.Set(n, append([]byte("a"), n...), limits)
		b.Set(n, append([]byte("b"), n...), limits)
		for _, h := range []*Hash{&a, &b} {
			if n, err := snapshot.ValidateListpack(h.Pack()); err != nil || n/2 != min(i+1, 20) || n/2 != h.Len() {
				t.Fatalf("after %d changes: got listpack %x, error %v", i, []byte(h.Pack()), err)
			}
		}
		if v, _ := a.Get(n); v.String() != "a"+string(n) {
			t.Fatalf("got %q, want a%s", v.String(), n)
		}
	}
}

func TestHashNoAllocation(t *testing.T) {
	m, limits := NewMemory(arena.New(), testSeed), HashLimits{128, 64}
	pack, field, v := tenFields(), []byte("field:5"), []byte("another value")
	h := SmallHash(&m, pack)
	if n := testing.AllocsPerRun(100, func() {
		h = SmallHash(&m, pack)
		h.Set(field, v, limits)
		h.Set(v, field, limits)
		h.Delete(field)
		h.Get(field)
	}); n != 0 {
		t.Errorf("got %v allocations, want 0", n)
	}
}

// TestDecodeHash decodes hashes that Redis has written in other encodings, and invalid ones.
func TestDecodeHash(t *testing.T) {
	t.Parallel()
	zipmap := "\x0b\x01\x03foo\x03\x00bar\xff"
	for _, c := range []struct {
		name, file string
		typ        snapshot.Type
		limits     HashLimits
		want       string // the encoding; empty for an error
		err        error
	}{
		{"zipmap within the limits", zipmap, snapshot.TypeHashZipmap, HashLimits{8, 8}, "listpack", nil},
		{"zipmap with long values", zipmap, snapshot.TypeHashZipmap, HashLimits{8, 2}, "hashtable", nil},
		{"pairs", "\x01\x03foo\x03bar", snapshot.TypeHash, HashLimits{8, 8}, "hashtable", nil},
		{"no pairs", "\x00", snapshot.TypeHash, HashLimits{8, 8}, "", ErrEmpty},
		{"an empty listpack", "\x07\x07\x00\x00\x00\x00\x00\xff", snapshot.TypeHashListpack, HashLimits{8, 8}, "", ErrEmpty},
		{"pairs with a field twice", "\x02\x03foo\x03bar\x03foo\x01x", snapshot.TypeHash, HashLimits{8, 8}, "", snapshot.ErrFormat},
		{"cut short", "\x02\x03foo\x03bar\x03fo", snapshot.TypeHash, HashLimits{8, 8}, "", snapshot.ErrFormat},
		{"no listpack", "\x03foo", snapshot.TypeHashListpack, HashLimits{8, 8}, "", snapshot.ErrFormat},
		{"of another type", "\x03foo", snapshot.TypeList, HashLimits{8, 8}, "", snapshot.ErrFormat},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := NewMemory(arena.New(), testSeed)
			h, err := DecodeHash(snapshot.NewReader(bytes.NewReader([]byte(c.file)), snapshot.Limits{}), c.typ, &m, c.limits)
			if c.want == "" {
				if !errors.Is(err, c.err) || m.Arena.Stats().Cells != 0 {
					t.Fatalf("got error %v and %d cells, want %v and none", err, m.Arena.Stats().Cells, c.err)
				}
				return
			}
			if err != nil || h.Encoding() != c.want {
				t.Fatalf("got encoding %s, error %v", h.Encoding(), err)
			}
			if v, _ := h.Get([]byte("foo")); v.String() != "bar" {
				t.Fatalf("got %q, want bar", v.String())
			}
		})
	}
}

// TestHashAgainstRedis makes the same random changes to a hash and to one in redis-server, and compares replies,
// encodings and dumps.
func TestHashAgainstRedis(t *testing.T) {
	t.Parallel()
	server := startRedis(t)
	r := newRand(t)
	for range testsize.Of(15, 60) {
		limits := HashLimits{Entries: 5 + r.IntN(30), Value: 20 + r.IntN(10)}
		server.Do("CONFIG", "SET", "hash-max-listpack-entries", strconv.Itoa(limits.Entries),
			"hash-max-listpack-value", strconv.Itoa(limits.Value))
		server.Do("DEL", "h")
		m := NewMemory(arena.New(), testSeed)
		h := NewHash(&m)
		for range 60 {
			field, v := smallText(r.IntN(50), 25), smallText(r.IntN(500), 25)
			if r.IntN(3) > 0 || h.Len() < 2 {
				added := h.Set(field, v, limits)
				if got := server.Do("HSET", "h", string(field), string(v)); (got == "1") != added {
					t.Fatalf("HSET %q: Redis returns %s, Set %v", field, got, added)
				}
			} else {
				gone := h.Delete(field)
				if got := server.Do("HDEL", "h", string(field)); (got == "1") != gone {
					t.Fatalf("HDEL %q: Redis returns %s, Delete %v", field, got, gone)
				}
			}
			if h.Len() == 0 {
				continue
			}
			if want := server.Do("OBJECT", "ENCODING", "h"); want != h.Encoding() {
				t.Fatalf("encoding: Redis has %s, got %s", want, h.Encoding())
			}
			compareDump(t, server, &h)
		}
	}
}

// compareDump compares a hash with the dump of the one in redis-server: the bytes of a listpack, or the pairs of a
// hash table.
func compareDump(t *testing.T, server *redistest.Server, h *Hash) {
	t.Helper()
	typ, body := server.Dump("h")
	if typ != byte(h.SnapshotType()) {
		t.Fatalf("type: Redis has %d, got %d", typ, h.SnapshotType())
	}
	m := NewMemory(arena.New(), testSeed)
	other, err := DecodeHash(snapshot.NewReader(bytes.NewReader(body), snapshot.Limits{}), snapshot.Type(typ), &m, HashLimits{})
	if err != nil {
		t.Fatal(err)
	}
	if h.Dict() == nil && !bytes.Equal(other.Pack(), h.Pack()) {
		t.Fatalf("listpack: Redis has %x, got %x", []byte(other.Pack()), []byte(h.Pack()))
	}
	pairs := func(h *Hash) (out []string) {
		h.Each(func(field, v Value) bool {
			out = append(out, field.String(), v.String())
			return true
		})
		return out
	}
	if !slices.Equal(pairs(&other), pairs(h)) {
		t.Fatalf("pairs: Redis has %q, got %q", pairs(&other), pairs(h))
	}
}

func BenchmarkHashGet(b *testing.B) {
	m := NewMemory(arena.New(), testSeed)
	pack := tenFields()
	field := []byte("field:4")
	for b.Loop() {
		h := SmallHash(&m, pack)
		if v, ok := h.Get(field); !ok || v.Len() == 0 {
			b.Fatal("not found")
		}
	}
}

func BenchmarkHashSet(b *testing.B) {
	m, limits := NewMemory(arena.New(), testSeed), HashLimits{128, 64}
	pack := tenFields()
	field, v := []byte("field:4"), []byte("another value")
	for b.Loop() {
		h := SmallHash(&m, pack)
		h.Set(field, v, limits)
	}
}

// tenFields returns the listpack of a hash with the fields field:0 to field:9.
func tenFields() listpack.Listpack {
	lp := listpack.New(nil)
	for i := range 10 {
		lp = lp.Append(lp, fmt.Appendf(nil, "field:%d", i), fmt.Appendf(nil, "value of %d", i*i*i))
	}
	return lp
}
