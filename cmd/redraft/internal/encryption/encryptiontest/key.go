// Package encryptiontest generates age keys for tests.
package encryptiontest

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"filippo.io/age"
)

// NewKey generates a key pair. It returns the public key, and the path of a file with the private key, as age-keygen writes it.
func NewKey(t testing.TB) (recipient, identityFile string) {
	t.Helper()
	//lint:ignore SA1019 the tests must cover the keys of age before 1.3
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	identityFile = filepath.Join(t.TempDir(), "key.txt")
	content := fmt.Sprintf("# public key: %s\n%s\n", key.Recipient(), key)
	if err := os.WriteFile(identityFile, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return key.Recipient().String(), identityFile
}
