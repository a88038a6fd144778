package load

import (
	"bufio"
	"cmp"
	"errors"
	"net"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

const dialTimeout = 10 * time.Second

// dial connects to a server, and logs in unless password is empty. It returns a non-blocking socket that Go's runtime does not poll.
func dial(addr, password string) (fd int, err error) {
	conn, err := net.DialTimeout("tcp", addr, dialTimeout)
	if err != nil {
		return 0, err
	}
	raw, err := conn.(*net.TCPConn).SyscallConn()
	defer func() { _ = conn.Close() }()
	if err == nil && password != "" {
		err = logIn(conn, password)
	}
	if err != nil {
		return 0, err
	}
	var dupErr error
	err = raw.Control(func(original uintptr) { fd, dupErr = unix.FcntlInt(original, unix.F_DUPFD_CLOEXEC, 0) })
	return fd, cmp.Or(err, dupErr)
}

func logIn(conn net.Conn, password string) error {
	_ = conn.SetDeadline(time.Now().Add(dialTimeout)) // it fails only for a closed connection, and then so does the write
	if _, err := conn.Write(AppendRequest(nil, "AUTH", password)); err != nil {
		return err
	}
	reply, err := bufio.NewReader(conn).ReadString('\n')
	if err == nil && reply[0] != '+' {
		err = errors.New(strings.TrimSpace(reply[1:]))
	}
	return err
}
