package link

import (
	"net"
	"runtime"
	"sync/atomic"
)

// frameWriter is the goroutine that writes to a connection for calls.
//
// It sleeps while there is nothing to send. A sender puts its frame where fill finds it and, if the writer sleeps, calls wakeUp.
// The writer sends all accumulated frames in one write. When it is woken, it first yields to the other goroutines that are ready to
// run, since they may have more to send, and a write costs more than many small frames: BenchmarkCall with 50 callers makes five times as
// many calls that way, and with one caller it is no slower. The priority connection does not yield. Its frames are small and urgent, and on
// a busy node many goroutines may be ready.
type frameWriter struct {
	conn      net.Conn
	immediate bool // write without letting other goroutines run first
	// fill appends the frames that may be sent now, until dst has writeSize bytes or more. If it appends nothing, the writer goes to sleep.
	// fill must record that under the lock that guards the queue, so that the next sender calls wakeUp.
	fill   func(dst []byte) []byte
	active *atomic.Bool // set whenever a write of writeSize bytes completes; see write

	wake chan struct{} // of capacity 1
	quit chan struct{} // whoever closes the connection closes quit

	written int64 // bytes that the kernel has taken; may be read after run has returned
}

func newFrameWriter(conn net.Conn, active *atomic.Bool, fill func([]byte) []byte) frameWriter {
	return frameWriter{
		conn:   conn,
		fill:   fill,
		active: active,
		wake:   make(chan struct{}, 1),
		quit:   make(chan struct{}),
	}
}

// wakeUp wakes the writer. It does not block.
func (w *frameWriter) wakeUp() {
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// run writes until quit is closed or a write fails.
func (w *frameWriter) run() error {
	var buf []byte
	for {
		select {
		case <-w.wake:
		case <-w.quit:
			return nil
		}
		if !w.immediate {
			runtime.Gosched()
		}
		for {
			buf = w.fill(buf[:0])
			if len(buf) == 0 {
				break
			}
			if err := w.write(buf); err != nil {
				return err
			}
			if cap(buf) > 2*writeSize {
				buf = nil
			}
		}
	}
}

// write writes b in pieces of writeSize. On a slow network a large frame may take longer than the ping timeout, so each full-size piece
// that the kernel accepts counts as activity.
func (w *frameWriter) write(b []byte) error {
	for len(b) > 0 {
		n, err := w.conn.Write(b[:min(len(b), writeSize)])
		w.written += int64(n)
		if err != nil {
			return err
		}
		if n == writeSize {
			w.active.Store(true)
		}
		b = b[n:]
	}
	return nil
}
