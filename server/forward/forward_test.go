package forward

import (
	"bytes"
	"slices"
	"testing"
)

func TestFrameRoundTrip(t *testing.T) {
	t.Parallel()
	f := Frame{Group: 0, Request: 300, Node: "n1", Incarnation: 1 << 63, Client: 9, User: "default", Protocol: 3,
		Items: [][]byte{[]byte("one"), {}, bytes.Repeat([]byte{0xff}, 200)}}
	b := f.Append(nil)
	var g Frame
	if err := g.Decode(b); err != nil {
		t.Fatal(err)
	}
	if again := g.Append(nil); !bytes.Equal(again, b) || g.Incarnation != f.Incarnation || len(g.Items) != 3 {
		t.Errorf("the frame %+v was decoded as %+v", f, g)
	}
	for i := range b {
		if err := new(Frame).Decode(b[:i]); err == nil {
			t.Errorf("the first %d bytes of a frame were decoded without an error", i)
		}
	}
	if err := g.Decode(append(b, 0)); err == nil {
		t.Error("a frame with an extra byte was decoded without an error")
	}
	a := Answer{Outcome: Applied, Request: 300, Index: 1 << 40, Times: []int64{5, 300}, Replies: []byte("+OK\r\n")}
	b = a.Append(nil)
	var back Answer
	if err := back.Decode(b); err != nil || back.Index != a.Index || string(back.Replies) != "+OK\r\n" || !slices.Equal(back.Times, a.Times) {
		t.Errorf("the answer %+v was decoded as %+v, %v", a, back, err)
	}
	want := []byte{2, 0, 0xac, 0x02, 0x80, 0x80, 0x80, 0x80, 0x80, 0x20, 2, 5, 0xac, 0x02, 5, '+', 'O', 'K', '\r', '\n'}
	if !bytes.Equal(b, want) {
		t.Errorf("the encoded answer is % x, want % x", b, want)
	}
}

func FuzzFrame(f *testing.F) {
	f.Add((&Frame{Node: "n", User: "default", Protocol: 2, Items: [][]byte{[]byte("x")}}).Append(nil))
	f.Add((&Answer{Index: 5, Replies: []byte("+OK\r\n")}).Append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		var fr Frame
		if fr.Decode(b) == nil {
			var again Frame
			if err := again.Decode(fr.Append(nil)); err != nil || len(again.Items) != len(fr.Items) {
				t.Errorf("encoding and decoding a frame again changed it, or failed: %v", err)
			}
		}
		var a Answer
		if a.Decode(b) == nil {
			if err := new(Answer).Decode(a.Append(nil)); err != nil {
				t.Errorf("an answer that was encoded again cannot be decoded: %v", err)
			}
		}
	})
}
