package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestCopyCommandsSayWhatChanged: a repeated fork says that it has no effect, and confirm-move says whether a majority is still needed.
func TestCopyCommandsSayWhatChanged(t *testing.T) {
	dir := t.TempDir()
	identity := `{"format":1,"node_id":"a","cluster_id":"` + strings.Repeat("0", 40) + `"}`
	err := os.WriteFile(filepath.Join(dir, "node.json"), []byte(identity), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct{ command, want string }{
		{"fork staging", "now belongs"},
		{"fork staging", "Nothing has changed"},
		{"confirm-move", "A majority of the voters"},
		{"confirm-move --force", "vote before"},
	} {
		got, status := printed(t, append(strings.Fields(test.command), "--dir", dir)...)
		if status != 0 || !strings.Contains(got, test.want) {
			t.Errorf("%s printed %q with status %d, want %q", test.command, got, status, test.want)
		}
	}
}
