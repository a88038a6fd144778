package testsize

import (
	"flag"
	"runtime"
	"testing"
)

// RunWithHeadroom runs the tests of a package, and lets them produce at least the given megabytes of garbage between two
// collections. It is for tests that produce a lot of garbage and keep little. Otherwise the runtime would collect very often, and
// return pages that it needs again right away. A higher GOGC would also multiply the heap of the tests that keep a lot. Benchmarks
// get no headroom.
func RunWithHeadroom(m *testing.M, megabytes int) {
	flag.Parse()
	if flag.Lookup("test.bench").Value.String() != "" {
		megabytes = 0
	}
	ballast := make([]byte, megabytes<<20) // counts as live, but takes no memory, because it is never written
	m.Run()
	runtime.KeepAlive(ballast)
}
