package keyspace

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/snapshot"
)

// model is a database, and a map that must have the same contents.
type model struct {
	t    *testing.T
	rnd  *rand.Rand
	db   *Database
	want map[string]modelValue
}

type modelValue struct {
	value    string // the string, or "hash " and the value of the hash's only field
	deadline int64
}

// TestModel makes random changes to a database and to a map, and compares them. Many values have sizes near those
// at which their encoding changes. In half of the rounds there is a view, which must not change.
func TestModel(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	m := &model{t: t, rnd: rand.New(rand.NewPCG(seed, 1)), db: New(seed), want: map[string]modelValue{}}
	for round := range 60 {
		var view *View
		var before []byte
		if round%2 == 0 {
			view = m.db.Freeze()
			before = image(t, view)
		}
		for range 300 {
			m.change()
		}
		if view != nil {
			if after := image(t, view); !bytes.Equal(before, after) {
				t.Fatal("a change of the database has changed a view")
			}
			for view.Release(100) {
			}
		}
		m.compare(m.db)
		m.reload()
	}
}

func (m *model) key() string {
	n := m.rnd.IntN(100)
	switch {
	case n == 0:
		return string(bytes.Repeat([]byte("k"), maxInlineKey))
	case n == 1:
		return string(bytes.Repeat([]byte("k"), maxInlineKey+1))
	}
	return fmt.Sprint("key ", n)
}

func (m *model) text() string {
	sizes := []int{0, 1, 10, embstrMax, embstrMax + 1, 300, 4000, 16 << 10, 20_000}
	return string(bytes.Repeat([]byte{byte('a' + m.rnd.IntN(26))}, sizes[m.rnd.IntN(len(sizes))]))
}

// change makes the same random change to the database and to the map.
func (m *model) change() {
	name, deadline := m.key(), int64(m.rnd.IntN(2)*m.rnd.IntN(1000))
	key := []byte(name)
	ref, found := m.db.Find(key)
	if found != ref.Found() {
		m.t.Fatal("Find and Ref.Found disagree")
	}
	op := m.rnd.IntN(14)
	switch {
	case op == 0:
		n := m.rnd.Int64()
		m.db.PutString(key, strconv.AppendInt(nil, n, 10), deadline)
		m.want[name] = modelValue{strconv.FormatInt(n, 10), deadline}
	case op <= 2:
		v := m.text()
		put := []func(key, v []byte, deadline int64){m.db.PutString, m.db.PutText, m.db.PutRaw, m.db.PutRawOwned}
		put[m.rnd.IntN(len(put))](key, []byte(v), deadline)
		m.want[name] = modelValue{v, deadline}
	case op == 3:
		v := m.text()
		h := value.NewHash(m.db.Memory())
		h.Set([]byte("f"), []byte(v), value.HashLimits{Entries: 128, Value: 64})
		m.db.PutHash(key, h, deadline)
		m.want[name] = modelValue{"hash " + v, deadline}
	case op == 4:
		for _, d := range []int{m.rnd.IntN(1000), m.rnd.IntN(1000)} {
			m.db.Defragment(d)
		}
		m.db.FreeSome(m.rnd.IntN(100))
	case op == 5:
		now := int64(m.rnd.IntN(50))
		m.db.Expire(now, 1<<30, func(key []byte) { delete(m.want, string(key)) })
		if next := m.db.NextDeadline(0); next != 0 && next <= now {
			m.t.Fatalf("Expire kept a key with deadline %d at the time %d", next, now)
		}
	case !found:
	default:
		m.changeAt(op, name, ref, deadline)
	}
}

// changeAt changes an existing key.
func (m *model) changeAt(op int, name string, ref Ref, deadline int64) {
	was := m.want[name]
	other := m.key()
	switch {
	case op <= 7:
		m.db.Delete(ref)
		delete(m.want, name)
	case op <= 9:
		m.db.SetDeadline(ref, deadline)
		m.want[name] = modelValue{was.value, deadline}
	case op == 10 && other != name:
		m.db.Rename(ref, []byte(other))
		m.want[other] = was
		delete(m.want, name)
	case op == 11 && other != name:
		m.db.PutCopy([]byte(other), m.db, ref)
		m.want[other] = was
	case op >= 12 && ref.Type() == TypeString:
		at := m.rnd.IntN(len(was.value) + 2)
		if m.db.Splice(ref, at, []byte("xy")) {
			m.want[name] = modelValue{string(value.Splice([]byte(was.value), at, []byte("xy"))), was.deadline}
		}
	}
}

// compare fails the test unless db has the contents of the map. It reads them with Each, Nth and Scan.
func (m *model) compare(db *Database) {
	m.t.Helper()
	check(m.t, db)
	m.compareContents(db)
}

func (m *model) compareContents(db *Database) {
	m.t.Helper()
	have := map[string]modelValue{}
	i := 0
	db.Each(func(ref Ref) {
		if nth := db.Nth(i); !nth.Same(ref) {
			m.t.Errorf("Nth and Each return different keys at index %d", i)
		}
		i++
		v := modelValue{deadline: ref.Deadline()}
		if ref.Type() == TypeHash {
			h := db.HashAt(ref)
			f, _ := h.Get([]byte("f"))
			v.value = "hash " + string(f.Bytes(nil))
		} else {
			v.value = string(db.StringAt(ref, nil))
		}
		have[string(db.Key(ref))] = v
	})
	if !maps.Equal(have, m.want) {
		m.t.Fatalf("got %d keys, want %d, with the same values and deadlines", len(have), len(m.want))
	}
	var scanned []string
	for cursor := uint64(0); ; {
		cursor = db.Scan(cursor, 1+m.rnd.IntN(20), func(ref Ref) { scanned = append(scanned, string(db.Key(ref))) })
		if cursor == 0 {
			break
		}
	}
	slices.Sort(scanned)
	if !slices.Equal(scanned, slices.Sorted(maps.Keys(m.want))) {
		m.t.Fatalf("Scan returned %d keys, want each of %d once", len(scanned), len(m.want))
	}
}

// reload writes a snapshot and reads it into a new database, which must have the same contents and write the same
// snapshot.
func (m *model) reload() {
	m.t.Helper()
	view := m.db.Freeze()
	file := image(m.t, view)
	for view.Release(1000) {
	}
	rd := snapshot.NewReader(bytes.NewReader(file), snapshot.Limits{})
	db := New(m.db.Memory().Seed)
	for {
		e, err := rd.Next()
		if err == nil && e.Op == snapshot.OpKey {
			err = db.ReadKey(rd, e, ReadOptions{})
		}
		if err != nil {
			m.t.Fatal(err)
		}
		if e.Op == snapshot.OpEOF {
			break
		}
	}
	m.compare(db)
	if !bytes.Equal(image(m.t, db.Freeze()), file) {
		m.t.Fatal("the new database writes another snapshot than it was read from")
	}
}

// image returns a view as a snapshot.
func image(t *testing.T, v *View) []byte {
	t.Helper()
	var b bytes.Buffer
	out := snapshot.NewWriter(&b)
	out.Header()
	v.Write(out)
	if err := out.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// TestOverlappingViews begins and ends views in random order, including between the steps in which others are released.
func TestOverlappingViews(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	m := &model{t: t, rnd: rand.New(rand.NewPCG(seed, 1)), db: New(seed), want: map[string]modelValue{}}
	var views [4]*View
	var frozen [len(views)]model
	var ending []*View
	step := func() { ending = slices.DeleteFunc(ending, func(v *View) bool { return !v.Release(m.rnd.IntN(2)) }) }
	for range 300 {
		i := m.rnd.IntN(len(views))
		if f := &frozen[i]; views[i] == nil {
			*f = model{t: t, rnd: m.rnd, want: maps.Clone(m.want)}
			views[i], f.db = m.db.FreezeReadable()
		} else {
			f.compareContents(f.db)
			ending, views[i] = append(ending, views[i]), nil
		}
		for range 30 {
			m.change()
			step()
		}
	}
	ending = append(ending, slices.DeleteFunc(views[:], func(v *View) bool { return v == nil })...)
	for len(ending) > 0 {
		step()
	}
	m.db.FreeAll()
	m.compare(m.db)
	if m.db.MemoryUse().Pending != 0 {
		t.Errorf("memory is kept without a view: %+v", m.db.MemoryUse())
	}
}

// TestViewsKeepOnlyWhatTheySee: neither a view that stays nor views that always overlap let old values pile up.
func TestViewsKeepOnlyWhatTheySee(t *testing.T) {
	t.Parallel()
	for _, size := range []int{1000, 20_000} {
		db := New(1)
		put := func() { db.PutRaw([]byte("k"), make([]byte, size), 0) }
		put()
		db.Freeze()
		last := db.Freeze()
		for range 20 {
			next := db.Freeze()
			put()
			last.Release(100)
			last = next
		}
		if got := db.MemoryUse().Pending; got < int64(2*size) || got >= int64(3*size) {
			t.Errorf("two views of %d bytes keep %d", size, got)
		}
	}
}
