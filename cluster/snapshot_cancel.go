package cluster

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
)

var errSnapshotCancelled = errors.New("the snapshot was cancelled")

// TakeSnapshotUnless is TakeSnapshot, but it stops writing and returns an error once cancelled is set. The last snapshot and the log then
// stay as they are.
func (n *Node) TakeSnapshotUnless(ctx context.Context, number int, cancelled *atomic.Bool) error {
	g, err := n.group(number)
	if err != nil {
		return err
	}
	return g.snapshotter.takeUnless(ctx, cancelled)
}

// pacedUntilCancelled is paced for the snapshot that is being taken.
func (a *applier) pacedUntilCancelled(w io.Writer) io.Writer {
	if cancelled := a.snapshotCancelled.Load(); cancelled != nil {
		w = cancellableWriter{w, cancelled}
	}
	return a.paced(w)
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
