package main

import (
	"testing"
)

// TestCollectorPercent: the limit on garbage must hold for heaps of every size.
func TestCollectorPercent(t *testing.T) {
	for _, c := range []struct {
		live uint64
		most uint64 // the largest allowed amount of garbage, in bytes
	}{
		{0, 64 << 20},
		{4 << 20, 65 << 20},
		{100 << 20, 65 << 20},
		{512 << 20, 65 << 20},
		{10 << 30, 10 << 30 * 12 / 100},
	} {
		p := collectorPercent(c.live)
		if garbage := c.live * uint64(p) / 100; garbage > c.most || p < garbagePercent || p > maxGCPercent {
			t.Errorf("%d live bytes: the percentage is %d, which allows %d bytes of garbage", c.live, p, garbage)
		}
	}
}
