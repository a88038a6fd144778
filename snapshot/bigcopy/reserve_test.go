package bigcopy

import (
	"bytes"
	"testing"
)

func TestReserve(t *testing.T) {
	t.Parallel()
	for _, n := range []int{1, piece, piece + 1, 3 * piece} {
		room, want := Reserve(n), bytes.Repeat([]byte{7}, n)
		if got := Append(room, want); cap(room) != n || !bytes.Equal(got, want) || &got[0] != &room[:1][0] {
			t.Errorf("room for %d bytes has the length %d and the capacity %d, or was not used", n, len(room), cap(room))
		}
	}
}
