package redistest

import (
	"runtime"

	"golang.org/x/sys/unix"
)

// UseHugePages adds free memory to the heap, and asks the kernel to back it with huge pages once it is used. In a virtual machine,
// page faults can take a quarter of the time of a test that allocates a lot. It does nothing on systems other than Linux.
func UseHugePages(megabytes int) {
	_ = unix.Madvise(make([]byte, megabytes<<20), unix.MADV_HUGEPAGE) // without huge pages the test is only slower
	runtime.GC()
}
