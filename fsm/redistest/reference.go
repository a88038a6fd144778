package redistest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A Reference is a version of Redis or Valkey to compare with that is not in Debian's stable release. Its value is the name of the
// directory into which `make references` unpacks it.
type Reference string

// The references.
const (
	Redis86  Reference = "redis-8.6"
	Valkey91 Reference = "valkey-9.1"
)

// Program returns the path of a program such as "server" or "cli". It skips the test unless REDRAFT_REFERENCES names the directory with
// the references, and fails it if the program is not there.
func (r Reference) Program(t testing.TB, name string) string {
	t.Helper()
	dir := os.Getenv("REDRAFT_REFERENCES")
	if dir == "" {
		t.Skipf("skipped without REDRAFT_REFERENCES: it needs %s", r)
	}
	family, _, _ := strings.Cut(string(r), "-")
	path := filepath.Join(dir, string(r), family+"-"+name)
	if _, err := os.Stat(path); err != nil {
		t.Fatalf("%v: run make references", err)
	}
	return path
}
