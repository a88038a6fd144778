package changes

import (
	"path/filepath"
	"syscall"
	"testing"
)

// TestCloseUnlocks: a closed cursor file can be opened again, even while a child process has a copy of the lock's descriptor.
func TestCloseUnlocks(t *testing.T) {
	path := filepath.Join(t.TempDir(), "cursor")
	first, err := openCursorFile(path)
	if err != nil {
		t.Fatal(err)
	}
	inherited, err := syscall.Dup(int(first.lock.Fd()))
	if err != nil {
		t.Fatal(err)
	}
	defer syscall.Close(inherited)
	first.close()
	second, err := openCursorFile(path)
	if err != nil {
		t.Fatal(err)
	}
	second.close()
}
