package procmem

import (
	"runtime/debug"
	"runtime/metrics"
)

// heap is the state of Go's memory. Sizes are in bytes.
type heap struct {
	held    int64 // taken from the system, and not returned
	free    int64 // the part of held that is ready for new objects
	objects int64 // the part of held that has objects, including garbage
	live    int64 // the objects that the last collection kept
	cycles  int64 // the number of collections
}

// A collector is Go's garbage collector, or a model of it in tests.
type collector interface {
	read() heap
	// release collects the garbage, and returns all free memory to the system.
	release()
	// setSoftLimit sets the soft memory limit, unless bytes is negative. It returns the previous limit.
	setSoftLimit(bytes int64) int64
}

type goCollector struct{}

func (goCollector) read() heap {
	s := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"},
		{Name: "/memory/classes/heap/free:bytes"}, {Name: "/memory/classes/heap/objects:bytes"}, {Name: "/gc/heap/live:bytes"},
		{Name: "/gc/cycles/total:gc-cycles"}}
	metrics.Read(s)
	at := func(i int) int64 { return int64(s[i].Value.Uint64()) }
	return heap{held: at(0) - at(1), free: at(2), objects: at(3), live: at(4), cycles: at(5)}
}

func (goCollector) release() { debug.FreeOSMemory() }

func (goCollector) setSoftLimit(bytes int64) int64 { return debug.SetMemoryLimit(bytes) }
