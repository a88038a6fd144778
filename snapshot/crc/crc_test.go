package crc

import (
	"hash/crc64"
	"math/rand/v2"
	"testing"
)

func TestUpdate(t *testing.T) {
	random := rand.NewChaCha8([32]byte{})
	data := make([]byte, 3*maxFolded)
	_, _ = random.Read(data) // never fails
	for _, polynomial := range []uint64{crc64.ECMA, crc64.ISO, 0x95ac9329ac4bc9b5} {
		table, reference := NewTable(polynomial), crc64.MakeTable(polynomial)
		check := func(p []byte) {
			start := random.Uint64()
			if got, want := table.Update(start, p), ^crc64.Update(^start, reference, p); got != want {
				t.Fatalf("polynomial %x, %d bytes: got %x, want %x", polynomial, len(p), got, want)
			}
		}
		for size := range 3 * minFolded {
			check(data[size%17:][:size])
		}
		for _, size := range []int{maxFolded - 1, maxFolded, maxFolded + 1, maxFolded + minFolded, len(data)} {
			check(data[:size])
		}
	}
}

func BenchmarkUpdate(b *testing.B) {
	table, data := NewTable(crc64.ECMA), make([]byte, 64<<10)
	for name, update := range map[string]func(uint64, []byte) uint64{"fastest": table.Update, "tables": table.lookUp} {
		b.Run(name, func(b *testing.B) {
			b.SetBytes(int64(len(data)))
			for b.Loop() {
				update(0, data)
			}
		})
	}
}
