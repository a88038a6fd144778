package idempotence

import (
	"encoding/binary"
	"math/bits"

	"github.com/zeebo/xxh3"
)

// NameOf returns the name that IDMPAUTO gives a message. pairs holds the message's fields and values, alternating. The order of the fields
// does not matter. Names are stored in RDB files, so these are the 16 bytes that Redis calculates on a 64-bit little-endian machine.
func NameOf(pairs [][]byte) string {
	var sum, parity xxh3.Uint128
	var length [8]byte
	h := xxh3.New()
	for ; len(pairs) > 0; pairs = pairs[2:] {
		h.Reset()
		binary.LittleEndian.PutUint64(length[:], uint64(len(pairs[0])))
		for _, chunk := range [...][]byte{pairs[0], length[:], pairs[1]} {
			_, _ = h.Write(chunk) // it never fails
		}
		pair := h.Sum128()
		sum = xxh3.Uint128{Lo: sum.Lo + pair.Lo, Hi: sum.Hi + pair.Hi}
		parity = xxh3.Uint128{Lo: parity.Lo ^ pair.Lo, Hi: parity.Hi ^ pair.Hi}
	}
	name := binary.LittleEndian.AppendUint64(nil, sum.Lo^bits.RotateLeft64(parity.Hi, 1))
	return string(binary.LittleEndian.AppendUint64(name, sum.Hi^bits.RotateLeft64(parity.Lo, 1)))
}
