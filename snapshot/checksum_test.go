package snapshot

import (
	"hash/crc64"
	"math/rand/v2"
	"testing"
)

// TestChecksum compares Checksum with the published check value of the CRC, and with the standard library.
func TestChecksum(t *testing.T) {
	t.Parallel()
	if got := Checksum(0, []byte("123456789")); got != 0xe9c6d914c4b8d9ca {
		t.Errorf("checksum of 123456789: %016x, want e9c6d914c4b8d9ca", got)
	}
	if got := Checksum(5, nil); got != 5 {
		t.Errorf("checksum 5 continued with no bytes: %016x, want 5", got)
	}
	// The standard library's CRC inverts its input and its output. The CRC of RDB does not.
	table := crc64.MakeTable(jones)
	r := rand.New(rand.NewPCG(1, 2))
	p := make([]byte, 300)
	for n := range p {
		p[n] = byte(r.Uint32())
		start := r.Uint64()
		want := ^crc64.Update(^start, table, p[:n])
		if got := Checksum(start, p[:n]); got != want {
			t.Fatalf("%d bytes: %016x, want %016x", n, got, want)
		}
		cut := r.IntN(n + 1)
		if got := Checksum(Checksum(start, p[:cut]), p[cut:n]); got != want {
			t.Fatalf("%d bytes in two parts: %016x, want %016x", n, got, want)
		}
	}
}

func BenchmarkChecksum(b *testing.B) {
	p := make([]byte, chunk)
	b.SetBytes(int64(len(p)))
	for b.Loop() {
		Checksum(0, p)
	}
}
