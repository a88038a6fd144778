package replicas

import (
	"bufio"
	"context"
	"io"
	"log/slog"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// node is a Node with a Hub. Its data is the bytes of its stream so far, and so is its snapshot.
type node struct {
	t   *testing.T
	hub *Hub
	dir string

	reserved atomic.Int64
	db       int
	// A test may set these before a replica attaches. beforeFreeze runs between the two steps of Export, and the other one before
	// the snapshot is written.
	beforeFreeze, beforeWrite func()

	mu     sync.Mutex
	id     string
	stream []byte
	index  uint64
}

func defaults() Settings { return Settings{BacklogBytes: 1 << 20, Timeout: time.Minute} }

// startNode returns a node whose stream is on. Its id is "a", and replicas see "named-a".
func startNode(t *testing.T, s Settings) *node {
	n := &node{t: t, dir: t.TempDir(), id: "a", db: -1, beforeFreeze: func() {}, beforeWrite: func() {}}
	n.hub = NewHub(n, n.dir, slog.New(slog.DiscardHandler))
	n.hub.Configure(s)
	n.add("")
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { n.hub.Run(ctx) })
	t.Cleanup(func() {
		cancel()
		running.Wait()
		n.hub.Wait()
		if files := n.openFiles(); files > 0 {
			t.Errorf("%d files of exports are still open", files)
		}
	})
	return n
}

// add applies an entry that adds text to the stream.
func (n *node) add(text string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.index++
	n.hub.Append(n.index, Position{n.id, int64(len(n.stream))}, []byte(text))
	n.stream = append(n.stream, text...)
}

// openFiles returns how many files in the node's directory this process has open. Without /proc it returns 0.
func (n *node) openFiles() (count int) {
	descriptors, _ := os.ReadDir("/proc/self/fd")
	for _, d := range descriptors {
		if path, _ := os.Readlink("/proc/self/fd/" + d.Name()); strings.HasPrefix(path, n.dir+"/") {
			count++
		}
	}
	return count
}

func (n *node) Export(_ context.Context, content Content, before func(), use func(Snapshot) error) error {
	before()
	n.beforeFreeze()
	n.mu.Lock()
	data, at := n.stream, Position{n.id, int64(len(n.stream))}
	n.mu.Unlock()
	if content != Everything {
		data = []byte("filtered")
	}
	return use(Snapshot{Position: at, DB: n.db, Write: func(w io.Writer) error {
		n.beforeWrite()
		_, err := w.Write(data)
		return err
	}})
}

func (n *node) IDMapper() func(string) string { return func(id string) string { return "named-" + id } }

func (n *node) ReservedBytes() int64 { return n.reserved.Load() }

func (n *node) status() Status { return n.hub.Status(time.Now()) }

// holdExports makes exports wait after the data was frozen. Each sends a value to frozen, and goes on when release was called.
func (n *node) holdExports() (frozen <-chan struct{}, release func()) {
	began, released := make(chan struct{}, 10), make(chan struct{})
	n.beforeWrite = func() {
		began <- struct{}{}
		<-released
	}
	release = sync.OnceFunc(func() { close(released) })
	n.t.Cleanup(release)
	return began, release
}

// client is the other end of a replica's connection. The connection has no buffer: a write waits until the test reads.
type client struct {
	t       *testing.T
	replica *Replica
	conn    *pipeConn
	in      *bufio.Reader
}

type pipeConn struct {
	net.Conn
	received     atomic.Int64 // ns since the epoch
	disconnected atomic.Bool
}

func (c *pipeConn) Disconnect() {
	c.disconnected.Store(true)
	_ = c.Close()
}

func (c *pipeConn) LastReceived() time.Time { return time.Unix(0, c.received.Load()) }

func psync(id string, offset int64) Request {
	return Request{PSYNC: true, PSYNC2: true, From: Position{id, offset}}
}

func (n *node) attach(q Request) *client {
	ours, theirs := net.Pipe()
	_ = theirs.SetDeadline(time.Now().Add(time.Minute))
	c := &client{t: n.t, conn: &pipeConn{Conn: ours}, in: bufio.NewReaderSize(theirs, 16)}
	c.replica = n.hub.Attach(c.conn, q)
	n.t.Cleanup(c.replica.Close)
	return c
}

// line returns the next line that is not empty.
func (c *client) line() string {
	c.t.Helper()
	for {
		line, err := c.in.ReadString('\n')
		if err != nil {
			c.t.Fatalf("reading a line: %v", err)
		}
		if line != "\n" {
			return strings.TrimSuffix(line, "\r\n")
		}
	}
}

func (c *client) expectLine(want string) {
	c.t.Helper()
	if got := c.line(); got != want {
		c.t.Fatalf("got the line %q, want %q", got, want)
	}
}

func (c *client) read(n int) string {
	c.t.Helper()
	b := make([]byte, n)
	if _, err := io.ReadFull(c.in, b); err != nil {
		c.t.Fatalf("reading %d bytes: %v", n, err)
	}
	return string(b)
}

func (c *client) expect(want string) {
	c.t.Helper()
	if got := c.read(len(want)); got != want {
		c.t.Fatalf("got %.60q, want %.60q", got, want)
	}
}

func (c *client) expectSnapshot(want string) {
	c.t.Helper()
	c.expectLine("$" + strconv.Itoa(len(want)))
	c.expect(want)
}

func (c *client) expectEnd() {
	c.t.Helper()
	if rest, err := io.ReadAll(c.in); err != nil || strings.Trim(string(rest), "\n") != "" {
		c.t.Fatalf("got %.60q and error %v, want the end of the connection", rest, err)
	}
}

func (c *client) expectConnected(want bool, when string) {
	c.t.Helper()
	if got := !c.conn.disconnected.Load(); got != want {
		c.t.Fatalf("%s: connected is %v, want %v", when, got, want)
	}
}

// numbered returns n bytes in which no longer part is repeated.
func numbered(n int) string {
	var b []byte
	for i := 0; len(b) < n; i++ {
		b = append(strconv.AppendInt(b, int64(i), 10), ' ')
	}
	return string(b[:n])
}
