package murmur

import (
	"encoding/binary"
	"testing"
)

// TestVerificationCodes computes the codes by which SMHasher recognizes a hash function: the hash of the hashes of 256 keys.
func TestVerificationCodes(t *testing.T) {
	var key, sums32, sums64 []byte
	for i := range 256 {
		sums32 = binary.LittleEndian.AppendUint32(sums32, Sum32(key, uint32(256-i)))
		sums64 = binary.LittleEndian.AppendUint64(sums64, Sum64(key, uint64(256-i)))
		key = append(key, byte(i))
	}
	if got := Sum32(sums32, 0); got != 0x27864c1e {
		t.Errorf("Sum32 has the code %#x", got)
	}
	if got := uint32(Sum64(sums64, 0)); got != 0x1f0d3804 {
		t.Errorf("Sum64 has the code %#x", got)
	}
}
