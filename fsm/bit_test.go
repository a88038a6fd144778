package fsm_test

import (
	"bytes"
	"runtime"
	"strconv"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

// TestBitsInPlace checks that changes of single bits and integers do not copy a long string, and only their pages
// while there is a view.
func TestBitsInPlace(t *testing.T) {
	const size = 32 << 20
	l := machinetest.NewLog(t)
	l.Ask("SET", "bits", string(make([]byte, size)))
	change := func() {
		for i := range 200 {
			l.Ask("SETBIT", "bits", strconv.Itoa(i*1_000_003), strconv.Itoa(i%2))
			l.Ask("BITFIELD", "bits", "INCRBY", "i17", strconv.Itoa(i*999_983), "123", "SET", "u63", strconv.Itoa(i*777_777), "1")
		}
	}
	if n := allocated(change); n > 1<<20 {
		t.Errorf("400 changes allocate %d bytes, want less than the string", n)
	}
	want := l.M.DebugDigest()
	write := l.BeginSnapshot()
	if n := allocated(change); n > size/2 {
		t.Errorf("400 changes while there is a view allocate %d bytes, want only their pages", n)
	}
	old := machinetest.NewLog(t)
	if err := old.M.Restore(bytes.NewReader(write())); err != nil {
		t.Fatal(err)
	}
	if old.M.DebugDigest() != want {
		t.Error("the changes are visible in the view")
	}
	l.Check()
}

// allocated returns how many bytes f allocates on the heap.
func allocated(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}
