package fsm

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
	"github.com/redraftdb/redraft/fsm/value/number"
)

// redisTool returns the path of a program of Redis, and checks the version of redis-server. If the program is
// missing or has another version, the test is skipped, or fails if REDRAFT_CI is 1.
func redisTool(t testing.TB, name string) string {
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

// startRedis starts a redis-server that uses dir until the test ends. It returns the path of its socket.
func startRedis(t testing.TB, dir string) string {
	t.Helper()
	return startServer(t, redisTool(t, "redis-server"), dir)
}

// startServer is startRedis for the program at path.
func startServer(t testing.TB, path, dir string) string {
	t.Helper()
	short, err := os.MkdirTemp("", "fsm") // because the path of a socket must be short
	if err != nil {
		t.Fatal(err)
	}
	socket := filepath.Join(short, "s")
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
		_ = os.RemoveAll(short)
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
		defer c.Close()
		r := &redisClient{t: t, conn: c, in: bufio.NewReader(c)}
		return r.ask("PING") == "+PONG\n"
	})
	return socket
}

// redisClient is a connection to a redis-server.
type redisClient struct {
	t    testing.TB
	conn net.Conn
	in   *bufio.Reader
	out  []byte // requests not sent yet
	db   int
}

func dialRedis(t testing.TB, socket string) *redisClient {
	t.Helper()
	c, err := net.Dial("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return &redisClient{t: t, conn: c, in: bufio.NewReader(c)}
}

// queue adds a request to those that send sends.
func (r *redisClient) queue(words ...string) {
	r.out = fmt.Appendf(r.out, "*%d\r\n", len(words))
	for _, w := range words {
		r.out = fmt.Appendf(r.out, "$%d\r\n%s\r\n", len(w), w)
	}
}

// send sends the queued requests. If they may not fit into the socket's buffer, it does that in a goroutine, because redis-server
// stops reading if its replies are not read.
func (r *redisClient) send() {
	b := r.out
	r.out = nil
	if len(b) <= 4<<10 {
		_, _ = r.conn.Write(b) // receive reports a broken connection
		return
	}
	go func() { _, _ = r.conn.Write(b) }()
}

// receive reads a reply.
func (r *redisClient) receive(out reply.Sink) {
	r.t.Helper()
	if err := readReply(r.in, out); err != nil {
		r.t.Fatalf("reading from redis-server: %v", err)
	}
}

// ask sends a request and returns the reply as text.
func (r *redisClient) ask(words ...string) string {
	r.t.Helper()
	r.queue(words...)
	r.send()
	var out reply.Recorder
	r.receive(&out)
	return out.String()
}

// askAll sends requests in one pipeline, and returns their replies as text.
func (r *redisClient) askAll(requests [][]string) []string {
	r.t.Helper()
	for _, words := range requests {
		r.queue(words...)
	}
	r.send()
	texts := make([]string, len(requests))
	for i := range texts {
		var out reply.Recorder
		r.receive(&out)
		texts[i] = out.String()
	}
	return texts
}

// selectDB selects the database of the next requests.
func (r *redisClient) selectDB(n int) {
	r.t.Helper()
	if n == r.db {
		return
	}
	if got := r.ask("SELECT", strconv.Itoa(n)); got != "+OK\n" {
		r.t.Fatalf("SELECT %d: Redis replies %s", n, got)
	}
	r.db = n
}

// readReply reads a reply in RESP2 or RESP3 and writes it to out.
func readReply(in *bufio.Reader, out reply.Sink) error {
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
		if err := readReply(in, out); err != nil {
			return err
		}
	}
	return nil
}

// resp3 records a reply as it is in RESP3, which has only one kind of null.
type resp3 struct{ reply.Recorder }

func (r *resp3) NullArray() { r.Null() }

// resp2 records a reply as it is in RESP2, which has fewer types.
type resp2 struct{ reply.Recorder }

func (r *resp2) Map(n int)               { r.Array(2 * n) }
func (r *resp2) Set(n int)               { r.Array(n) }
func (r *resp2) Push(n int)              { r.Array(n) }
func (r *resp2) Double(f float64)        { r.Bulk(number.AppendFloat(nil, f)) }
func (r *resp2) Decimal(digits []byte)   { r.Bulk(digits) }
func (r *resp2) BigNumber(digits string) { r.Text(digits) }
func (r *resp2) Verbatim(_, text string) { r.Text(text) }
func (r *resp2) Bool(b bool) {
	if b {
		r.Int(1)
	} else {
		r.Int(0)
	}
}
