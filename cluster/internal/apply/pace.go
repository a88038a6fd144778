package apply

import (
	"errors"
	"io"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
)

const (
	// pausePerWork is the length of a pause, as a multiple of the work before it.
	pausePerWork = 3
	// maxSnapshotPause is the longest pause between two writes of a snapshot.
	maxSnapshotPause = 3 * time.Millisecond
	// busyWithin is how long after an entry a node counts as busy.
	busyWithin = 20 * time.Millisecond
)

// A pacedWriter gives the writer of a snapshot about a quarter of a CPU while clients write. Without pauses the snapshot occupies a CPU for
// whole time slices of the scheduler, and client writes wait behind it. Longer pauses delay writes less, and make the snapshot take longer;
// `bench latency` measures both.
type pacedWriter struct {
	io.Writer
	busy    func() bool // reports whether to pause
	pause   func(time.Duration)
	resumed time.Time // when the last Write returned
}

// Write writes b. If the node is busy, it then pauses in proportion to the work since the last pause.
func (w *pacedWriter) Write(b []byte) (int, error) {
	n, err := w.Writer.Write(b)
	if w.busy() {
		w.pause(min(pausePerWork*time.Since(w.resumed), maxSnapshotPause))
	}
	w.resumed = time.Now()
	return n, err
}

// abortableWriter fails once its group has stopped or is being aborted, so that shutting down a node does not wait for a long snapshot.
type abortableWriter struct {
	io.Writer
	aborted func() bool
}

// Write implements io.Writer.
func (w abortableWriter) Write(b []byte) (int, error) {
	if w.aborted() {
		return 0, protocol.ErrNoGroup
	}
	return w.Writer.Write(b)
}

// Paced returns a writer that writes to w, and pauses while clients write.
func (a *Applier) Paced(w io.Writer) io.Writer {
	return &pacedWriter{Writer: abortableWriter{w, a.Aborted}, busy: a.yieldsToWrites, pause: time.Sleep}
}

// yieldsToWrites reports whether a snapshot is to be written with pauses: entries are being applied, and the disk does not need the
// snapshot urgently.
func (a *Applier) yieldsToWrites() bool {
	last := a.LastClock.Load()
	return last != nil && time.Since(last.At) < busyWithin && !a.Space.IsShort()
}

var errSnapshotCancelled = errors.New("the snapshot was cancelled")

// pacedUntilCancelled is like Paced, but the writer also fails once the current snapshot has been cancelled.
func (a *Applier) pacedUntilCancelled(w io.Writer) io.Writer {
	if cancelled := a.Snapshotter.CancelFlag(); cancelled != nil {
		w = cancellableWriter{w, cancelled}
	}
	return a.Paced(w)
}

type cancellableWriter struct {
	io.Writer
	cancelled *atomic.Bool
}

// Write implements io.Writer.
func (w cancellableWriter) Write(b []byte) (int, error) {
	if w.cancelled.Load() {
		return 0, errSnapshotCancelled
	}
	return w.Writer.Write(b)
}
