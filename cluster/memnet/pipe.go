package memnet

import (
	"bytes"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// bufferSize is how many bytes may be written to a pipe and not read yet.
const bufferSize = 1 << 20

// pipe is one direction of a connection.
type pipe struct {
	latency time.Duration

	mu             sync.Mutex
	changed        sync.Cond
	fault          Fault // the sum of the faults that affect this pipe
	reader, writer end
	buffer         bytes.Buffer // written and not read
	arrived        int          // how many bytes of buffer may be read
	inTransit      []segment    // the rest of buffer, oldest first
	writing        bool         // a write is under way; others wait, so that their data does not get mixed up
	busyUntil      time.Time    // when a rate-limited link will have sent everything written so far
	finished       bool         // nothing more can be written
	ended          bool         // the end of the data has arrived
	wasReset       bool
	abandoned      bool // the reader has vanished
	unanswered     bool // data was written after the reader vanished
}

// end is the reader or the writer of a pipe.
type end struct {
	deadline time.Time // zero for none
	closed   bool
}

// segment is a number of bytes that arrive together. An empty segment marks EOF.
type segment struct {
	size    int
	arrival time.Time // may be delayed further by a fault, or by the segment before it
}

// maxSlowSegment is the size of the segments on a link with a limited rate.
const maxSlowSegment = 16 << 10

func newPipe(latency time.Duration, fault Fault) *pipe {
	p := &pipe{latency: latency, fault: fault}
	p.changed.L = &p.mu
	return p
}

// err returns why an end cannot be used, or nil.
func (e *end) err() error {
	switch {
	case e.closed:
		return net.ErrClosed
	case !e.deadline.IsZero() && !time.Now().Before(e.deadline):
		return os.ErrDeadlineExceeded
	}
	return nil
}

func (p *pipe) read(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for {
		if err := p.reader.err(); err != nil || len(b) == 0 {
			return 0, err
		}
		p.deliver()
		until := p.reader.deadline
		switch {
		case p.wasReset:
			return 0, os.NewSyscallError("read", syscall.ECONNRESET)
		case p.arrived > 0:
			n := copy(b, p.buffer.Next(min(len(b), p.arrived)))
			p.arrived -= n
			p.changed.Broadcast()
			return n, nil
		case p.ended:
			return 0, io.EOF
		case len(p.inTransit) > 0 && !p.fault.holds(p.inTransit[0].size):
			next := p.inTransit[0].arrival
			if until.IsZero() || next.Before(until) {
				until = next
			}
		}
		p.wait(until)
	}
}

// deliver lets the reader have the segments that have arrived by now. The caller holds mu.
func (p *pipe) deliver() {
	for len(p.inTransit) > 0 {
		s := p.inTransit[0]
		if time.Now().Before(s.arrival) || p.fault.holds(s.size) {
			return
		}
		p.arrived += s.size
		p.ended = s.size == 0
		p.inTransit = p.inTransit[1:]
	}
}

// setFault replaces the fault. Data that the old fault dropped arrives with the next retransmission.
func (p *pipe) setFault(f Fault) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if f == p.fault {
		return
	}
	p.deliver()
	if len(p.inTransit) > 0 {
		first := &p.inTransit[0]
		if p.fault.drops(first.size) && !f.drops(first.size) {
			first.arrival = nextRetransmission(first.arrival, time.Now())
		}
	}
	p.fault = f
	p.changed.Broadcast()
}

func (p *pipe) write(b []byte) (written int, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if text := p.fault.Damage; text != "" {
		b = withFlippedBit(b, text)
	}
	for p.writing { // no timer is needed: the write in progress has the same deadline
		p.changed.Wait()
	}
	p.writing = true
	defer func() {
		p.writing = false
		p.changed.Broadcast()
	}()
	for {
		if err := p.writer.err(); err != nil {
			return written, err
		}
		if p.finished {
			return written, os.NewSyscallError("write", syscall.EPIPE)
		}
		n := min(len(b)-written, bufferSize-p.buffer.Len())
		p.send(b[written : written+n])
		written += n
		if written == len(b) {
			return written, nil
		}
		if !p.finished {
			p.wait(p.writer.deadline)
		}
	}
}

// withFlippedBit returns b, or a copy of it in which one bit of the first occurrence of pattern is flipped.
func withFlippedBit(b []byte, pattern string) []byte {
	at := bytes.Index(b, []byte(pattern))
	if at < 0 {
		return b
	}
	b = bytes.Clone(b)
	b[at] ^= 1
	return b
}

// send puts data in transit. As with TCP, the first data for a closed reader is lost without an error. The caller holds mu.
func (p *pipe) send(b []byte) {
	switch {
	case len(b) == 0:
	case p.abandoned:
		p.unanswered = true
	case p.reader.closed:
		p.refuseWrites()
	default:
		p.buffer.Write(b)
		p.schedule(len(b))
		p.changed.Broadcast()
	}
}

// schedule adds the segments of a write. The caller holds mu.
func (p *pipe) schedule(size int) {
	now := time.Now()
	delay := p.latency + p.fault.drawDelay()
	rate := p.fault.BytesPerSecond
	if rate == 0 {
		p.inTransit = append(p.inTransit, segment{size, now.Add(delay)})
		return
	}
	if p.busyUntil.Before(now) {
		p.busyUntil = now
	}
	for ; size > 0; size -= maxSlowSegment {
		length := min(size, maxSlowSegment)
		p.busyUntil = p.busyUntil.Add(time.Duration(length) * time.Second / time.Duration(rate))
		p.inTransit = append(p.inTransit, segment{length, p.busyUntil.Add(delay)})
	}
}

// wait waits for a change, or until the given time if that is not zero. The caller holds mu.
func (p *pipe) wait(until time.Time) {
	if !until.IsZero() {
		timer := time.AfterFunc(time.Until(until), p.wake)
		defer timer.Stop()
	}
	p.changed.Wait()
}

func (p *pipe) wake() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.changed.Broadcast()
}

// change calls f with mu held, and wakes all waiters. If e is closed, it returns net.ErrClosed instead.
func (p *pipe) change(e *end, f func()) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if e.closed {
		return net.ErrClosed
	}
	f()
	p.changed.Broadcast()
	return nil
}

// finish sends EOF.
func (p *pipe) finish() { p.finishAfter(p.fault.Delay) }

func (p *pipe) finishAfter(delay time.Duration) {
	if !p.finished {
		p.finished = true
		p.inTransit = append(p.inTransit, segment{arrival: time.Now().Add(delay)})
	}
}

// refuseWrites makes the next write fail, as after a TCP reset. It does nothing during a Cut fault, because the writer cannot learn of the
// reset while its packets are dropped.
func (p *pipe) refuseWrites() { p.finished = p.finished || !p.fault.Cut }

func (p *pipe) closeWriter() {
	p.writer.closed = true
	p.finish()
}

// closeReader drops what was not read. If there is such data, the next write fails.
func (p *pipe) closeReader() {
	if p.buffer.Len() > 0 {
		p.refuseWrites()
	}
	p.reader.closed = true
	p.discard()
}

func (p *pipe) discard() {
	p.buffer = bytes.Buffer{}
	p.arrived = 0
	p.inTransit = nil
}

// abandonWriter drops the data that has not arrived. The reader gets EOF after keepAliveTime, as if its keep-alive probes had failed.
func (p *pipe) abandonWriter() {
	p.deliver()
	p.buffer.Truncate(p.arrived)
	p.inTransit = nil
	p.writer.closed = true
	p.finished = false
	p.finishAfter(keepAliveTime)
}

func (p *pipe) abandonReader() {
	p.abandoned = true
	p.reader.closed = true
	p.discard()
}

// isRejected reports whether data has reached the host of a reader that has vanished.
func (p *pipe) isRejected() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.unanswered && !p.wasReset && !p.fault.holds(1)
}

func (p *pipe) reset() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.wasReset = true
	p.finished = true
	p.discard()
	p.changed.Broadcast()
}
