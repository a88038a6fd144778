package cluster

import (
	"io"
	"time"
)

const (
	// maxSnapshotPause is the longest pause between two writes of a snapshot.
	maxSnapshotPause = time.Millisecond
	// busyWithin is for how long after an entry a node counts as busy.
	busyWithin = 20 * time.Millisecond
)

// A pacedWriter gives the writer of a snapshot about half of a processor while clients write. Without pauses it keeps a processor for
// whole time slices of the scheduler, and writes wait behind it. On two cores, the pauses lower the p99 of SET during a snapshot from
// 12.7 to 5.3 ms, and the snapshot takes 1.3 instead of 0.55 s (bench latency).
type pacedWriter struct {
	io.Writer
	busy    func() bool // reports whether to pause
	pause   func(time.Duration)
	resumed time.Time // when the last Write returned
}

// Write writes b. If the node is busy, it then pauses for as long as the work since the last pause has taken.
func (w *pacedWriter) Write(b []byte) (int, error) {
	n, err := w.Writer.Write(b)
	if w.busy() {
		w.pause(min(time.Since(w.resumed), maxSnapshotPause))
	}
	w.resumed = time.Now()
	return n, err
}

// paced returns a writer that writes to w, and pauses while clients write.
func (a *applier) paced(w io.Writer) io.Writer {
	return &pacedWriter{Writer: w, busy: a.yieldsToWrites, pause: time.Sleep}
}

// yieldsToWrites reports whether a snapshot is to be written with pauses: entries are being applied, and the disk does not need the
// snapshot urgently.
func (a *applier) yieldsToWrites() bool {
	last := a.lastClock.Load()
	return last != nil && time.Since(last.At) < busyWithin && !a.group.space.isShort()
}
