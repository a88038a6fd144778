package fileutil

import (
	"errors"
	"io"
	"os"
)

const (
	// writeBehindStep is how much a writer from WriteBehind collects before it sends it to the disk. While the disk keeps up, a sync of the
	// log waits for at most one step. With steps of 4 MiB, the p99 of writes during a snapshot is twice as high (`bench latency`).
	writeBehindStep = 256 << 10
	// writeBehindBytes is how far the writer may get ahead of the disk. It spans many steps, so that a disk with a high latency stays busy.
	// Redis uses the same amount.
	writeBehindBytes = 16 * writeBehindStep
)

// A Syncer is a file that is open for writing, such as a File or an os.File.
type Syncer interface {
	io.Writer
	Sync() error
}

// WriteBehind returns a writer that fills an empty file, and sends the bytes to the disk as it goes. If a large file reached the disk only
// with its final sync, the syncs of the log would have to wait behind all of it. The caller must still sync the file at the end.
func WriteBehind(f Syncer) io.Writer {
	if file, ok := f.(*os.File); ok {
		f = systemFile{file}
	}
	return &writeBehind{file: f}
}

type writeBehind struct {
	file          Syncer
	written, sent int64 // bytes
}

// Write implements io.Writer.
func (w *writeBehind) Write(p []byte) (total int, err error) {
	for len(p) > 0 && err == nil {
		var n int
		n, err = w.file.Write(p[:min(int64(len(p)), w.sent+writeBehindStep-w.written)])
		p = p[n:]
		total += n
		w.written += int64(n)
		if err == nil && w.written == w.sent+writeBehindStep {
			err = w.send()
		}
	}
	return total, err
}

// send starts writing the latest step to the disk. If the file does not support that, send syncs it instead, but only once per
// writeBehindBytes, because a sync is expensive.
func (w *writeBehind) send() error {
	from := w.sent
	w.sent = w.written
	if f, ok := w.file.(systemFile); ok {
		err := f.startWriting(from, writeBehindStep, w.written-writeBehindBytes)
		if !errors.Is(err, errors.ErrUnsupported) {
			return err
		}
	}
	if w.written%writeBehindBytes != 0 {
		return nil
	}
	return w.file.Sync()
}
