package identity

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/server/identity/authority"
)

// TestMixedEncodings: a CA that is skipped because its encoding differs from the rest of the bundle is reported.
func TestMixedEncodings(t *testing.T) {
	content, err := os.ReadFile(authority.New(t).File)
	if err != nil {
		t.Fatal(err)
	}
	plain := string(content)
	wide := strings.Join(strings.Split(plain, ""), "\x00")
	little, big := "\xff\xfe"+wide+"\x00", "\xfe\xff\x00"+wide
	for i, bundle := range []string{plain + little, plain + big, big + plain, big + plain + "\n", little + little, plain + "\ufeff" + plain} {
		file := filepath.Join(t.TempDir(), "ca.crt")
		if err := os.WriteFile(file, []byte(bundle), 0o600); err != nil {
			t.Fatal(err)
		}
		id, err := Load(Options{CAFile: file})
		if err != nil {
			t.Fatal(err)
		}
		if skipped := len(id.trusted) < 2; skipped != (len(id.MalformedCAFiles()) > 0) {
			t.Errorf("bundle %d: %d CAs are trusted, and %q is reported", i, len(id.trusted), id.MalformedCAFiles())
		}
	}
}
