package redistest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"syscall"
	"testing"
)

// The ports that ClaimPorts chooses from. They and their cluster ports are below 32768, where Linux begins to choose ports for outgoing
// connections and for port 0. The scripts that run Redis' own tests use 20000 to 22767, and their cluster ports.
const (
	firstPort, lastPort = 13000, 19999
	clusterPortOffset   = 10000 // a node or a redis-server adds this to its port to get its default cluster port
)

// ClaimPorts returns the first of count consecutive TCP ports that are free on all addresses, as are the ports 10000 above them.
// Until release is called or the process exits, ClaimPorts does not return any of them again, in any process. So a server may stop and
// restart on the same port.
//
// A test needs this for a port that is not open all the time. A listener that stays open can use port 0.
func ClaimPorts(count int) (first int, release func(), err error) {
	for range 1000 {
		first = firstPort + rand.IntN(lastPort-firstPort+2-count)
		release, err = claimRange(first, count)
		if !errors.Is(err, syscall.EADDRINUSE) {
			return first, release, err
		}
	}
	return 0, nil, fmt.Errorf("found no %d free ports between %d and %d", count, firstPort, lastPort)
}

// FreePorts is like ClaimPorts, but for the duration of a test.
func FreePorts(t testing.TB, count int) (first int) {
	t.Helper()
	first, release, err := ClaimPorts(count)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(release)
	return first
}

// FreeAddr returns a loopback address with a port from FreePorts.
func FreeAddr(t testing.TB) string {
	t.Helper()
	return "127.0.0.1:" + strconv.Itoa(FreePorts(t, 1))
}

// claimRange claims either all ports of a range or none. The error is EADDRINUSE if one is claimed or in use.
func claimRange(first, count int) (release func(), err error) {
	var claims []int
	release = func() {
		for _, fd := range claims {
			_ = syscall.Close(fd)
		}
		claims = nil
	}
	for port := first; port < first+count; port++ {
		fd, err := claim(port)
		if err == nil {
			claims = append(claims, fd)
			err = errors.Join(probe(port), probe(port+clusterPortOffset))
		}
		if err != nil {
			release()
			return nil, err
		}
	}
	return release, nil
}

// probe returns an error if a server could not listen on a port. It only binds the socket and does not listen: a child process that is
// being started briefly has a copy of the socket, and a listening copy would keep the port busy.
func probe(port int) error {
	fd, err := bind(syscall.AF_INET, &syscall.SockaddrInet4{Port: port})
	if err != nil {
		return err
	}
	return syscall.Close(fd)
}

// bind returns a stream socket that is bound to an address.
func bind(family int, addr syscall.Sockaddr) (fd int, err error) {
	fd, err = newSocket(family)
	if err != nil {
		return 0, err
	}
	err = syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1)
	if err == nil {
		err = syscall.Bind(fd, addr)
	}
	if err != nil {
		_ = syscall.Close(fd)
		return 0, err
	}
	return fd, nil
}

// newSocket returns a stream socket that child processes do not inherit.
func newSocket(family int) (fd int, err error) {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	fd, err = syscall.Socket(family, syscall.SOCK_STREAM, 0)
	if err == nil {
		syscall.CloseOnExec(fd)
	}
	return fd, err
}
