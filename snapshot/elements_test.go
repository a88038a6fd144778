package snapshot

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

// elementsOf returns the elements of a serialized list or set.
func elementsOf(t Type, body string) (all []string, err error) {
	r := NewReader(strings.NewReader(body), Limits{String: 1 << 20})
	add := func(element []byte) error {
		all = append(all, string(element))
		return nil
	}
	switch t {
	case TypeListQuicklist2:
		err = r.ListNodes(func(n ListNode) error {
			if n.Plain {
				return add(n.Bytes)
			}
			before := len(all)
			err := WalkListpack(n.Bytes, func(e Element) error { return add(e.AppendTo(nil)) })
			if err == nil && len(all)-before != n.Elements {
				err = errors.New("ListNode.Elements is not the number of elements")
			}
			return err
		})
	case TypeSet:
		err = r.Set(add)
	case TypeSetIntset:
		var b []byte
		b, err = r.Intset()
		for at := 8; at < len(b); at += int(b[0]) {
			n := littleInt(b[at : at+int(b[0])])
			if err := add(Element{Int: n, IsInt: true}.AppendTo(nil)); err != nil {
				return nil, err
			}
		}
	default:
		err = r.List(t, add)
	}
	return all, err
}

// intsetOf returns an intset whose integers have width bytes.
func intsetOf(width int, all ...int64) []byte {
	b := binary.LittleEndian.AppendUint32(nil, uint32(width))
	b = binary.LittleEndian.AppendUint32(b, uint32(len(all)))
	for _, n := range all {
		b = append(b, binary.LittleEndian.AppendUint64(nil, uint64(n))[:width]...)
	}
	return b
}

// FuzzElements reads arbitrary bytes as the value of each type of list and set.
func FuzzElements(f *testing.F) {
	f.Add(byte(TypeList), []byte("\x02\x01a\x01b"))
	f.Add(byte(TypeSet), []byte("\x02\x01a\x01b"))
	f.Add(byte(TypeListZiplist), append([]byte{40}, ziplistOf("f", 1, -7, "v", "big", 1<<40)...))
	f.Add(byte(TypeListQuicklist2), append([]byte{1, 2, 12}, listpackOf("f", 1)...))
	f.Add(byte(TypeListQuicklist2), []byte("\x01\x01\x03foo"))
	f.Add(byte(TypeSetIntset), append([]byte{12}, intsetOf(2, -1, 1)...))
	f.Fuzz(func(t *testing.T, kind byte, body []byte) {
		_, err := elementsOf(Type(kind), string(body))
		if err != nil && !errors.Is(err, ErrFormat) && !errors.Is(err, ErrLimit) {
			t.Errorf("got error %v, want ErrFormat or ErrLimit", err)
		}
	})
}

// TestElementValidationMatchesRedis is TestHashValidationMatchesRedis for lists and sets. In lists of several
// nodes, the damaged node is between two valid ones.
func TestElementValidationMatchesRedis(t *testing.T) {
	t.Parallel()
	client := startRedis(t, t.TempDir(), "--sanitize-dump-payload", "yes")
	seed := uint64(time.Now().UnixNano())
	t.Logf("seed %d", seed)
	r := rand.New(rand.NewPCG(seed, 0))
	one := func(w *Writer, b []byte) { w.String(b) }
	packs, zips := [][]byte{listpackOf("f", 1, -7, "v", "big", 1<<40), listpackOf(300, strings.Repeat("x", 70))},
		[][]byte{ziplistOf("f", 1, -7, "v", "big", 1<<40), ziplistOf(300, strings.Repeat("x", 300))}
	for _, c := range []struct {
		typ   Type
		valid [][]byte
		write func(w *Writer, b []byte)
		all   []any
	}{
		{TypeSetIntset, [][]byte{intsetOf(2, -3, 1, 2), intsetOf(4, -70000, 5), intsetOf(8, -1<<40, 0, 1<<50)}, one, []any{"smembers", "k"}},
		{TypeListZiplist, zips, one, []any{"lrange", "k", 0, -1}},
		{TypeListQuicklist, zips, func(w *Writer, b []byte) {
			w.Length(3)
			for _, b := range [][]byte{zips[0], b, zips[1]} {
				w.String(b)
			}
		}, []any{"lrange", "k", 0, -1}},
		{TypeListQuicklist2, packs, func(w *Writer, b []byte) {
			w.Length(3)
			w.ListNode(false, packs[1])
			w.ListNode(false, b)
			w.ListNode(true, []byte("plain"))
		}, []any{"lrange", "k", 0, -1}},
	} {
		for range rounds(1500) {
			blob := damaged(r, c.valid[r.IntN(len(c.valid))])
			body := value(t, func(w *Writer) { c.write(w, blob) })
			theirs := restoreValue(t, client, c.typ, body)
			ours, err := elementsOf(c.typ, body)
			if theirs == nil && err != nil && strings.Contains(err.Error(), "wrong length behind an element") {
				continue // see knownStricter
			}
			if accepted := err == nil && len(ours) > 0; accepted != (theirs == nil) {
				t.Fatalf("%v: %q: Redis returns %v, Reader returns %v and %q", c.typ, blob, theirs, err, ours)
			} else if !accepted {
				continue
			}
			var got []string
			for _, e := range inDB(t, client, 0, c.all)[0].([]any) {
				got = append(got, e.(string))
			}
			if !slices.Equal(got, ours) {
				t.Fatalf("%v: %q: Redis has %q, Reader returns %q", c.typ, blob, got, ours)
			}
		}
	}
}

// TestListNodes checks that ListNodes returns the nodes that were written, except packed nodes without elements.
func TestListNodes(t *testing.T) {
	t.Parallel()
	body := value(t, func(w *Writer) {
		w.Length(4)
		w.ListNode(true, nil)
		w.ListNode(false, listpackOf("a", 1))
		w.ListNode(false, listpackOf())
		w.ListNode(true, []byte(noise(100000)))
	})
	var nodes []ListNode
	err := NewReader(strings.NewReader(body), Limits{}).ListNodes(func(n ListNode) error {
		nodes = append(nodes, n)
		return nil
	})
	if err != nil || len(nodes) != 3 {
		t.Fatalf("got %d nodes, want 3; error %v", len(nodes), err)
	}
	if n := nodes[1]; n.Plain || n.Elements != 2 || !bytes.Equal(n.Bytes, listpackOf("a", 1)) {
		t.Errorf("packed node: got %v", n)
	}
	if n := nodes[2]; !nodes[0].Plain || len(nodes[0].Bytes) > 0 || !n.Plain || string(n.Bytes) != noise(100000) {
		t.Error("plain nodes: got other contents than were written")
	}
}
