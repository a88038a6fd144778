package machinetest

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

	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/fsm/reply"
)

// redisVersion is the version of redis-server that tests compare with.
const redisVersion = "7.0.15"

// RedisTool returns the path of a Redis program. For redis-server, it also checks the version. If the program is missing or has the wrong
// version, the test is skipped, or fails if REDRAFT_CI is 1.
func RedisTool(t testing.TB, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err == nil {
		var out []byte
		out, err = exec.Command(path, "--version").CombinedOutput()
		if err == nil && name == "redis-server" &&
			!strings.Contains(string(out), "v="+redisVersion+" ") {
			err = fmt.Errorf("%s is not %s: %s", path, redisVersion, out)
		}
	}
	switch {
	case err == nil:
		return path
	case os.Getenv("REDRAFT_CI") == "1":
		t.Fatalf("%s %s is needed: %v", name, redisVersion, err)
	default:
		t.Skipf("skipped: needs %s %s: %v", name, redisVersion, err)
	}
	return ""
}

// StartRedis starts a redis-server that keeps its files in dir and runs until the test ends. It returns the path of its socket.
func StartRedis(t testing.TB, dir string) string {
	t.Helper()
	return StartServer(t, RedisTool(t, "redis-server"), dir)
}

// StartServer is like StartRedis, but for the program at path.
func StartServer(t testing.TB, path, dir string) string {
	t.Helper()
	socketDir, err := os.MkdirTemp("", "fsm") // because the path of a socket must be short
	if err != nil {
		t.Fatal(err)
	}
	socket := filepath.Join(socketDir, "s")
	server := exec.Command(path, "--port", "0", "--unixsocket", socket, "--save", "", "--dir", dir,
		"--enable-debug-command", "yes", "--loglevel", "warning", "--rdbchecksum", "yes")
	var log strings.Builder
	server.Stdout, server.Stderr = &log, &log
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() { _ = server.Wait(); close(ended) }()
	t.Cleanup(func() {
		_ = server.Process.Kill()
		<-ended
		_ = os.RemoveAll(socketDir)
	})
	redistest.Eventually(t, "redis-server to reply", func() bool {
		select {
		case <-ended:
			t.Fatalf("redis-server ended:\n%s", log.String())
		default:
		}
		c, err := net.Dial("unix", socket)
		if err != nil {
			return false
		}
		defer func() { _ = c.Close() }()
		r := &RedisClient{T: t, Conn: c, In: bufio.NewReader(c)}
		return r.Ask("PING") == "+PONG\n"
	})
	return socket
}

// RedisClient is a connection to a redis-server.
type RedisClient struct {
	T    testing.TB
	Conn net.Conn
	In   *bufio.Reader
	out  []byte // requests not sent yet
	Db   int
}

// DialRedis connects to a redis-server. The connection is closed when the test ends.
func DialRedis(t testing.TB, socket string) *RedisClient {
	t.Helper()
	c, err := net.Dial("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return &RedisClient{T: t, Conn: c, In: bufio.NewReader(c)}
}

// Queue buffers a request until Send is called.
func (r *RedisClient) Queue(words ...string) {
	r.out = fmt.Appendf(r.out, "*%d\r\n", len(words))
	for _, w := range words {
		r.out = fmt.Appendf(r.out, "$%d\r\n%s\r\n", len(w), w)
	}
}

// Send sends the queued requests. If they might not fit into the socket's buffer, it writes them from another goroutine, because
// redis-server stops reading if its replies are not read.
func (r *RedisClient) Send() {
	b := r.out
	r.out = nil
	if len(b) <= 4<<10 {
		_, _ = r.Conn.Write(b) // Receive reports a broken connection
		return
	}
	go func() { _, _ = r.Conn.Write(b) }()
}

// Receive reads a reply.
func (r *RedisClient) Receive(out reply.Sink) {
	r.T.Helper()
	if err := ReadReply(r.In, out); err != nil {
		r.T.Fatalf("reading from redis-server: %v", err)
	}
}

// Ask sends a request and returns the reply as text.
func (r *RedisClient) Ask(words ...string) string {
	r.T.Helper()
	r.Queue(words...)
	r.Send()
	var out reply.Recorder
	r.Receive(&out)
	return out.String()
}

// ReadReply reads a reply in RESP2 or RESP3 and writes it to out.
func ReadReply(in *bufio.Reader, out reply.Sink) error {
	line, err := in.ReadString('\n')
	if err != nil {
		return err
	}
	kind, text := line[0], strings.TrimSuffix(line[1:], "\r\n")
	n, _ := strconv.Atoi(text)
	switch kind {
	case '+':
		out.Status(text)
	case '-':
		out.Error(text)
	case ':':
		i, err := strconv.ParseInt(text, 10, 64)
		out.Int(i)
		return err
	case '_':
		out.Null()
	case '#':
		out.Bool(text == "t")
	case ',':
		f, err := strconv.ParseFloat(text, 64)
		out.Double(f)
		return err
	case '(':
		out.BigNumber(text)
	case '$', '=':
		return readBulk(in, kind, n, out)
	case '*', '%', '~', '>':
		return readAggregate(in, kind, n, out)
	default:
		return fmt.Errorf("invalid first line of a reply: %q", line)
	}
	return nil
}

func readBulk(in *bufio.Reader, kind byte, n int, out reply.Sink) error {
	if n < 0 {
		out.Null()
		return nil
	}
	b := make([]byte, n+2)
	if _, err := io.ReadFull(in, b); err != nil {
		return err
	}
	if kind == '=' {
		out.Verbatim(string(b[:3]), string(b[4:n]))
	} else {
		out.Bulk(b[:n])
	}
	return nil
}

func readAggregate(in *bufio.Reader, kind byte, n int, out reply.Sink) error {
	switch {
	case n < 0:
		out.NullArray()
	case kind == '*':
		out.Array(n)
	case kind == '%':
		out.Map(n)
		n *= 2
	case kind == '~':
		out.Set(n)
	default:
		out.Push(n)
	}
	for range n {
		if err := ReadReply(in, out); err != nil {
			return err
		}
	}
	return nil
}
