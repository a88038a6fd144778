package value

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/arena"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/snapshot"
)

// listModel is a List and a slice that must have the same elements.
type listModel struct {
	testing.TB
	rnd    *rand.Rand
	m      *Memory
	l      List
	limits ListLimits
	model  []string
}

func newListModel(t testing.TB, rnd *rand.Rand, limits ListLimits) *listModel {
	m := NewMemory(arena.New(), testSeed)
	return &listModel{TB: t, rnd: rnd, m: &m, limits: limits, l: keepList(&m, NewList(&m, limits), limits)}
}

// keepList stores a changed list as a keyspace does: it copies the listpack, because a later change overwrites
// it.
func keepList(m *Memory, l List, limits ListLimits) List {
	if l.large != nil {
		return LargeList(m, l.large, limits)
	}
	return SmallList(m, slices.Clone(l.pack), limits)
}

// randomListLimits returns limits that are so small that lists have many nodes.
func randomListLimits(r *rand.Rand) ListLimits {
	return ListLimits{Fill: r.IntN(12) - 5, Packed: []int{1 << 30, 30, 300, 5000}[r.IntN(4)]}
}

// randomElement returns an element, usually a short one.
func randomElement(r *rand.Rand) []byte {
	switch r.IntN(12) {
	case 0:
		return randomBytes(r, r.IntN(6000))
	case 1, 2:
		return randomBytes(r, r.IntN(400))
	}
	return smallText(r.IntN(30), 35)
}

// change makes the same random change to the list and to the model. It returns the command that does this in
// Redis, for the key l.
func (x *listModel) change() []string {
	r, v, n := x.rnd, randomElement(x.rnd), len(x.model)
	kind := r.IntN(14)
	switch {
	case n == 0 || kind < 3:
		x.l.Push(v, false)
		x.model = append(x.model, string(v))
		return []string{"RPUSH", "l", string(v)}
	case kind < 6:
		x.l.Push(v, true)
		x.model = slices.Insert(x.model, 0, string(v))
		return []string{"LPUSH", "l", string(v)}
	case kind < 8:
		i := r.IntN(n)
		x.l.Set(i, v)
		x.model[i] = string(v)
		return []string{"LSET", "l", strconv.Itoa(i), string(v)}
	case kind < 11:
		return x.insert(x.model[r.IntN(n)], v)
	case kind == 11:
		return x.remove(x.model[r.IntN(n)])
	}
	from := r.IntN(min(n, 10))
	to := max(n-1-r.IntN(10), from)
	x.l.Delete(to+1, n-to-1)
	x.l.Delete(0, from)
	x.model = slices.Delete(slices.Delete(x.model, to+1, n), 0, from)
	return []string{"LTRIM", "l", strconv.Itoa(from), strconv.Itoa(to)}
}

func (x *listModel) insert(pivot string, v []byte) []string {
	i, after := slices.Index(x.model, pivot), x.rnd.IntN(2) == 0
	x.l.Insert(i, after, v)
	if after {
		x.model = slices.Insert(x.model, i+1, string(v))
		return []string{"LINSERT", "l", "AFTER", pivot, string(v)}
	}
	x.model = slices.Insert(x.model, i, string(v))
	return []string{"LINSERT", "l", "BEFORE", pivot, string(v)}
}

func (x *listModel) remove(v string) []string {
	limit, backwards := 1+x.rnd.IntN(3), x.rnd.IntN(2) == 0
	words := []string{"LREM", "l", strconv.Itoa(limit), v}
	if backwards {
		words[2] = "-" + words[2]
		slices.Reverse(x.model)
	}
	left := limit
	x.model = slices.DeleteFunc(x.model, func(s string) bool {
		if s == v && left > 0 {
			left--
			return true
		}
		return false
	})
	if backwards {
		slices.Reverse(x.model)
	}
	if n := x.l.Remove([]byte(v), limit, backwards); n != limit-left {
		x.Fatalf("Remove: got %d elements, want %d", n, limit-left)
	}
	return words
}

// check fails the test unless the list has the elements of the model and satisfies its invariants.
func (x *listModel) check() {
	x.Helper()
	if x.l.Len() != len(x.model) {
		x.Fatalf("got %d elements, want %d", x.l.Len(), len(x.model))
	}
	for _, backwards := range []bool{false, true} {
		i, step := 0, 1
		if backwards {
			i, step = len(x.model)-1, -1
		}
		x.l.Each(i, backwards, func(v Value) bool {
			if v.String() != x.model[i] {
				x.Fatalf("element %d: got %.50q, want %.50q", i, v.String(), x.model[i])
			}
			i += step
			return true
		})
		if i != -1 && i != len(x.model) {
			x.Fatalf("Each ended at element %d", i)
		}
	}
	for range 5 {
		i := x.rnd.IntN(len(x.model)+4) - 2
		if v, ok := x.l.At(i); ok != (i >= 0 && i < len(x.model)) || ok && v.String() != x.model[i] {
			x.Fatalf("At(%d) = %.50q, %v", i, v.String(), ok)
		}
	}
	if q := x.l.large; q != nil {
		checkNodes(x, q)
	}
	if len(x.model) > 0 {
		x.checkCoding()
	}
}

// checkNodes fails the test if a large list violates its invariants.
func checkNodes(t testing.TB, q *Quicklist) {
	t.Helper()
	depths, bytes := map[int]bool{}, 0
	var walk func(b *listBranch, depth int) (nodes, elements int)
	walk = func(b *listBranch, depth int) (nodes, elements int) {
		if len(b.children) > branchWidth || len(b.children) == 0 && depth > 0 {
			t.Fatalf("got a branch with %d children", len(b.children))
		}
		for i := range b.children {
			p := &b.children[i]
			n, e := 1, 1
			switch {
			case p.branch != nil:
				n, e = walk(p.branch, depth+1)
			case !p.plain:
				var err error
				e, err = snapshot.ValidateListpack(p.bytes)
				if e == 0 || err != nil {
					t.Fatalf("got an invalid node, or one with %d elements: %x", e, p.bytes)
				}
			}
			if p.branch == nil {
				depths[depth] = true
				bytes += len(p.bytes)
			}
			if n != p.nodes || e != p.elements {
				t.Fatalf("got %d nodes, the counter is %d; got %d elements, the counter is %d", n, p.nodes, e, p.elements)
			}
			nodes, elements = nodes+n, elements+e
		}
		return nodes, elements
	}
	walk(q.root, 0)
	if len(depths) > 1 || int64(bytes) != q.bytes {
		t.Fatalf("nodes have the depths %v; got %d bytes, the counter is %d", depths, bytes, q.bytes)
	}
}

func encodeList(t testing.TB, l *List) []byte {
	t.Helper()
	var b bytes.Buffer
	w := snapshot.NewWriter(&b)
	if l.large != nil {
		l.large.Encode(w)
	} else {
		EncodeSmallList(w, l.pack)
	}
	if err := w.Flush(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// checkCoding encodes the list, decodes it, and fails the test unless the result has the same encoding and the
// same nodes.
func (x *listModel) checkCoding() {
	x.Helper()
	file := encodeList(x, &x.l)
	m := NewMemory(arena.New(), testSeed)
	again, err := DecodeList(snapshot.NewReader(bytes.NewReader(file), snapshot.Limits{}), snapshot.TypeListQuicklist2, &m, x.limits)
	if err != nil {
		x.Fatal(err)
	}
	if (again.large == nil) != (x.l.large == nil) || !bytes.Equal(encodeList(x, &again), file) {
		x.Fatal("the decoded list differs")
	}
	if again.large != nil && again.large.Bytes() != x.l.large.Bytes() {
		x.Fatal("the decoded list has another size")
	}
}

// TestListModel makes random changes to a list and to a slice, and compares them. Some changes are made while
// there is a view.
func TestListModel(t *testing.T) {
	t.Parallel()
	r := newRand(t)
	for i := range testsize.Of(20, 40) {
		x := newListModel(t, r, randomListLimits(r))
		for n := range i % 5 * 500 {
			v := strconv.AppendInt(nil, int64(n), 10)
			x.l.Push(v, false)
			x.model = append(x.model, string(v))
		}
		x.l = keepList(x.m, x.l, x.limits)
		for range 10 {
			old, was, frozen := x.l, slices.Clone(x.model), r.IntN(2) == 0
			small := slices.Clone(x.l.pack)
			if frozen {
				x.m.Freeze()
			}
			var seen []byte
			if len(was) > 0 {
				seen = encodeList(t, &old)
			}
			for range r.IntN(60) {
				x.change()
			}
			if !bytes.Equal(old.pack, small) {
				t.Fatal("a change of the list has overwritten its previous value")
			}
			if frozen && len(was) > 0 && !bytes.Equal(encodeList(t, &old), seen) {
				t.Fatal("a change of the list has changed the view")
			}
			for x.m.Frozen && x.m.Release(10) {
				continue
			}
			x.l = keepList(x.m, x.l, x.limits)
			x.check()
		}
	}
}

// FuzzList makes random changes to a list with arbitrary limits, and compares it with a slice.
func FuzzList(f *testing.F) {
	f.Add(uint64(1), -2, 1<<30, 300)
	f.Add(uint64(2), 3, 30, 300)
	f.Add(uint64(3), 0, 0, 100)
	f.Fuzz(func(t *testing.T, seed uint64, fill, packed, changes int) {
		if fill < -1<<31 || changes > 1000 {
			return
		}
		x := newListModel(t, rand.New(rand.NewPCG(seed, 0)), ListLimits{Fill: fill, Packed: packed})
		for range changes {
			x.change()
		}
		x.check()
	})
}

// TestListAgainstRedis makes the same random changes to a list and to one in redis-server. Both must have the same
// nodes.
func TestListAgainstRedis(t *testing.T) {
	t.Parallel()
	server := startRedis(t)
	r := newRand(t)
	for range testsize.Of(12, 40) {
		limits := randomListLimits(r)
		server.Do("CONFIG", "SET", "list-max-listpack-size", strconv.Itoa(limits.Fill))
		server.Do("DEBUG", "QUICKLIST-PACKED-THRESHOLD", strconv.Itoa(limits.Packed))
		server.Do("DEL", "l")
		x := newListModel(t, r, limits)
		for i := range 150 {
			words := x.change()
			if got := server.Do(words...); got[:1] == "-" {
				t.Fatalf("%.100q: Redis replies %s", words, got)
			}
			if len(x.model) == 0 {
				continue
			}
			typ, body := server.Dump("l")
			if ours := encodeList(t, &x.l); typ != byte(snapshot.TypeListQuicklist2) || !bytes.Equal(body, ours) {
				t.Fatalf("change %d, %.100q, limits %v: got nodes\n%s\nRedis has\n%s", i, words, limits, nodesOf(t, ours), nodesOf(t, body))
			}
		}
		x.check()
	}
}

// nodesOf returns a text with the number of elements and bytes of each node of an encoded list.
func nodesOf(t testing.TB, file []byte) (s string) {
	err := snapshot.NewReader(bytes.NewReader(file), snapshot.Limits{}).ListNodes(func(n snapshot.ListNode) error {
		s += fmt.Sprintf(" %d:%d", n.Elements, len(n.Bytes))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// TestDecodeList decodes lists that Redis has written in different encodings, and invalid ones.
func TestDecodeList(t *testing.T) {
	t.Parallel()
	ziplist := "\x11\x00\x00\x00\x0d\x00\x00\x00\x02\x00\x00\x01a\x03\xfe\x07\xff"
	for _, c := range []struct {
		name, file string
		typ        snapshot.Type
		want       []string
		err        error
	}{
		{"strings", "\x02\x03foo\x03bar", snapshot.TypeList, []string{"foo", "bar"}, nil},
		{"ziplist", "\x11" + ziplist, snapshot.TypeListZiplist, []string{"a", "7"}, nil},
		{"ziplists", "\x02\x11" + ziplist + "\x11" + ziplist, snapshot.TypeListQuicklist, []string{"a", "7", "a", "7"}, nil},
		{"nodes", "\x02\x01\x03foo\x02\x09\x09\x00\x00\x00\x01\x00\x07\x01\xff", snapshot.TypeListQuicklist2, []string{"foo", "7"}, nil},
		{"an empty node", "\x02\x01\x03foo\x02\x07\x07\x00\x00\x00\x00\x00\xff", snapshot.TypeListQuicklist2, []string{"foo"}, nil},
		{"only an empty node", "\x01\x02\x07\x07\x00\x00\x00\x00\x00\xff", snapshot.TypeListQuicklist2, nil, ErrEmpty},
		{"no nodes", "\x00", snapshot.TypeListQuicklist2, nil, ErrEmpty},
		{"no strings", "\x00", snapshot.TypeList, nil, ErrEmpty},
		{"a node of another kind", "\x01\x03\x03foo", snapshot.TypeListQuicklist2, nil, snapshot.ErrFormat},
		{"no listpack", "\x01\x02\x03foo", snapshot.TypeListQuicklist2, nil, snapshot.ErrFormat},
		{"no ziplist", "\x03foo", snapshot.TypeListZiplist, nil, snapshot.ErrFormat},
		{"cut short", "\x02\x03foo\x03ba", snapshot.TypeList, nil, snapshot.ErrFormat},
		{"of another type", "\x03foo", snapshot.TypeHashZipmap, nil, snapshot.ErrFormat},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := NewMemory(arena.New(), testSeed)
			l, err := DecodeList(snapshot.NewReader(bytes.NewReader([]byte(c.file)), snapshot.Limits{}), c.typ, &m, ListLimits{Fill: -2, Packed: 1 << 30})
			if !errors.Is(err, c.err) {
				t.Fatalf("got error %v, want %v", err, c.err)
			}
			if err != nil {
				return
			}
			var got []string
			l.Each(0, false, func(v Value) bool {
				got = append(got, v.String())
				return true
			})
			if !slices.Equal(got, c.want) {
				t.Fatalf("got %q, want %q", got, c.want)
			}
		})
	}
}

// TestRemoveAtTheBack checks that removing an element from the end of a long list does not visit the rest of the
// list. LREM counts only the elements up to the one that it removes, so anything more would be work that no limit
// stops.
func TestRemoveAtTheBack(t *testing.T) {
	m := NewMemory(arena.New(), testSeed)
	l := NewList(&m, ListLimits{Fill: -2, Packed: 1 << 30})
	for i := range 300_000 {
		l.Push([]byte(strconv.Itoa(i)), false)
	}
	fastest := func(do func()) time.Duration {
		took := time.Hour
		for range 5 {
			from := time.Now()
			do()
			took = min(took, time.Since(from))
		}
		return took
	}
	all := fastest(func() { l.Each(0, false, func(Value) bool { return true }) })
	last := fastest(func() {
		if n := l.Remove([]byte(strconv.Itoa(l.Len()-1)), 1, true); n != 1 {
			t.Fatalf("removed %d elements, want 1", n)
		}
	})
	if last > all/10 {
		t.Errorf("removing the last element takes %v, want at most a tenth of the time for visiting all elements, which is %v", last, all)
	}
}
