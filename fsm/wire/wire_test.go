package wire

import (
	"encoding/binary"
	"testing"
)

// TestReader decodes a message of which more and more bytes are present. The Reader must fail until all fields are
// there.
func TestReader(t *testing.T) {
	t.Parallel()
	b := binary.AppendUvarint(nil, 300)
	b = AppendBytes(b, "word")
	b = append(b, 7)
	b = binary.LittleEndian.AppendUint64(b, 1<<60)
	b = append(b, "rest"...)
	for n := range len(b) + 1 {
		r := NewReader(b[:n])
		number := r.Uvarint()
		word := string(r.Bytes())
		single := r.Byte()
		fixed := r.Uint64()
		if whole := n >= len(b)-len("rest"); r.Failed() == whole {
			t.Fatalf("first %d bytes: Failed returned %v", n, r.Failed())
		}
		if r.Failed() {
			if r.Len() != 0 || r.Uvarint() != 0 || r.Bytes() != nil || r.Byte() != 0 || r.Uint64() != 0 || r.Done() {
				t.Fatalf("first %d bytes: a method returned data after the Reader had failed", n)
			}
			continue
		}
		if number != 300 || word != "word" || single != 7 || fixed != 1<<60 {
			t.Fatalf("first %d bytes: got %d %q %d %d", n, number, word, single, fixed)
		}
		if left := len(b) - len("rest"); r.Done() != (n == left) || string(r.Rest()) != "rest"[:n-left] || !r.Done() {
			t.Fatalf("first %d bytes: Rest or Done returned the wrong result", n)
		}
	}
}

// TestLengthBeyondTheEnd checks that Bytes fails if the length of the string is greater than the rest of the
// message.
func TestLengthBeyondTheEnd(t *testing.T) {
	t.Parallel()
	r := NewReader(binary.AppendUvarint(nil, 1<<63))
	if r.Bytes() != nil || !r.Failed() {
		t.Error("Bytes returned a string that is longer than the rest of the message")
	}
}
