package storage

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/redraftdb/redraft/cluster/fileutil"
)

// TestClosingReadOnlyBoltLogUnlocksIt: a node checks its log, and then opens it for writing. That must work even if the program has
// forked meanwhile, so that a child has a copy of the descriptor.
func TestClosingReadOnlyBoltLogUnlocksIt(t *testing.T) {
	path := filepath.Join(t.TempDir(), boltLogFile)
	openForWriting := func() {
		t.Helper()
		log, err := openBoltLog(fileutil.Disk{}, path)
		if err != nil {
			t.Fatalf("opening the log for writing: %v", err)
		}
		if err := log.Close(); err != nil {
			t.Fatal(err)
		}
	}
	openForWriting()

	log, err := openBoltLogReadOnly(path)
	if err != nil {
		t.Fatal(err)
	}
	inherited, err := syscall.Dup(int(log.file.Fd()))
	if err != nil {
		t.Fatal(err)
	}
	defer syscall.Close(inherited)
	if err := log.Close(); err != nil {
		t.Fatal(err)
	}
	openForWriting()

	probed, err := os.Open(path) // stays open, like a child's copy
	if err != nil {
		t.Fatal(err)
	}
	defer probed.Close()
	reader, err := openBoltReader(probed)
	if err != nil {
		t.Fatal(err)
	}
	if err := reader.Close(); err != nil {
		t.Fatal(err)
	}
	openForWriting()
}
