package snapshot

import (
	"bytes"
	"testing"
)

// TestPayload compares a payload of DUMP with that of Redis, and checks that damaged and truncated payloads are
// refused.
func TestPayload(t *testing.T) {
	t.Parallel()
	b := AppendPayload([]byte("before"), Version, func(w *Writer) {
		w.Key(TypeString, []byte("a key that is not part of the payload"))
		w.Int(5)
	})
	if want := "before\x00\xc0\x05\n\x00c/_f\x83/\xb3Q"; string(b) != want { // redis-server's DUMP of 5
		t.Fatalf("got payload %q, want %q", b, want)
	}
	b = b[len("before"):]
	r, typ, ok := OpenPayload(b)
	if !ok || typ != TypeString {
		t.Fatalf("got type %v, valid: %v", typ, ok)
	}
	if s, form, err := r.String(); string(s) != "5" || form != FormInt || err != nil {
		t.Fatalf("got %q, form %d, error %v", s, form, err)
	}
	if _, err := r.Length(); err == nil {
		t.Error("the reader does not end after the value")
	}
	for i := range b {
		other := bytes.Clone(b)
		other[i] ^= 1
		if _, _, ok := OpenPayload(other); ok {
			t.Errorf("a payload is accepted although byte %d has changed", i)
		}
		if _, _, ok := OpenPayload(b[:i]); ok {
			t.Errorf("a payload is accepted although it has only its first %d bytes", i)
		}
	}
}
