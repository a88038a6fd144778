package cluster

import (
	"runtime"
	"testing"

	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestMain makes page faults rarer. The tests with large entries need about 1 GB, which the runtime would get in small pages, return, and
// get again.
func TestMain(m *testing.M) {
	if raceDetector { // it needs several times the memory
		m.Run()
		return
	}
	ballast := make([]byte, 192<<20) // never touched; it makes the runtime keep more free memory
	redistest.UseHugePages(1536)
	m.Run()
	runtime.KeepAlive(ballast)
}
