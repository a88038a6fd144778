package storage

import "github.com/hashicorp/raft"

// reportsPerSegment is how often a growthReporter reports while one segment's worth of bytes is written. BoltDB needs more space than the
// size of its entries, because it copies the pages that it changes.
const reportsPerSegment = 4

// A growthReporter calls Options.Grown for a log without segments, so that the node measures its disk. If the node measured only
// once a second, fast writes could use up the reserve of free disk space before it noticed that other files have filled the disk.
//
// Only the goroutine that writes the log uses it. The zero value reports nothing.
type growthReporter struct {
	segmentBytes func() int64
	grown        func()
	unreported   int64 // bytes of entries since the last call of grown
}

// add counts entries that were written.
func (r *growthReporter) add(entries []*raft.Log) {
	if r.segmentBytes == nil || r.grown == nil {
		return
	}
	for _, e := range entries {
		r.unreported += int64(len(e.Data))
	}
	if r.unreported >= r.segmentBytes()/reportsPerSegment {
		r.unreported = 0
		r.grown()
	}
}
