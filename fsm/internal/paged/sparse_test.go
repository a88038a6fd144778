package paged_test

import (
	"runtime"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/snapshot"
)

func heapBytes() (live, total int64) {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc), int64(stats.TotalAlloc)
}

// sparseValues returns commands that create a value of more than 4 MB and hardly write to it.
func sparseValues() []string {
	return []string{"BF.RESERVE k 0.01 4000000; BF.ADD k a", "CF.RESERVE k 8000000; CF.ADD k a",
		"CMS.INITBYDIM k 250000 5; CMS.INCRBY k a 1", "TOPK.RESERVE k 10 150000 5 0.9; TOPK.ADD k a",
		"TOPK.RESERVE k 200000 8 7 0.9; TOPK.ADD k a", "TDIGEST.CREATE k COMPRESSION 60000; TDIGEST.ADD k 1",
		"SETRANGE k 5000000 x; SETRANGE k 0 x", "SETBIT k 40000000 1", "BITFIELD k SET u8 40000000 1"}
}

// TestUnallocatedMemoryIsKnown: the memory that a value counts is either on the heap, or reported as unallocated. The test is not parallel,
// because it measures the heap.
func TestUnallocatedMemoryIsKnown(t *testing.T) {
	const slack = 1 << 20
	for _, commands := range sparseValues() {
		l := machinetest.NewLatestLog(t)
		l.RunLine("SET other 1")
		check := func(when string, heapBefore, usedBefore int64) {
			heap, _ := heapBytes()
			allocated := l.M.Used() - l.M.Unallocated() - usedBefore
			if missing := allocated - (heap - heapBefore); missing < -slack || missing > slack {
				t.Errorf("%s, %s: the heap has grown by %d bytes, and the machine reports %d", commands, when, heap-heapBefore, allocated)
			}
		}
		heap, _ := heapBytes()
		used := l.M.Used()
		for line := range strings.SplitSeq(commands, "; ") {
			l.RunLine(line)
		}
		if l.M.Used()-used < 4_000_000 {
			t.Fatalf("%s: the value counts only %d bytes", commands, l.M.Used()-used)
		}
		check("at first", heap, used)
		l.RunLine("COPY k copy")
		l.RunLine("RENAME copy renamed")
		check("with a copy", heap, used)
		l.RunLine("DEL k renamed")
		if l.M.Unallocated() != 0 {
			t.Errorf("%s: %d bytes are unallocated after DEL", commands, l.M.Unallocated())
		}
	}
}

func payloadOf(l *machinetest.Log, key string) string {
	db := l.State().Databases[0]
	ref, _ := db.Find([]byte(key))
	return string(db.AppendPayload(nil, ref, snapshot.Version))
}

// TestLoadingNeedsNoCopy loads filters and sketches as RESTORE does. It is not parallel, because it measures the heap.
func TestLoadingNeedsNoCopy(t *testing.T) {
	for _, commands := range sparseValues()[:5] {
		l := machinetest.NewLatestLog(t)
		for line := range strings.SplitSeq(commands, "; ") {
			l.RunLine(line)
		}
		payload := payloadOf(l, "k")
		item := l.ItemOf("RESTORE", "copy", "0", payload)
		_, before := heapBytes()
		l.Apply(nil, item)
		_, after := heapBytes()
		if after-before > 1<<20 || payloadOf(l, "copy") != payload {
			t.Errorf("%s: loading has allocated %d bytes, or changed the value", commands, after-before)
		}
		restore := l.ItemOf("RESTORE", "third", "0", payload)
		if !l.M.NeedsLimit(restore) {
			t.Fatal("RESTORE gets no limit")
		}
		l.Expect("OOM", fsm.Limited(restore, l.DataBytes()+1<<20, ""))
	}
}
