package logitem

import (
	"bytes"
	"testing"
)

// TestItemBytes compares the encoding of items, which logs contain, with its expected bytes.
func TestItemBytes(t *testing.T) {
	t.Parallel()
	get := [][]byte{[]byte("get"), []byte("k")}
	author := &Origin{Node: "n1", Incarnation: 7, Session: 300}
	for _, c := range []struct {
		name string
		item []byte
		want string
	}{
		{"plain", Append(nil, 3, get), "\x03\x02\x03get\x01k"},
		{"of an author", Header{DB: 3, Author: author}.Append(nil, get), "\x83\x80\x80\x80\x10\x02n1\x07\xac\x02\x00\x02\x03get\x01k"},
		{"tracked for an author", Header{DB: 3, Author: author, Tracked: true}.Append(nil, get), "\x83\x80\x80\x80\x30\x02n1\x07\xac\x02\x00\x02\x03get\x01k"},
		{"in a transaction, tracked", Header{Tracked: true}.Append(nil, get), "\x80\x80\x80\x80\x20\x02\x03get\x01k"},
		{"partial", Header{Partial: true}.Append(nil, get), "\x80\x80\x80\x80\x40\x02\x03get\x01k"},
		{"with a ticket", AppendTicketed(nil, Append(nil, 0, get), Ticket{Number: 0x0201, Since: 100, RESP3: true}),
			"\x80\x80\x80\x80\x80\x10\x01\x02\x00\x00\x00\x00\x00\x00\xc9\x01\x02\x03get\x01k"},
		{"with a ticket's issuer", Header{Ticket: Ticket{Number: 0x0201, Since: 100, Issuer: Process{"n1", 7}}}.Append(nil, get),
			"\x80\x80\x80\x80\x80\x10\x00\x00\x00\x00\x00\x00\x00\x00\x02n1\x07\x01\x02\x00\x00\x00\x00\x00\x00\xc8\x01\x02\x03get\x01k"},
		{"in a high database", Append(nil, 1<<14, get), "\x80\x80\x01\x02\x03get\x01k"},
	} {
		if string(c.item) != c.want {
			t.Errorf("%s: got %q, want %q", c.name, c.item, c.want)
		}
		_, args, err := Read(c.item, nil)
		if err != nil || len(args) != 2 || !bytes.Equal(args[1], get[1]) {
			t.Errorf("%s: got arguments %q, error %v", c.name, args, err)
		}
		for n := range c.item {
			if _, _, err := Read(c.item[:n], nil); err == nil {
				t.Errorf("%s: Read accepts the first %d bytes", c.name, n)
			}
		}
	}
}

// TestHeaders encodes and decodes headers.
func TestHeaders(t *testing.T) {
	t.Parallel()
	get := [][]byte{[]byte("get"), []byte("k")}
	want := &Origin{Node: "node", Incarnation: 1 << 60, Session: 9}
	for _, db := range []int{0, 15, 1 << 14, 1 << 20} {
		for _, author := range []*Origin{nil, want} {
			for _, tracked := range []bool{false, true} {
				h, _, err := Read(Header{DB: db, Author: author, Tracked: tracked}.Append(nil, get), nil)
				if err != nil || h.DB != db || h.Tracked != tracked || (h.Author == nil) != (author == nil) || h.Author != nil && *h.Author != *want {
					t.Errorf("database %d, author %v, tracked %v: got %v, error %v", db, author, tracked, h, err)
				}
			}
		}
	}
}

// TestFirstKey checks that FirstKey returns the first argument of a command, and does not read outside a truncated item.
func TestFirstKey(t *testing.T) {
	t.Parallel()
	words := func(w ...string) []byte {
		var args [][]byte
		for _, a := range w {
			args = append(args, []byte(a))
		}
		return Append(nil, 0, args)
	}
	for _, c := range []struct {
		item []byte
		want string
	}{
		{words("SET", "key", "value"), "key"},
		{words("GET", ""), ""},
		{words("DBSIZE"), ""},
	} {
		if got := FirstKey(c.item); string(got) != c.want {
			t.Errorf("%q: got %q, want %q", c.item, got, c.want)
		}
		for n := range len(c.item) {
			if got := FirstKey(c.item[:n]); len(got) > n || !bytes.Contains(c.item, got) {
				t.Errorf("first bytes of %q, %d of them: got %q", c.item, n, got)
			}
		}
	}
}
