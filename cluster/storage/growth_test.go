package storage

import (
	"sync/atomic"
	"testing"

	"github.com/hashicorp/raft"
)

// TestGrowthIsReported: both kinds of log must report as they grow. Otherwise fast writes fill a disk between two measurements.
func TestGrowthIsReported(t *testing.T) {
	const segments, entriesPerSegment = 4, 16
	for _, kind := range []string{WAL, BoltDB} {
		var reports atomic.Int32
		o := testOptions(kind, func(err error) { t.Error(err) })
		o.SegmentBytes, o.Grown = func() int64 { return minSegment }, func() { reports.Add(1) }
		log, err := OpenLog(t.TempDir(), o)
		if err != nil {
			t.Fatal(err)
		}
		for i := range uint64(segments * entriesPerSegment) {
			if err := log.StoreLog(&raft.Log{Index: i + 1, Term: 1, Data: make([]byte, minSegment/entriesPerSegment)}); err != nil {
				t.Fatal(err)
			}
		}
		if n := reports.Load(); n < segments || n > segments*entriesPerSegment/2 {
			t.Errorf("%s: %d reports for %d segments of %d entries", kind, n, segments, entriesPerSegment)
		}
		if err := log.Close(); err != nil {
			t.Error(err)
		}
	}
}
