package storagetest

import (
	"os"
	"testing"

	"github.com/redraftdb/redraft/cluster/fileutil"
)

// MemoryDir is like t.TempDir, but the directory is in memory if there is room. Simulated time stands still during an fsync, so on a real
// disk the nodes' fsyncs would run one after another and slow the test down. With REDRAFT_NIGHTLY=1 the directory is always on disk.
func MemoryDir(t testing.TB) string {
	const memory, room = "/dev/shm", 4 << 30
	free, _, err := fileutil.Disk{}.Space(memory)
	if os.Getenv("REDRAFT_NIGHTLY") == "1" || err != nil || free < room {
		return t.TempDir()
	}
	dir, err := os.MkdirTemp(memory, "redraft-test-")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	return dir
}
