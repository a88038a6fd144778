package output

import (
	"bytes"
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
	if out.WriteReply(both[:len(reply)]); &out.Buf[0] != &both[0] {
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
