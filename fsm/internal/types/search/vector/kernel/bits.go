package kernel

import (
	"encoding/binary"
	"math/bits"
)

// DifferingBits returns the number of bits in which a and b differ. They must have the same length, which is a multiple of 8.
func DifferingBits(a, b string) (count int) {
	for ; len(a) >= 8 && len(b) >= 8; a, b = a[8:], b[8:] {
		count += bits.OnesCount64(wordAt(a) ^ wordAt(b))
	}
	return count
}

// HasBitsFrom reports whether a vector has a set bit at position n or beyond. The vector must be the fewest words of 8 bytes that hold n
// bits.
func HasBitsFrom(vector string, n int) bool {
	return n%64 != 0 && wordAt(vector[len(vector)-8:])>>(n%64) != 0
}

func wordAt(s string) uint64 { return binary.LittleEndian.Uint64([]byte(s[:8])) }
