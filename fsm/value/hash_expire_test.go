package value

import (
	"bytes"
	"errors"
	"maps"
	"slices"
	"strconv"
	"testing"

	"github.com/redraftdb/redraft/fsm/arena"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/snapshot"
)

// expiringField is a value in a model, and its deadline, or 0.
type expiringField struct {
	v  string
	at int64
}

// keepExpiring is keep for a hash that may have deadlines.
func keepExpiring(m *Memory, h Hash) Hash {
	switch {
	case h.expiring != nil:
		return LargeExpiringHash(m, h.expiring)
	case h.expiringPack:
		return SmallExpiringHash(m, slices.Clone(h.pack))
	}
	return keep(m, h)
}

// checkExpiring fails the test unless a hash has the expected fields, values and deadlines at the time now.
func checkExpiring(t *testing.T, h Hash, model map[string]expiringField, now int64) {
	t.Helper()
	live, next := map[string]string{}, int64(0)
	for field, f := range model {
		if f.at != 0 && (next == 0 || f.at < next) {
			next = f.at
		}
		if f.at == 0 || f.at > now {
			live[field] = f.v
		}
	}
	h.HideExpired(now)
	if h.Len() != len(model) || h.LiveLen() != len(live) || h.NextDeadline(0) != next {
		t.Fatalf("got %d fields, %d of them not expired, next deadline %d; want %d, %d, %d", h.Len(), h.LiveLen(), h.NextDeadline(0), len(model), len(live), next)
	}
	got := map[string]string{}
	h.Each(func(field, v Value) bool {
		got[field.String()] = v.String()
		return true
	})
	scanned := map[string]string{}
	for cursor, first := uint32(0), true; cursor != 0 || first; first = false {
		cursor = h.Scan(cursor, 3, func(field, v Value) { scanned[field.String()] = v.String() })
	}
	if !maps.Equal(got, live) || !maps.Equal(scanned, live) {
		t.Fatalf("Each returned %q, Scan %q, want %q", got, scanned, live)
	}
	for field, f := range model {
		at, ok := h.Deadline([]byte(field))
		v, there := h.Get([]byte(field))
		if want, alive := live[field]; ok != alive || there != alive || alive && (at != f.at || v.String() != want) {
			t.Fatalf("field %q: got %q, %v, deadline %d, %v; want %+v at the time %d", field, v.String(), there, at, ok, f, now)
		}
	}
	if _, ok := h.Deadline([]byte("no such field")); ok {
		t.Fatal("got a deadline for a field that does not exist")
	}
}

// checkExpiringCoding encodes a hash with its deadlines, decodes it, and fails the test unless the result has the
// same encoding and the same bytes.
func checkExpiringCoding(t *testing.T, m *Memory, h *Hash) {
	t.Helper()
	if h.Len() == 0 || !h.Expiring() {
		return
	}
	var all []FieldDeadline
	add := func(field []byte, at int64) bool {
		all = append(all, FieldDeadline{bytes.Clone(field), at})
		return true
	}
	if h.expiring != nil {
		h.expiring.EachDeadline(m.Arena, add)
	} else {
		EachPackDeadline(h.pack, add)
	}
	var b bytes.Buffer
	w := snapshot.NewWriter(&b)
	h.Encode(w)
	if err := w.Flush(); err != nil {
		t.Fatal(err)
	}
	other := NewMemory(arena.New(), m.Seed)
	again, err := DecodeHash(snapshot.NewReader(&b, snapshot.Limits{}), h.SnapshotType(), &other, HashLimits{})
	if err == nil {
		err = again.SetDeadlines(all)
	}
	if err != nil {
		t.Fatal(err)
	}
	if again.Encoding() != h.Encoding() || !bytes.Equal(again.pack, h.pack) || again.NextDeadline(0) != h.NextDeadline(0) || again.Bytes() != h.Bytes() {
		t.Fatalf("decoded hash: got %s, %q, want %s, %q", again.Encoding(), again.pack, h.Encoding(), h.pack)
	}
}

// TestExpiringHashModel makes random changes to a hash with deadlines and to a map, and compares them. Some
// changes are made while there is a view.
func TestExpiringHashModel(t *testing.T) {
	t.Parallel()
	r := newRand(t)
	for range testsize.Of(30, 60) {
		limits := HashLimits{Entries: r.IntN(40), Value: 10 + r.IntN(30)}
		m := NewMemory(arena.New(), testSeed)
		h := keepExpiring(&m, NewHash(&m))
		model := map[string]expiringField{}
		now := int64(1000)
		for range 20 {
			if r.IntN(3) == 0 && !m.Frozen {
				m.Freeze()
			}
			before, old := slices.Clone(h.pack), h.pack
			h.HideExpired(now)
			for range r.IntN(10) {
				changeExpiring(t, &h, model, now, limits, r.IntN)
			}
			now += int64(r.IntN(60))
			if r.IntN(3) == 0 {
				removeDue(t, &h, model, now, 1+r.IntN(5))
			}
			if !bytes.Equal(old, before) {
				t.Fatal("a change of the hash has overwritten its previous value")
			}
			h = keepExpiring(&m, h)
			checkExpiring(t, h, model, now)
			checkExpiring(t, h, model, 0)
			checkExpiringCoding(t, &m, &h)
			if h.expiring != nil && r.IntN(3) == 0 {
				for from, more := uint32(0), true; more; {
					from, more = h.expiring.Defragment(&m, from, 4)
				}
			}
			for m.Frozen && r.IntN(3) == 0 && m.Release(10) {
				continue
			}
			for !m.Frozen && m.Release(10) {
				continue
			}
		}
		if h.expiring != nil {
			freeExpiringDict(t, &m, h.expiring)
		}
	}
}

// changeExpiring makes a random change to a hash and its model.
func changeExpiring(t *testing.T, h *Hash, model map[string]expiringField, now int64, limits HashLimits, pick func(int) int) {
	t.Helper()
	field, v := smallText(pick(50), 25), smallText(pick(200), 25)
	f, had := model[string(field)]
	live := had && (f.at == 0 || f.at > now)
	switch pick(5) {
	case 0:
		if h.Delete(field) != live {
			t.Fatalf("Delete(%q) returned %v", field, !live)
		}
		if live {
			delete(model, string(field))
		}
	case 1:
		if h.Set(field, v, limits) == live {
			t.Fatalf("Set(%q) returned %v", field, live)
		}
		model[string(field)] = expiringField{string(v), 0}
	case 2:
		if h.Update(field, v, limits) == live {
			t.Fatalf("Update(%q) returned %v", field, live)
		}
		if !live {
			f.at = 0
		}
		model[string(field)] = expiringField{string(v), f.at}
	default:
		if live {
			at := int64(0)
			if pick(4) > 0 {
				at = now + 1 + int64(pick(200))
			}
			h.SetDeadline(field, at)
			model[string(field)] = expiringField{f.v, at}
		}
	}
}

// removeDue calls RemoveExpired with a limit, checks that it removes only expired fields, and removes the same
// from the model.
func removeDue(t *testing.T, h *Hash, model map[string]expiringField, now int64, limit int) {
	t.Helper()
	if !h.Expiring() {
		return
	}
	expired := 0
	for _, f := range model {
		if f.at != 0 && f.at <= now {
			expired++
		}
	}
	if n := len(h.RemoveExpired(now, limit)); n != min(expired, limit) {
		t.Fatalf("RemoveExpired removed %d fields, want all %d expired ones, but at most %d", n, expired, limit)
	}
	h.now = 0
	for field, f := range model {
		if !h.Exists([]byte(field)) {
			if f.at == 0 || f.at > now {
				t.Fatalf("RemoveExpired removed %q, which has not expired", field)
			}
			delete(model, field)
		}
	}
}

// freeExpiringDict frees an ExpiringDict in steps, and checks that none of its cells is left.
func freeExpiringDict(t *testing.T, m *Memory, z *ExpiringDict) {
	t.Helper()
	for m.Release(1000) {
		continue
	}
	n, total := z.Len(), 0
	for done := false; !done; {
		var freed int
		freed, done = z.FreeSome(m, 3)
		if freed > 3+n {
			t.Fatalf("a step freed %d cells, want at most 3 more than there are fields", freed)
		}
		total += freed
	}
	if live := m.Arena.Stats().Live; total != n || live != 0 {
		t.Fatalf("got %d freed cells for %d fields, and %d bytes are still used", total, n, live)
	}
}

// TestSetDeadlinesRefuses checks that SetDeadlines rejects invalid deadlines, and those of fields that do not exist.
func TestSetDeadlinesRefuses(t *testing.T) {
	t.Parallel()
	for _, large := range []bool{false, true} {
		m := NewMemory(arena.New(), testSeed)
		limits := HashLimits{Entries: 100, Value: 100}
		if large {
			limits.Entries = 1
		}
		list := func(words ...any) (all []FieldDeadline) {
			for i := 0; i < len(words); i += 2 {
				all = append(all, FieldDeadline{[]byte(words[i].(string)), int64(words[i+1].(int))})
			}
			return all
		}
		for i, all := range [][]FieldDeadline{
			list("none", 5), list("a", 0), list("a", -1), list("a", MaxDeadline+1), list("a", 5, "a", 6), list("a", 5, "none", 6),
		} {
			h := NewHash(&m)
			for n := range 5 {
				h.Set([]byte{'a' + byte(n)}, strconv.AppendInt(nil, int64(n), 10), limits)
			}
			h = keepExpiring(&m, h)
			if err := h.SetDeadlines(all); !errors.Is(err, snapshot.ErrFormat) {
				t.Errorf("large %v, list %d: got error %v, want ErrFormat", large, i, err)
			}
		}
	}
}

// TestExpiringDictDefragment deletes most fields of a large hash, and then defragments it.
func TestExpiringDictDefragment(t *testing.T) {
	t.Parallel()
	m := NewMemory(arena.New(), testSeed)
	const n, every = 40000, 20
	h, model := NewHash(&m), map[string]expiringField{}
	for i := range n {
		field := strconv.AppendInt(nil, int64(i), 10)
		h.Set(field, []byte("value"), HashLimits{})
		if i%3 > 0 {
			h.SetDeadline(field, int64(1000+i))
		}
	}
	for i := range n {
		field := strconv.AppendInt(nil, int64(i), 10)
		if i%every > 0 {
			h.Delete(field)
			continue
		}
		at, _ := h.Deadline(field)
		model[string(field)] = expiringField{"value", at}
	}
	before := m.Arena.Stats().Mapped
	for from, more := uint32(0), true; more; {
		next, again := h.expiring.Defragment(&m, from, 10)
		if again && next <= from {
			t.Fatalf("Defragment from %d continues at %d, want a later place", from, next)
		}
		from, more = next, again
	}
	if after := m.Arena.Stats().Mapped; after >= before {
		t.Errorf("got %d bytes of memory before, %d after", before, after)
	}
	checkExpiring(t, h, model, 0)
	checkExpiring(t, h, model, 2000)
}
