package simulator

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// If a message is reworded, the check or the count that depends on it silently stops working.
func TestMessagesExist(t *testing.T) {
	missing := []string{invariantMessage, lostDataMessage, damageMessage, stepMessage}
	for _, p := range loggedPaths {
		if !strings.HasPrefix(p.message, "raft: ") { // those are the library's
			missing = append(missing, p.message)
		}
	}
	for _, dir := range []string{"cluster", "server"} {
		err := filepath.WalkDir(filepath.Join("../../../..", dir), func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			source, err := os.ReadFile(path)
			missing = slices.DeleteFunc(missing, func(message string) bool { return strings.Contains(string(source), message) })
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if len(missing) > 0 {
		t.Errorf("no node logs %q", missing)
	}
}
