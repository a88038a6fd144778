package bigcopy

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestAppendAndGrow(t *testing.T) {
	t.Parallel()
	data := make([]byte, 6*piece)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	sizes := []int{0, 1, piece - 1, piece, piece + 1, 2*piece + 7}
	for _, have := range sizes {
		for _, more := range sizes {
			head, want := data[:have:have], data[:have+more]
			if !bytes.Equal(Append(head, want[have:]), want) || !bytes.Equal(Append(head, string(want[have:])), want) {
				t.Errorf("Append of %d bytes to %d returns other bytes", more, have)
			}
			grown := Grow(head, more)
			if !bytes.Equal(grown, head) || cap(grown) < have+more {
				t.Errorf("Grow of %d bytes by %d returns other bytes, or the capacity %d", have, more, cap(grown))
			}
			if got := Append(grown, want[have:]); len(got) > 0 && &got[0] != &grown[:1][0] {
				t.Errorf("Append of %d bytes to %d does not use the room that there is", more, have)
			}
		}
	}
}

// TestLikeBuiltins compares each function with the one that it replaces, on both sides of the size of a piece.
func TestLikeBuiltins(t *testing.T) {
	for _, size := range []int{10, piece, piece + 1, 2*piece + 7} {
		b := bytes.Repeat([]byte("0123456"), size/7+1)[:size]
		if c := Clone(b); !bytes.Equal(c, b) || &c[0] == &b[0] || String(b) != string(b) {
			t.Errorf("Clone or String of %d bytes is no copy", size)
		}
		if Concat("a", string(b), "z") != "a"+string(b)+"z" {
			t.Errorf("Concat of %d bytes differs", size)
		}
		for _, from := range []int{1, size - 5} {
			for _, v := range [][]byte{nil, []byte("abcd"), b} {
				if !bytes.Equal(Replace(Clone(b), from, from+2, v), slices.Concat(b[:from], v, b[from+2:])) {
					t.Errorf("Replace at %d of %d bytes by %d differs", from, size, len(v))
				}
			}
		}
	}
}
