package cluster

import (
	"runtime"
	"testing"

	"golang.org/x/sys/unix"
)

// TestMain makes page faults rarer. The tests with large entries need about 1 GB, which the runtime would get in small pages, return, and
// get again.
func TestMain(m *testing.M) {
	if raceDetector { // it needs several times the memory
		m.Run()
		return
	}
	ballast := make([]byte, 192<<20) // never touched; it makes the runtime keep more free memory
	useHugePages(1536 << 20)
	m.Run()
	runtime.KeepAlive(ballast)
}

// useHugePages adds free memory to the heap, and asks the kernel to back it with huge pages when it is used.
func useHugePages(bytes int) {
	_ = unix.Madvise(make([]byte, bytes), unix.MADV_HUGEPAGE) // without huge pages the tests are only slower
	runtime.GC()
}
