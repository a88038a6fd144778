package redistest

import (
	"io"
	"net"
	"os/exec"
	"testing"
	"time"
)

const attempts = 5 // a program other than a test may take a free port before redis-server does

// StartTCP starts a redis-server on a TCP port and returns its address. It is otherwise like Start.
func StartTCP(t testing.TB, args ...string) (addr string) {
	t.Helper()
	return startTCP(t, lookPath(t), args)
}

// StartTCP is like the package-level StartTCP, but starts the reference's server.
func (r Reference) StartTCP(t testing.TB, args ...string) (addr string) {
	t.Helper()
	return startTCP(t, r.Program(t, "server"), args)
}

func startTCP(t testing.TB, path string, args []string) (addr string) {
	t.Helper()
	for range attempts {
		addr := tryTCP(t, path, args)
		if addr != "" {
			return addr
		}
	}
	t.Fatal("redis-server does not accept connections")
	return ""
}

// StartTLS is like StartTCP with a second port for TLS. args name the certificate and its key.
func StartTLS(t testing.TB, args ...string) (addr, tlsAddr string) {
	t.Helper()
	for range attempts {
		tlsAddr := FreeAddr(t)
		_, port, _ := net.SplitHostPort(tlsAddr)
		addr := tryTCP(t, lookPath(t), append([]string{"--tls-port", port}, args...), tlsAddr)
		if addr != "" {
			return addr, tlsAddr
		}
	}
	t.Fatal("redis-server does not accept connections")
	return "", ""
}

// tryTCP starts a redis-server on a free port and returns its address once it serves that address and otherAddrs. It returns "" if the
// server exits instead.
func tryTCP(t testing.TB, path string, args []string, otherAddrs ...string) string {
	t.Helper()
	addr := FreeAddr(t)
	_, port, _ := net.SplitHostPort(addr)
	cmd := exec.Command(path, append([]string{"--port", port, "--bind", "127.0.0.1", "--save", "", "--dir", t.TempDir()}, args...)...)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	exited := make(chan struct{})
	go func() { _ = cmd.Wait(); close(exited) }()
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		<-exited
	})
	for _, a := range append(otherAddrs, addr) {
		if !waitFor(a, exited) {
			return ""
		}
	}
	return addr
}

// waitFor waits until a server serves addr. It reports false if the server has exited, in which case a connection may have reached
// another process.
func waitFor(addr string, exited <-chan struct{}) bool {
	for {
		err := hangUp(addr)
		select {
		case <-exited:
			return false
		default:
		}
		if err == nil {
			return true
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// hangUp connects to addr, and waits until the server has noticed that nothing follows. A connection alone proves too little, because
// redis-server listens before it has read its files. A command would show in the server's statistics.
func hangUp(addr string) error {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }() // nothing was written
	if err := conn.(*net.TCPConn).CloseWrite(); err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, conn)
	return err
}
