// Package redistest helps tests that compare against redis-server. It starts one, talks to it, and generates numbers in
// all spellings that C's parsers accept or reject. It also gives all tests their TCP ports ([ClaimPorts]). Only tests and
// their harnesses import it.
//
//	server := redistest.Start(t)
//	server.Do("SET", "key", "10")
//	got := server.Do("INCRBYFLOAT", "key", "0.1")
package redistest

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
)

// startTimeout is how long a redis-server may take before it accepts connections.
const startTimeout = 30 * time.Second

// Server is a running redis-server and a connection to it. It is stopped when the test ends.
type Server struct {
	// Socket is the path of the Unix socket that the server listens on.
	Socket string

	t    testing.TB
	conn net.Conn
	in   *bufio.Reader
}

// Start starts a redis-server without persistence, and appends args to its command line. If redis-server is not installed, Start skips the
// test or, in CI, fails it.
func Start(t testing.TB, args ...string) *Server {
	t.Helper()
	path := lookPath(t)
	dir, err := os.MkdirTemp("", "redis") // t.TempDir may be too long for the name of a socket
	if err != nil {
		t.Fatal(err)
	}
	s := &Server{Socket: filepath.Join(dir, "socket"), t: t}
	server := exec.Command(path, append([]string{"--port", "0", "--unixsocket", s.Socket, "--save", "", "--dir", dir}, args...)...)
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = server.Process.Kill()
		_ = server.Wait()
		_ = os.RemoveAll(dir)
	})
	for deadline := time.Now().Add(startTimeout); ; time.Sleep(5 * time.Millisecond) {
		s.conn, err = net.Dial("unix", s.Socket)
		if err == nil {
			t.Cleanup(func() { _ = s.conn.Close() })
			s.in = bufio.NewReader(s.conn)
			return s
		}
		if time.Now().After(deadline) {
			t.Fatalf("redis-server does not accept connections: %v", err)
		}
	}
}

func lookPath(t testing.TB) string {
	t.Helper()
	path, err := exec.LookPath("redis-server")
	if err != nil {
		if os.Getenv("REDRAFT_CI") != "" {
			t.Fatal("redis-server is not installed, and CI needs it")
		}
		t.Skip("redis-server is not installed: nothing to compare with")
	}
	return path
}

// RequireVersion skips the test unless the server's version begins with a prefix such as "7.0.".
func (s *Server) RequireVersion(prefix string) {
	s.t.Helper()
	if !strings.Contains(s.Do("INFO", "server"), "redis_version:"+prefix) {
		s.t.Skipf("redis-server is not version %s*", prefix)
	}
}

// Do sends a command and returns its reply as Receive does.
func (s *Server) Do(args ...string) string {
	s.t.Helper()
	s.Send(args...)
	return s.Receive()
}

// Send sends a command without waiting for its reply. That reply arrives after any that are still outstanding.
func (s *Server) Send(args ...string) {
	s.t.Helper()
	b := fmt.Appendf(nil, "*%d\r\n", len(args))
	for _, a := range args {
		b = fmt.Appendf(b, "$%d\r\n%s\r\n", len(a), a)
	}
	if _, err := s.conn.Write(b); err != nil {
		s.t.Fatal(err)
	}
}

// Receive returns the next reply: the text of a string or an integer, "" for null, or an error with its leading
// "-". It fails the test on any other reply.
func (s *Server) Receive() string {
	s.t.Helper()
	line, err := s.in.ReadString('\n')
	if err != nil {
		s.t.Fatal(err)
	}
	line = strings.TrimSuffix(line, "\r\n")
	switch line[0] {
	case '+', ':':
		return line[1:]
	case '-':
		return line
	case '$':
		n, _ := strconv.Atoi(line[1:])
		if n < 0 {
			return ""
		}
		b := make([]byte, n+2)
		if _, err := io.ReadFull(s.in, b); err != nil {
			s.t.Fatal(err)
		}
		return string(b[:n])
	}
	s.t.Fatalf("unexpected reply %q", line)
	return ""
}

// Dump returns a key's value as DUMP writes it: the type byte of the RDB format, and the value without the version and
// the checksum that follow it.
func (s *Server) Dump(key string) (typ byte, value []byte) {
	s.t.Helper()
	b := []byte(s.Do("DUMP", key))
	if len(b) < 11 {
		s.t.Fatalf("DUMP of %q is %q", key, b)
	}
	return b[0], b[1 : len(b)-10]
}

// SplitString splits off the string at the start of a dumped value. The server must have been started with "--rdbcompression no".
func SplitString(t testing.TB, value []byte) (s, rest []byte) {
	t.Helper()
	n, rest := 0, value
	switch value[0] >> 6 {
	case 0:
		n, rest = int(value[0]), value[1:]
	case 1:
		n = int(value[0]&0x3F)<<8 | int(value[1])
		rest = value[2:]
	case 2:
		n = int(value[1])<<24 | int(value[2])<<16 | int(value[3])<<8 | int(value[4])
		rest = value[5:]
	default:
		t.Fatalf("string begins with %x", value[0])
	}
	return rest[:n], rest[n:]
}
