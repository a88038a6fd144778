package logitem

import (
	"bytes"
	"testing"
)

func TestDraft(t *testing.T) {
	t.Parallel()
	for _, length := range []int{0, 1, 120, 127, 128, 16383, 16384} {
		h, args := Header{DB: 3, Author: &Origin{Node: "a"}}, [][]byte{[]byte("set"), bytes.Repeat([]byte("v"), length)}
		inner := Draft{Header: h, Args: args}
		d := Draft{Args: args[:1], Inner: []Draft{inner, {Args: args[:1], Inner: []Draft{inner}}}}
		want := Append(nil, 0, [][]byte{args[0], h.Append(nil, args), Append(nil, 0, [][]byte{args[0], h.Append(nil, args)})})
		if got := d.Encode(); !bytes.Equal(got, want) || d.Len() != len(want) {
			t.Fatalf("length %d: Len is %d, and Encode returns %.60q; want %d and %.60q", length, d.Len(), got, len(want), want)
		}
		for _, size := range []int{1, 7, len(want), len(want) + 1} {
			var got []byte
			for part := range d.Parts(size) {
				if len(part) == 0 || len(part) != min(size, len(want)-len(got)) {
					t.Fatalf("parts of %d bytes: the one at %d has %d", size, len(got), len(part))
				}
				got = append(got, part...)
			}
			if !bytes.Equal(got, want) {
				t.Fatalf("parts of %d bytes do not make up the item", size)
			}
			for range d.Parts(size) {
				break // a further part would panic
			}
		}
	}
}
