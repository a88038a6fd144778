package transport

import (
	"errors"
	"io"
	"sync/atomic"
	"time"
)

// maxSilence is the number of heartbeat timeouts without a message from the leader after which a node abandons a snapshot that the leader
// is sending. A shorter silence should not end a long transfer.
const maxSilence = 10

var errLeaderSilent = errors.New("the leader has fallen silent while it was sending a snapshot")

// snapshotReader passes the data of a snapshot on to raft. raft reads it on its main loop, where it would block if the leader
// stopped sending: the kernel reports the end of a connection late, or never if the leader's process is only suspended. The node
// could then neither vote nor follow anyone else. So the data goes through a pipe, which is closed when the leader has been silent
// for too long.
type snapshotReader struct {
	*io.PipeReader
	ended chan struct{} // closed when nobody reads from the stream any more
}

// readSnapshot starts to read a snapshot from a stream. While it waits for data, it periodically calls abandon with the length of the wait,
// and gives up if abandon returns true.
func (in *installer) readSnapshot(stream io.Reader, abandon func(silence time.Duration) bool) *snapshotReader {
	r, w := io.Pipe()
	s := &snapshotReader{PipeReader: r, ended: make(chan struct{})}
	var waiting atomic.Int64 // when the current Read began, in ns since began; 0 while waiting for raft to take the data
	in.spawn(func() {
		defer close(s.ended)
		buffer := make([]byte, 64<<10)
		for {
			waiting.Store(int64(time.Since(in.began)))
			n, err := stream.Read(buffer)
			waiting.Store(0)
			if n > 0 {
				if _, writeErr := w.Write(buffer[:n]); writeErr != nil {
					return
				}
			}
			if err != nil {
				_ = w.CloseWithError(err) // io.EOF is the end of the data
				return
			}
		}
	})
	in.spawn(func() {
		ticker := time.NewTicker(max(in.heartbeat, time.Millisecond))
		defer ticker.Stop()
		for {
			select {
			case <-ticker.C:
				if since := waiting.Load(); since != 0 && abandon(time.Since(in.began)-time.Duration(since)) {
					_ = w.CloseWithError(errLeaderSilent)
					return
				}
			case <-s.ended:
				return
			case <-in.stop:
				return
			}
		}
	})
	return s
}
