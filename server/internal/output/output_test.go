package output

import (
	"bytes"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/server/internal/bigbuf"
	"github.com/redraftdb/redraft/server/resp"
)

// TestLargeRepliesAreHandedOver: the buffer takes one reply out of several without a copy, and leaves the next one alone.
func TestLargeRepliesAreHandedOver(t *testing.T) {
	var w resp.Writer
	w.Bulk(bytes.Repeat([]byte("x"), bigbuf.Large))
	reply, out := w.Buf, New(2, nil)
	both := bytes.Repeat(reply, 2)
	out.WriteReply(both[:len(reply)])
	if &out.Buf[0] != &both[0] {
		t.Error("the reply was copied")
	}
	out.Int(1)
	out.SetMark()
	out.WriteReply(both[len(reply):])
	out.InsertAtMark([]byte("message"))
	out.RefuseSlot()
	out.Encode()
	if want := bytes.Join([][]byte{reply, []byte(":1\r\nmessage"), reply, []byte(encodedRefusal)}, nil); !bytes.Equal(out.Buf, want) {
		t.Error("the buffer has wrong bytes")
	}
}

func TestNumbersObserveTheLimit(t *testing.T) {
	const limit = 2 << 20
	out := &Buffer{OverLimit: func(n int64) bool { return n > limit }}
	for range limit {
		out.Int(1)
	}
	if !out.Overflowed || len(out.Buf) > limit+maxFraming {
		t.Errorf("%d bytes, and Overflowed is %v", len(out.Buf), out.Overflowed)
	}
}

func TestLongArrayIsNotCopiedAgain(t *testing.T) {
	const elements = 200_000
	out, element, copied := New(2, nil), make([]byte, 100), 0
	out.Array(elements)
	for range elements {
		before := out.Buf
		out.Bulk(element)
		if cap(out.Buf) != cap(before) && len(before) > bigbuf.Small {
			copied += len(before)
		}
	}
	if copied > len(out.Buf)/10 || cap(out.Buf) > len(out.Buf)*5/4 {
		t.Errorf("for %d bytes, %d were copied, and the capacity is %d", len(out.Buf), copied, cap(out.Buf))
	}
}

func TestBulkPieces(t *testing.T) {
	out := &Buffer{OverLimit: func(int64) bool { return true }}
	out.BulkPieces(5, slices.Chunk([]byte("hello"), 2))
	out.BulkPieces(AlwaysAllowed, nil)
	if string(out.Buf) != "$5\r\nhello\r\n" || !out.Overflowed {
		t.Errorf("the buffer has %q, and Overflowed is %v", out.Buf, out.Overflowed)
	}
	if n := MissingBytes(out.Buf[:6]); n != len(out.Buf)-6 {
		t.Errorf("MissingBytes returned %d", n)
	}
}

// TestRepliesAskForMemory: however a long reply is written, the buffer holds little more than the node has granted.
func TestRepliesAskForMemory(t *testing.T) {
	const free = 3 << 20
	long := make([]byte, 2*free)
	for name, write := range map[string]func(o *Buffer){
		"a string":       func(o *Buffer) { o.Bulk(long) },
		"encoded":        func(o *Buffer) { o.WriteRaw(long) },
		"pieces":         func(o *Buffer) { o.BulkPieces(len(long), slices.Chunk(long, 4096)) },
		"short elements": func(o *Buffer) { slices.Chunk(long, 100)(func(b []byte) bool { o.Bulk(b); return true }) },
	} {
		left := int64(free)
		limited := Buffer{TakeMemory: func(bytes int64) bool {
			left -= bytes
			return left >= 0
		}}
		o := limited.NewAlike()
		write(o)
		if !o.Overflowed || len(o.Buf) > free+memoryStep {
			t.Errorf("%s: the buffer has %d bytes, and Overflowed is %t", name, len(o.Buf), o.Overflowed)
		}
	}
}
