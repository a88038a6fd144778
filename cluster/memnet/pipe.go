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
	reader, writer end
	buffer         bytes.Buffer // written and not read
	arrived        int          // how many bytes of buffer may be read
	inTransit      []segment    // the rest of buffer, oldest first
	writing        bool         // a write is under way; others wait, so that their data do not mix
	finished       bool         // nothing more can be written
}

// end is the reader or the writer of a pipe.
type end struct {
	deadline time.Time // zero for none
	closed   bool
}

// segment is a number of bytes that arrive together.
type segment struct {
	size    int
	arrival time.Time
}

func newPipe(latency time.Duration) *pipe {
	p := &pipe{latency: latency}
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
		for len(p.inTransit) > 0 && !time.Now().Before(p.inTransit[0].arrival) {
			p.arrived += p.inTransit[0].size
			p.inTransit = p.inTransit[1:]
		}
		until := p.reader.deadline
		switch {
		case p.arrived > 0:
			n := copy(b, p.buffer.Next(min(len(b), p.arrived)))
			p.arrived -= n
			p.changed.Broadcast()
			return n, nil
		case len(p.inTransit) > 0:
			if next := p.inTransit[0].arrival; until.IsZero() || next.Before(until) {
				until = next
			}
		case p.finished:
			return 0, io.EOF
		}
		p.wait(until)
	}
}

func (p *pipe) write(b []byte) (written int, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.writing { // the other write has the same deadline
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
		if written += n; written == len(b) {
			return written, nil
		}
		if !p.finished {
			p.wait(p.writer.deadline)
		}
	}
}

// send puts data on their way. As with TCP, the first data for a closed reader are lost without an error. The caller holds mu.
func (p *pipe) send(b []byte) {
	switch {
	case len(b) == 0:
	case p.reader.closed:
		p.finish()
	default:
		p.buffer.Write(b)
		p.inTransit = append(p.inTransit, segment{len(b), time.Now().Add(p.latency)})
		p.changed.Broadcast()
	}
}

// wait waits for a change, but not beyond until, unless that is zero. The caller holds mu.
func (p *pipe) wait(until time.Time) {
	if !until.IsZero() {
		defer time.AfterFunc(time.Until(until), p.wake).Stop()
	}
	p.changed.Wait()
}

func (p *pipe) wake() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.changed.Broadcast()
}

// change calls f with mu held on behalf of an end, unless that is closed.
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

func (p *pipe) finish() { p.finished = true }

func (p *pipe) closeWriter() { p.writer.closed, p.finished = true, true }

// closeReader drops what was not read. If there is such data, the next write fails, as after TCP's reset.
func (p *pipe) closeReader() {
	if p.buffer.Len() > 0 {
		p.finish()
	}
	p.reader.closed = true
	p.buffer, p.arrived, p.inTransit = bytes.Buffer{}, 0, nil
}
