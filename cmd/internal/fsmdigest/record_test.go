package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/internal/fsmdigest/recording"
)

// TestReleasedEntries replays the entries of each release. The replies and the snapshots must be those of the release itself, even if the
// machines restart in between. Never rewrite the digests: a difference means that this version would change a stored log.
func TestReleasedEntries(t *testing.T) {
	for _, release := range []string{"c8b68ba", "1fcac00", "469785a3", "debbec15"} {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			expectDigests(t, filepath.Join("testdata", release))
		})
	}
}

func TestRecord(t *testing.T) {
	t.Parallel()
	name := filepath.Join(t.TempDir(), "new")
	err := run(options{entries: 300, seed: 1, levels: []uint64{5, 12}, record: name}, new(strings.Builder))
	if err != nil {
		t.Fatal(err)
	}
	expectDigests(t, name)
}

// expectDigests replays a recording with and without restarts, and reports the first line of digests that differs.
func expectDigests(t *testing.T, name string) {
	file, err := os.ReadFile(name + entriesExtension)
	if err != nil {
		t.Fatal(err)
	}
	digests, err := os.ReadFile(name + digestsExtension)
	if err != nil {
		t.Fatal(err)
	}
	table, err := newCommandTable()
	if err != nil {
		t.Fatal(err)
	}
	for _, restart := range []bool{false, true} {
		entries, err := recording.Read(bytes.NewReader(file))
		if err != nil || len(entries) < 600 {
			t.Fatalf("read %d entries, and the error %v", len(entries), err)
		}
		got, err := recording.Digests(entries, table, restart)
		if err != nil {
			t.Fatal(err)
		}
		gotLines, wantLines := strings.Split(got, "\n"), strings.Split(string(digests), "\n")
		for i := range min(len(gotLines), len(wantLines)) { // both end with an empty line
			if gotLines[i] != wantLines[i] {
				t.Errorf("restart %t: got %q, want %q", restart, gotLines[i], wantLines[i])
				break
			}
		}
	}
}
