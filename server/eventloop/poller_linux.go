//go:build linux && !portable

package eventloop

import (
	"cmp"
	"net"
	"os"
	"syscall"
	"unsafe"
)

// event says that a socket has received something.
type event = syscall.EpollEvent

// poller reports which sockets have received something since the previous call of get. It uses its own epoll instance.
type poller struct {
	file   *os.File // the epoll instance. Go's scheduler waits until it has events
	raw    syscall.RawConn
	events [128]event

	// The state of get, kept here because a closure per call would allocate.
	read  func(fd uintptr) (done bool)
	wait  bool
	count int
}

func newPoller() (*poller, error) {
	fd, err := syscall.EpollCreate1(syscall.EPOLL_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("epoll_create1", err)
	}
	// NewFile leaves the waiting to Go's scheduler only if the descriptor is non-blocking. SetNonblock cannot fail for an open descriptor.
	_ = syscall.SetNonblock(fd, true)
	p := &poller{file: os.NewFile(uintptr(fd), "epoll")}
	p.read = func(fd uintptr) bool {
		p.count = p.poll(fd)
		return p.count > 0 || !p.wait
	}
	p.raw, err = p.file.SyscallConn()
	if err != nil {
		return nil, err
	}
	return p, nil
}

func (p *poller) close() { _ = p.file.Close() }

// edgeTriggered is syscall.EPOLLET, which is negative in that package. There is an event for each arrival, and no event while only old data
// is unread.
const edgeTriggered = 1 << 31

// add makes the poller return events with this id for a socket, until the socket is closed.
func (p *poller) add(socket net.Conn, id uint64) error {
	s, ok := socket.(syscall.Conn)
	if !ok {
		return os.ErrInvalid
	}
	raw, err := s.SyscallConn()
	if err != nil {
		return err
	}
	e := syscall.EpollEvent{Events: syscall.EPOLLIN | syscall.EPOLLRDHUP | edgeTriggered, Fd: int32(id), Pad: int32(id >> 32)}
	var ctlErr, socketErr error
	err = p.raw.Control(func(epoll uintptr) {
		socketErr = raw.Control(func(fd uintptr) {
			ctlErr = os.NewSyscallError("epoll_ctl", syscall.EpollCtl(int(epoll), syscall.EPOLL_CTL_ADD, int(fd), &e))
		})
	})
	return cmp.Or(err, socketErr, ctlErr)
}

// get returns the next events, which are valid until the next call. If no event is pending and wait is true, it blocks until one arrives.
// After close it returns no events.
func (p *poller) get(wait bool) []event {
	p.wait = wait
	p.count = 0
	_ = p.raw.Read(p.read)
	return p.events[:p.count]
}

// poll reads the pending events into p.events without waiting, and returns how many there are. It does not tell Go's scheduler about the
// system call, which returns immediately (see package socket).
func (p *poller) poll(fd uintptr) int {
	n, _, err := syscall.RawSyscall6(syscall.SYS_EPOLL_PWAIT, fd, uintptr(unsafe.Pointer(&p.events[0])), uintptr(len(p.events)), 0, 0, 0)
	if err != 0 {
		return 0
	}
	return int(n)
}

// id returns the connection's id from the user data of an event, which package syscall splits into Fd and Pad.
func id(e *event) uint64 { return uint64(uint32(e.Fd)) | uint64(uint32(e.Pad))<<32 }

// disconnected reports whether an event says that the client will send nothing more.
func disconnected(e *event) bool {
	return e.Events&(syscall.EPOLLRDHUP|syscall.EPOLLHUP|syscall.EPOLLERR) != 0
}
