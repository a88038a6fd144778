package harness

import (
	"fmt"
	"os"
	"syscall"
)

// SmallDisk mounts a file system of mb MB as the data directory of a node.
func SmallDisk(t *T, p *Node, mb int) {
	t.Helper()
	if os.Getuid() != 0 {
		if os.Getenv("REDRAFT_CI") == "1" {
			t.Fatal("only root can mount a file system, and CI must not skip this test")
		}
		t.Skip("skipped: only root can mount a file system")
	}
	if err := os.MkdirAll(p.Dir(), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Mount("redraft-test", p.Dir(), "tmpfs", 0, fmt.Sprintf("size=%dm", mb)); err != nil {
		t.Fatalf("mounting a file system of %d MB at %s: %v", mb, p.Dir(), err)
	}
	t.Cleanup(func() { // this runs after the process has been stopped
		if err := syscall.Unmount(p.Dir(), syscall.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
}
