package main

import (
	"context"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

// Limits on the garbage that accumulates between two collections. All the data is live heap, so with the default GOGC of 100, a node could
// use twice as much memory as its data, even though a collection takes only milliseconds.
const (
	minGarbageLimit = 32 << 20 // bytes
	garbagePercent  = 12       // of the live heap
	// startPercent replaces garbagePercent until the node is ready. Most of what it allocates until then is data, so collections free little,
	// but they take half of the CPU time. The percentage stays within the headroom that docs/memory.md recommends.
	startPercent = 25
	maxGCPercent = 1600 // for a nearly empty heap
)

// tuneCollector limits garbage to 12% of the live heap or 32 MiB, whichever is larger, until ctx ends. After each collection, it sets the
// GC percentage for the next one. Until ready is closed, it allows more garbage; see startPercent.
func tuneCollector(ctx context.Context, ready <-chan struct{}) {
	collected := make(chan struct{}, 1)
	watchCollection(collected)
	percent := 0
	for {
		p := collectorPercent(liveHeap())
		if ready != nil {
			p = max(p, startPercent)
		}
		if p != percent {
			percent = p
			debug.SetGCPercent(p)
		}
		select {
		case <-collected:
			watchCollection(collected)
		case <-ready:
			ready = nil
		case <-ctx.Done():
			return
		}
	}
}

// watchCollection arranges for a send on the channel collected after the next garbage collection.
func watchCollection(collected chan struct{}) {
	canary := new([16]byte) // large enough that the allocator does not combine it with a longer-lived object
	runtime.AddCleanup(canary, func(to chan struct{}) {
		select {
		case to <- struct{}{}:
		default:
		}
	}, collected)
}

// collectorPercent returns the GC percentage for a live heap of the given size in bytes. The percentage changes in coarse steps, because
// each change briefly stops the world.
func collectorPercent(live uint64) int {
	garbage := max(minGarbageLimit, live/100*garbagePercent)
	p := int(garbage * 100 / max(live, 1<<20))
	switch {
	case p > maxGCPercent:
		return maxGCPercent
	case p > 50:
		return p / 10 * 10
	}
	return max(p, garbagePercent)
}

// liveHeap returns the size of the heap that the last collection found to be live.
func liveHeap() uint64 {
	sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}
