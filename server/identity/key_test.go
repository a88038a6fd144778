package identity

import (
	"bytes"
	"crypto/cipher"
	"errors"
	"testing"
)

// TestDecryptWithWrongPassword checks that what a wrong password yields is not taken for a key, even if the padding is right by
// chance, as in one case of 256.
func TestDecryptWithWrongPassword(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name  string
		plain []byte
		want  error
	}{
		{"a sequence", []byte{0x30, 3, 2, 1, 5}, nil},
		{"a string", []byte{4, 1, 7}, errPass},
		{"a sequence with more behind it", []byte{0x30, 3, 2, 1, 5, 9}, errPass},
		{"no ASN.1", []byte{0x30, 99}, errPass},
	} {
		for _, s := range schemes() {
			secret := make([]byte, s.key)
			block, err := s.block(secret)
			if err != nil {
				t.Fatal(err)
			}
			size := block.BlockSize()
			pad := size - len(c.plain)%size
			data := append(bytes.Clone(c.plain), bytes.Repeat([]byte{byte(pad)}, pad)...)
			iv := make([]byte, size)
			cipher.NewCBCEncrypter(block, iv).CryptBlocks(data, data)
			if got, err := s.decrypt(secret, iv, data); !errors.Is(err, c.want) || err == nil && !bytes.Equal(got, c.plain) {
				t.Errorf("%s, %s: got %x and %v, want the error %v", s.name, c.name, got, err, c.want)
			}
		}
	}
}
