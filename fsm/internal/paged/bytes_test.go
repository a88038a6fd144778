package paged

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"testing"

	"github.com/redraftdb/redraft/fsm/keyspace"
)

// TestBytes compares Bytes, its copies and its views with slices.
func TestBytes(t *testing.T) {
	const size = 9*PageSize + 24
	type pair struct {
		Bytes
		model []byte
	}
	r, m := rand.New(rand.NewPCG(1, 2)), keyspace.New(1).Memory()
	now := pair{NewBytes(size), make([]byte, size)}
	var earlier []pair
	for range 300 {
		at := r.Uint64N(size)
		word := at &^ 3
		if now.Byte(at) != now.model[at] || now.Uint32(word) != binary.LittleEndian.Uint32(now.model[word:]) {
			t.Fatalf("the bytes at %d differ from the model", at)
		}
		switch r.IntN(6) {
		case 0:
			m.Pin()
			earlier = append(earlier, pair{now.Bytes, bytes.Clone(now.model)})
		case 1:
			earlier = append(earlier, pair{now.CopyTo(m), bytes.Clone(now.model)})
		case 2:
			now.SetBit(m, 8*at+at%8)
			now.model[at] |= 1 << (at % 8)
		case 3:
			now.SetByte(m, at, byte(at))
			now.model[at] = byte(at)
		case 4:
			n := r.Uint32()
			now.SetUint32(m, word, n)
			binary.LittleEndian.PutUint32(now.model[word:], n)
		default:
			data := bytes.Repeat([]byte{byte(at)}, int(min(size-at, r.Uint64N(2*PageSize))))
			now.Write(m, at, data)
			copy(now.model[at:], data)
		}
	}
	for i, p := range append(earlier, now) {
		cut := r.Uint64N(size)
		if !bytes.Equal(p.Append(p.Append(nil, 0, cut), cut, size), p.model) {
			t.Fatalf("copy %d differs from its model", i)
		}
	}
}
