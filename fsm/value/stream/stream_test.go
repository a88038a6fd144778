package stream

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/fsm/arena"
	"github.com/redraftdb/redraft/fsm/internal/ordered"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/snapshot"
)

// modelEntry is an entry in a model of a stream.
type modelEntry struct {
	id    ID
	pairs []string
}

// flatten returns the fields and values of an entry.
func flatten(e *Entry) []string {
	var pairs []string
	e.Each(func(field, v value.Value) { pairs = append(pairs, field.String(), v.String()) })
	return pairs
}

// checkStream fails the test unless a stream has the expected entries, also after encoding and decoding it.
func checkStream(t testing.TB, m *value.Memory, s *Stream, want []modelEntry) {
	t.Helper()
	for _, reverse := range []bool{false, true} {
		var got []modelEntry
		s.Range(ID{}, MaxID(), reverse, func(e *Entry) bool {
			got = append(got, modelEntry{e.ID, flatten(e)})
			return true
		})
		if reverse {
			slices.Reverse(got)
		}
		if !slices.EqualFunc(got, want, func(a, b modelEntry) bool { return a.id == b.id && slices.Equal(a.pairs, b.pairs) }) {
			t.Fatalf("reverse %v: got %v, want %v", reverse, got, want)
		}
	}
	newest, any := s.LastEntryID()
	if s.Len() != len(want) || any != (len(want) > 0) || any && (newest != want[len(want)-1].id || s.FirstID != want[0].id) {
		t.Fatalf("got %d entries from %v to %v, want %d", s.Len(), s.FirstID, newest, len(want))
	}
	packed := int64(0)
	ordered.Scan(s.nodes, func(n *node) bool {
		if elements, err := snapshot.ValidateListpack(n.pack); err != nil || elements != int(n.elements) {
			t.Fatalf("node %v: got %d elements, the counter is %d; error %v", n.id, elements, n.elements, err)
		}
		packed += int64(len(n.pack))
		return true
	})
	if packed != s.packedBytes {
		t.Fatalf("got %d bytes of listpacks, the counter is %d", packed, s.packedBytes)
	}
	checkGroups(t, s)
	image := encoded(t, s)
	back, err := Decode(snapshot.NewReader(bytes.NewReader(image), snapshot.Limits{}), snapshot.TypeStreamListpacks2, m)
	if err != nil {
		t.Fatal(err)
	}
	if again := encoded(t, back); !bytes.Equal(again, image) || back.Bytes() != s.Bytes() {
		t.Fatalf("the decoded stream differs")
	}
}

// checkGroups fails the test unless each pending entry of a group belongs to exactly one of its consumers.
func checkGroups(t testing.TB, s *Stream) {
	t.Helper()
	s.EachGroup(func(g *Group) {
		owned := 0
		g.EachConsumer(func(c *Consumer) {
			g.EachPending(c, ID{}, func(p Pending) bool {
				owned++
				if p.owner != c.name {
					t.Fatalf("group %q: %v is pending for consumer %q, but its owner is %q", g.name, p.ID, *c.name, *p.owner)
				}
				return true
			})
		})
		if owned != g.PendingCount() {
			t.Fatalf("group %q: got %d pending entries, and %d in its consumers", g.name, g.PendingCount(), owned)
		}
	})
}

func encoded(t testing.TB, s *Stream) []byte {
	t.Helper()
	var b bytes.Buffer
	w := snapshot.NewWriter(&b)
	s.Encode(w)
	if err := w.Flush(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// randomPairs returns random fields and values, in two forms. Most results have the same fields, which streams
// store only once.
func randomPairs(rnd *rand.Rand) (pairs [][]byte, text []string) {
	for i := range 1 + rnd.IntN(3) {
		field := fmt.Sprintf("f%d", i)
		if rnd.IntN(5) == 0 {
			field = fmt.Sprint(rnd.IntN(300))
		}
		v := fmt.Sprint(rnd.Uint64() >> rnd.IntN(64))
		if rnd.IntN(10) == 0 {
			v = string(bytes.Repeat([]byte("x"), rnd.IntN(10000)))
		}
		pairs = append(pairs, []byte(field), []byte(v))
		text = append(text, field, v)
	}
	return pairs, text
}

// TestStreamModel makes random changes to a stream and to a slice, and compares them. Some changes are made while
// there is a view.
func TestStreamModel(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 20))
	for range 20 {
		m := value.NewMemory(arena.New(), 1)
		s := New(&m)
		limits := Limits{Bytes: []int{0, 300, 4096}[rnd.IntN(3)], Entries: []int64{0, 1, 10, 200}[rnd.IntN(4)]}
		var want []modelEntry
		var view *Stream
		var image []byte
		for step := range 600 {
			s = s.Writable(&m)
			want = changeStream(t, rnd, &m, s, want, limits)
			if step%50 == 0 {
				checkStream(t, &m, s, want)
				if view != nil {
					if !bytes.Equal(encoded(t, view), image) {
						t.Fatal("a change of the stream has changed the view")
					}
					m.Release(1)
				}
				m.Freeze()
				view, image = s, encoded(t, s)
			}
		}
		checkStream(t, &m, s, want)
		checkStream(t, &m, s.CopyTo(&m, nil).(*Stream), want)
	}
}

// changeStream makes the same random change to a stream and to its model.
func changeStream(t *testing.T, rnd *rand.Rand, m *value.Memory, s *Stream, want []modelEntry, limits Limits) []modelEntry {
	pick := func() ID {
		if len(want) == 0 || rnd.IntN(10) == 0 {
			return ID{MS: uint64(rnd.IntN(2000))}
		}
		return want[rnd.IntN(len(want))].id
	}
	switch rnd.IntN(12) {
	case 0:
		id := pick()
		i := slices.IndexFunc(want, func(e modelEntry) bool { return e.id == id })
		if s.Delete(m, id) != (i >= 0) {
			t.Fatalf("Delete(%v) returned the wrong result; the model has it at %d", id, i)
		}
		if i >= 0 {
			return slices.Delete(want, i, i+1)
		}
	case 1:
		trim := TrimOptions{Max: int64(len(want) - rnd.IntN(len(want)/4+1))}
		if n := s.Trim(m, trim); n != int64(len(want))-trim.Max {
			t.Fatalf("Trim removed %d of %d entries, want %d left", n, len(want), trim.Max)
		}
		return want[int64(len(want))-trim.Max:]
	case 2:
		trim := TrimOptions{ByID: rnd.IntN(2) == 0, Min: pick(), Max: int64(rnd.IntN(len(want) + 1)), Approx: true}
		n := s.Trim(m, trim)
		if n > int64(len(want)) || !trim.ByID && n > int64(len(want))-trim.Max {
			t.Fatalf("Trim removed %d of %d entries, which is too many for %+v", n, len(want), trim)
		}
		return want[n:]
	case 3:
		from, to, limit := pick(), pick(), rnd.IntN(20)
		n := 0
		for _, e := range want {
			if e.id.Compare(from) >= 0 && e.id.Compare(to) <= 0 && (limit == 0 || n < limit) {
				n++
			}
		}
		if got := s.Count(from, to, limit); got != n {
			t.Fatalf("want %d entries from %v to %v with limit %d, Count returned %d", n, from, to, limit, got)
		}
	case 4:
		changeGroups(rnd, m, s, pick)
	case 5:
		newest, any := s.LastEntryID()
		switch {
		case !any:
			s.SetLastID(pick())
		case rnd.IntN(4) == 0:
			s.SetLastID(newest)
		case rnd.IntN(4) == 0: // creates a node in which all entries are deleted
			s.Delete(m, newest)
			return want[s.Trim(m, TrimOptions{ByID: true, Min: newest}) : len(want)-1]
		}
	default:
		id, ok := s.NextID(int64(s.LastID.MS) + rnd.Int64N(3))
		pairs, text := randomPairs(rnd)
		if !ok {
			t.Fatal("NextID returned no ID")
		}
		if err := s.Add(m, s.LastID, pairs, limits); !errors.Is(err, ErrIDTooSmall) {
			t.Fatalf("Add with an existing ID: got error %v, want ErrIDTooSmall", err)
		}
		if err := s.Add(m, id, pairs, limits); err != nil {
			t.Fatal(err)
		}
		return append(want, modelEntry{id, text})
	}
	return want
}

// changeGroups makes a random change to the consumer groups of a stream.
func changeGroups(rnd *rand.Rand, m *value.Memory, s *Stream, pick func() ID) {
	name := fmt.Appendf(nil, "g%d", rnd.IntN(3))
	s.CreateGroup(m, name, pick(), ReadUnknown)
	g := s.WritableGroup(m, name)
	consumer := fmt.Appendf(nil, "c%d", rnd.IntN(4))
	switch rnd.IntN(12) {
	case 0:
		s.DestroyGroup(name)
	case 1:
		g.DeleteConsumer(m, consumer)
	case 2, 3, 4:
		g.Ack(m, pick())
	default:
		for range 5 {
			c, _ := g.EnsureConsumer(m, consumer, 5)
			g.Assign(m, c, Pending{ID: pick(), DeliveryTime: 7, DeliveryCount: 1})
		}
	}
}
