package resp

import (
	"errors"
	"io"
	"os"
	"time"
)

var errTaken = errors.New("another writer has taken the connection")

// TakeWrites returns a writer that becomes the only way to write to the connection. Write fails afterwards, and invalid input gets no
// reply. The writer has no deadline, and counts toward Options.Sent. One goroutine at a time may use it.
func (c *Conn) TakeWrites() io.Writer {
	c.writeMu.Lock()
	defer c.writeMu.Unlock()
	c.taken = true
	return takenWriter{c}
}

type takenWriter struct{ conn *Conn }

// Write implements io.Writer.
func (w takenWriter) Write(p []byte) (int, error) {
	n, err := w.conn.Conn.Write(p)
	w.conn.countSent(n)
	return n, err
}

func (c *Conn) countSent(n int) {
	c.sent.Add(int64(n))
	if c.options.Sent != nil {
		c.options.Sent.Add(int64(n))
	}
}

// Write implements net.Conn. The client must accept each chunk of writeChunk bytes within Limits.WriteTimeout. It may take its time over a
// long reply, but if it stops reading, the connection is closed and the error is a *CloseError. After invalid input from the client Write
// discards p and reports success.
func (c *Conn) Write(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	if e := c.closeErr.Load(); e != nil {
		if e.Reason == CloseWriteTimeout {
			return 0, e
		}
		return len(p), nil
	}
	return c.write(p)
}

// write is like Write, but without the check for an earlier CloseError.
func (c *Conn) write(p []byte) (int, error) {
	c.writeMu.Lock()
	defer c.writeMu.Unlock()
	if c.taken {
		return 0, errTaken
	}
	timeout := c.options.Limits.Load().WriteTimeout
	total := 0
	if c.direct != nil { // this nearly always writes everything; with a deadline it would take 50% longer (BenchmarkConnWrite)
		total = c.direct.WriteNow(p)
	}
	c.countSent(total)
	for total < len(p) {
		chunk := p[total:]
		if timeout > 0 {
			chunk = chunk[:min(len(chunk), writeChunk)]
		}
		if err := c.startTimeout(timeout); err != nil {
			return total, err
		}
		n, err := c.Conn.Write(chunk)
		total += n
		c.countSent(n)
		if err != nil {
			if errors.Is(err, os.ErrDeadlineExceeded) {
				_ = c.Close() // the caller learns of it from the error
				return total, c.fail(CloseWriteTimeout, "the client does not read its replies", nil)
			}
			return total, err
		}
	}
	return total, c.stopTimeout()
}

// startTimeout sets the deadline for the next write. A timeout of 0 means none.
func (c *Conn) startTimeout(timeout time.Duration) error {
	if timeout > 0 {
		c.timedMu.Lock()
		defer c.timedMu.Unlock()
		c.timed = true
		return c.SetWriteDeadline(time.Now().Add(timeout))
	}
	return c.stopTimeout()
}

// restartTimeout gives a write that is blocked on another goroutine its full timeout again.
func (c *Conn) restartTimeout() {
	c.timedMu.Lock()
	defer c.timedMu.Unlock()
	if timeout := c.options.Limits.Load().WriteTimeout; c.timed && timeout > 0 {
		_ = c.SetWriteDeadline(time.Now().Add(timeout)) // if it fails, so does the write
	}
}

// stopTimeout removes the deadline.
func (c *Conn) stopTimeout() error {
	if !c.timed {
		return nil
	}
	c.timedMu.Lock()
	defer c.timedMu.Unlock()
	c.timed = false
	return c.SetWriteDeadline(time.Time{})
}
