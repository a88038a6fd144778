package push

import (
	"testing"

	"github.com/redraftdb/redraft/server/resp"
)

// TestMessageBytes: a message must be encoded only once for each version of the protocol.
func TestMessageBytes(t *testing.T) {
	t.Parallel()
	encoded := 0
	m := NewMessage(func(w *resp.Writer) { encoded++; w.Push(1); w.Text("x") })
	for range 3 {
		if a, b := string(m.Bytes(false)), string(m.Bytes(true)); a != "*1\r\n$1\r\nx\r\n" || b != ">1\r\n$1\r\nx\r\n" {
			t.Errorf("the message is %q in RESP2 and %q in RESP3", a, b)
		}
	}
	if encoded != 2 {
		t.Errorf("the message was encoded %d times, want 2", encoded)
	}
}
