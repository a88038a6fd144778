// Package socket makes the system calls on connections cheap when many threads compete for few CPUs.
//
// Go's scheduler is notified of each read and write on a net.Conn. If the call takes a while, the scheduler hands the calling thread's
// processor (its P) to another thread. On a loaded node calls do take a while, because the thread itself is waiting for a CPU, so these
// thread switches make up a good share of the cost of a short command. But a read or write on a non-blocking socket either completes
// immediately or does nothing. So this package does not notify the scheduler (see docs/internals/decisions/sockets.md).
package socket

import (
	"io"
	"net"
	"os"
	"sync"
	"syscall"
)

// A Conn is a connection that reads and writes its socket without notifying the scheduler.
type Conn struct {
	net.Conn
	raw     syscall.RawConn
	in, out transfer
}

// A transfer is a read or a write in progress.
type transfer struct {
	mu     sync.Mutex
	work   func(fd uintptr) (done bool)
	p      []byte // the bytes that remain
	noWait bool   // return instead of waiting for the socket
	err    error

	beforeWait func() // see OnWriteWait; nil for none
}

// Of wraps conn in a Conn. It returns conn unchanged if conn does not expose a socket.
func Of(conn net.Conn) net.Conn {
	withSocket, ok := conn.(syscall.Conn)
	if !ok {
		return conn
	}
	raw, err := withSocket.SyscallConn()
	if err != nil {
		return conn
	}
	c := &Conn{Conn: conn, raw: raw}
	c.in.work = c.in.read
	c.out.work = c.out.write
	return c
}

// SyscallConn implements syscall.Conn.
func (c *Conn) SyscallConn() (syscall.RawConn, error) { return c.raw, nil }

// Read implements net.Conn.
func (c *Conn) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	return c.in.run(c.raw.Read, p, false)
}

// ReadNow reads what has arrived, without waiting. If it returns fewer than len(p) bytes, no more data has arrived, and the error may be
// syscall.EAGAIN.
func (c *Conn) ReadNow(p []byte) (int, error) { return c.in.run(c.raw.Read, p, true) }

// Write implements net.Conn.
func (c *Conn) Write(p []byte) (int, error) { return c.out.run(c.raw.Write, p, false) }

// OnWriteWait makes Write call f each time before it waits for room in the socket. f must not write to the connection.
func (c *Conn) OnWriteWait(f func()) {
	c.out.mu.Lock()
	defer c.out.mu.Unlock()
	c.out.beforeWait = f
}

// WriteNow writes as much as the socket accepts without blocking, and returns the number of bytes. It does not report errors: the next
// Write will run into them.
func (c *Conn) WriteNow(p []byte) int {
	n, _ := c.out.run(c.raw.Write, p, true)
	return n
}

// run passes the transfer's work function to rawIO, which is RawConn.Read or RawConn.Write. rawIO calls the work function until that
// reports that it is done. run returns how many bytes of p were transferred.
func (t *transfer) run(rawIO func(func(fd uintptr) bool) error, p []byte, noWait bool) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.p = p
	t.noWait = noWait
	t.err = nil
	err := rawIO(t.work)
	n := len(p) - len(t.p)
	t.p = nil
	if err == nil {
		err = t.err
	}
	return n, err
}

// read is the work function of a read. It is done once it has read some bytes, or reached the end of the input. In non-waiting mode, it
// takes everything that has arrived.
func (t *transfer) read(fd uintptr) (done bool) {
	n, err := t.call(readSocket, fd)
	for t.noWait && n == maxCallBytes && len(t.p) > 0 {
		n, err = t.call(readSocket, fd)
	}
	switch {
	case err == syscall.EAGAIN && !t.noWait:
		return false
	case err == syscall.EAGAIN:
		t.err = err
	case err != nil:
		t.err = os.NewSyscallError("read", err)
	case n == 0:
		t.err = io.EOF
	}
	return true
}

// write is the work function of a write. It is done when all bytes are written or an error occurs. In non-waiting mode, it is also done
// when the socket is full.
func (t *transfer) write(fd uintptr) (done bool) {
	for len(t.p) > 0 {
		_, err := t.call(writeSocket, fd)
		switch {
		case err == syscall.EAGAIN:
			if !t.noWait && t.beforeWait != nil {
				t.beforeWait()
			}
			return t.noWait
		case err != nil:
			t.err = os.NewSyscallError("write", err)
			return true
		}
	}
	return true
}

// maxCallBytes limits the bytes per system call, so that the call does not hold a processor for longer than the scheduler can spare it.
const maxCallBytes = 64 << 10

// call makes a system call on the remaining bytes, retrying if a signal interrupts it, and advances past the bytes that were transferred.
func (t *transfer) call(system func(fd uintptr, p []byte) (int, error), fd uintptr) (int, error) {
	for {
		n, err := system(fd, t.p[:min(len(t.p), maxCallBytes)])
		switch err {
		case nil:
			t.p = t.p[n:]
			return n, nil
		case syscall.EINTR:
		default:
			return 0, err
		}
	}
}
