package blocked

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/fsm/logitem"
)

// TestModel adds and removes random blocked commands, and compares the indexes of Commands with a plain list.
func TestModel(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 1))
	l := New()
	var list []*Command
	for n := range uint64(3000) {
		node := fmt.Sprint("n", rnd.IntN(3))
		switch rnd.IntN(20) {
		case 0:
			l.MarkAway(node)
		case 1, 2:
			l.Return(node, 0)
		}
		if len(list) > 0 && rnd.IntN(5) < 2 {
			i := rnd.IntN(len(list))
			l.Remove(list[i])
			list = slices.Delete(list, i, i+1)
		} else {
			c := &Command{Origin: logitem.Origin{Node: node, Request: n}, Deadline: int64(rnd.IntN(5)), NeedsKey: rnd.IntN(2) == 0}
			for range 1 + rnd.IntN(4) { // may contain a key twice
				c.Keys = append(c.Keys, Key{rnd.IntN(2), fmt.Sprint(rnd.IntN(5))})
			}
			l.Add(c)
			list = append(list, c)
		}
		compare(t, l, list)
	}
}

// compare fails the test unless l returns the commands of list, in the same order, from each of its indexes.
func compare(t *testing.T, l *Commands, list []*Command) {
	t.Helper()
	if got := l.Select(func(*logitem.Origin) bool { return true }); !slices.Equal(got, list) || l.Len() != len(list) {
		t.Fatalf("got %d commands, want %d, in the order in which they were added", len(got), len(list))
	}
	waits := 0
	for db := range 2 {
		for name := range 5 {
			key := Key{db, fmt.Sprint(name)}
			var got, want []*Command
			for c := l.Next(key, nil); c != nil; c = l.Next(key, c) {
				got = append(got, c)
			}
			needed := false
			for _, c := range list {
				if slices.Contains(c.Keys, key) {
					want = append(want, c)
					needed = needed || c.NeedsKey
				}
			}
			waits += len(want)
			if l.Awaited(key) != (len(want) > 0) {
				t.Fatalf("%v: Awaited returns %v with %d commands", key, l.Awaited(key), len(want))
			}
			want = slices.DeleteFunc(want, func(c *Command) bool { return c.process.away })
			if !slices.Equal(got, want) || l.Needed(key) != needed {
				t.Fatalf("%v: got %d commands, want %d; Needed returns %v", key, len(got), len(want), l.Needed(key))
			}
		}
	}
	if l.Waits() != waits {
		t.Fatalf("Waits: got %d, want %d", l.Waits(), waits)
	}
	var first *Command
	for _, c := range list {
		if c.Deadline != 0 && (first == nil || c.Deadline < first.Deadline) {
			first = c
		}
	}
	if got := l.Expired(10); got != first || first != nil && (l.NextDeadline() != first.Deadline || l.Expired(first.Deadline-1) != nil) {
		t.Fatalf("first deadline: got %v, want %v", got, first)
	}
}

// TestEncoding compares the encoding of a blocked command, which snapshots contain, with its expected bytes.
func TestEncoding(t *testing.T) {
	t.Parallel()
	c := &Command{Origin: logitem.Origin{Node: "node", Incarnation: 7, Session: 300, Request: 2}, Deadline: 1 << 40,
		Keys: []Key{{0, "a"}, {3, ""}}, Item: []byte("item"), NeedsKey: true}
	b := c.Append(nil)
	if want := "\x04node\x07\xac\x02\x02\x80\x80\x80\x80\x80\x20\x01\x02\x00\x01a\x03\x00item"; string(b) != want {
		t.Errorf("got %q, want %q", b, want)
	}
	if got, err := Read(b, 4); err != nil || !reflect.DeepEqual(got, c) {
		t.Errorf("got %v, error %v", got, err)
	}
	l := New()
	l.Add(c)
	l.MarkAway("node")
	l.Gone(5)
	if got, err := Read(c.Append(nil), 4); err != nil || !got.process.away || got.process.since != 5 || !reflect.DeepEqual(got.Keys, c.Keys) {
		t.Errorf("of a node that is away: got %v, error %v", got, err)
	}
	if _, err := Read(b, 3); err == nil {
		t.Error("Read accepts a database that does not exist")
	}
	for n := range len(b) - len(c.Item) {
		if _, err := Read(b[:n], 4); err == nil {
			t.Errorf("Read accepts the first %d bytes", n)
		}
	}
}
