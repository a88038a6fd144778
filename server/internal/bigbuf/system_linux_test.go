//go:build linux && !portable && !race

package bigbuf

import (
	"fmt"
	"os"
	"runtime/debug"
	"testing"
)

func resident(t *testing.T) int {
	text, _ := os.ReadFile("/proc/self/statm")
	var total, pages int
	if _, err := fmt.Sscan(string(text), &total, &pages); err != nil {
		t.Skip("the resident memory is unknown:", err)
	}
	return pages * os.Getpagesize()
}

func TestMemoryIsTakenOnce(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	const size, garbage = 10 * Large, 3 * Large // the buffers below Large stay
	var b []byte
	before, piece := resident(t), make([]byte, Small)
	for len(b) < size {
		b = append(Grow(b, len(piece)), piece...)
	}
	if grown := resident(t) - before; grown > size+garbage {
		t.Errorf("a buffer of %d MiB takes %d MiB", size>>20, grown>>20)
	}
	Free(b)
	if resident(t)-before > garbage {
		t.Errorf("%d MiB are left after Free", (resident(t)-before)>>20)
	}
}
