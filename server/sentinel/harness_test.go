package sentinel

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redraftdb/redraft/server/topology"
)

const testTimeout = 30 * time.Second

// fakeNode is node "a" of a cluster whose state the test sets.
type fakeNode struct {
	mu        sync.Mutex
	group     topology.Group
	absent    bool // the node is starting, or was removed
	silence   time.Duration
	changed   chan struct{}
	access    Access
	views     int
	transfers []string
	failure   error // of Transfer
}

// change changes the node, as an election does.
func (n *fakeNode) change(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
	close(n.changed)
	n.changed = make(chan struct{})
}

func (n *fakeNode) View() View {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.views++
	v := View{Map: topology.Map{Self: "a"}, Silence: n.silence, Changed: n.changed}
	if g := n.group; !n.absent {
		g.Nodes = slices.Clone(g.Nodes)
		v.Map.Groups = []topology.Group{g}
	}
	return v
}

func (n *fakeNode) viewCount() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.views
}

func (n *fakeNode) Refresh() {}

func (n *fakeNode) Transfer(_ context.Context, term uint64, id string) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.transfers = append(n.transfers, fmt.Sprint(term, " ", id))
	return n.failure
}

func (n *fakeNode) Access(net.Addr) Access {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.access
}

// fixture is a Server for a fakeNode.
type fixture struct {
	*fakeNode
	t   *testing.T
	srv *Server
}

// start returns a cluster in which "a" leads, and "c" has no Sentinel port. Elections may take an hour.
func start(t *testing.T) *fixture {
	node := &fakeNode{changed: make(chan struct{}), access: Access{MayFailOver: true}, group: topology.Group{Term: 2, Leader: "a",
		Nodes: []topology.Node{
			{ID: "a", Host: "127.0.0.1", Port: 1, SentinelPort: 21, Voter: true},
			{ID: "b", Host: "127.0.0.2", Port: 2, SentinelPort: 22, Voter: true},
			{ID: "c", Host: "127.0.0.3", Port: 3, Voter: true},
		}}}
	srv, err := New(node, Options{MasterName: "mymaster", ElectionTime: time.Hour, RedisVersion: "7.0.15", Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(srv.Close)
	return &fixture{node, t, srv}
}

// dial returns a connection without buffers: the server's writes wait until the test reads.
func (f *fixture) dial() *testClient {
	near, far := net.Pipe()
	f.srv.Serve(far)
	return newTestClient(f.t, near)
}

type testClient struct {
	t    *testing.T
	conn net.Conn
	in   *bufio.Reader
}

func newTestClient(t *testing.T, conn net.Conn) *testClient {
	t.Cleanup(func() { _ = conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(2 * testTimeout))
	return &testClient{t, conn, bufio.NewReader(conn)}
}

// send sends an inline command.
func (c *testClient) send(line string) {
	c.t.Helper()
	if _, err := io.WriteString(c.conn, line+"\r\n"); err != nil {
		c.t.Fatalf("%s: %v", line, err)
	}
}

// read returns the parts of a reply, each with the character of its type in front.
func (c *testClient) read() []string {
	c.t.Helper()
	line, err := c.in.ReadString('\n')
	if err != nil {
		c.t.Fatal(err)
	}
	line = strings.TrimSuffix(line, "\r\n")
	n, _ := strconv.Atoi(line[1:])
	parts := []string{line}
	switch kind := line[:1]; {
	case n >= 0 && (kind == "$" || kind == "="):
		b := make([]byte, n+2)
		if _, err := io.ReadFull(c.in, b); err != nil {
			c.t.Fatal(err)
		}
		return []string{kind + string(b[:n])}
	case kind == "%":
		n *= 2
	case !strings.Contains("*~>", kind):
		n = 0
	}
	for range n {
		parts = append(parts, c.read()...)
	}
	return parts
}

// do sends a command and returns the parts of its reply, separated by "|".
func (c *testClient) do(line string) string {
	c.t.Helper()
	c.send(line)
	return strings.Join(c.read(), "|")
}

// expect checks that the reply to a command contains some texts.
func (c *testClient) expect(line string, texts ...string) {
	c.t.Helper()
	got := c.do(line)
	for _, text := range texts {
		if !strings.Contains(got, text) {
			c.t.Errorf("%s: the reply lacks %q: %s", line, text, got)
		}
	}
}

// expectEvents reads messages, and compares their channels and texts.
func (c *testClient) expectEvents(events ...string) {
	c.t.Helper()
	for _, want := range events {
		parts := c.read()
		if got := parts[len(parts)-2][1:] + " " + parts[len(parts)-1][1:]; got != want {
			c.t.Fatalf("got the event %q, want %q", got, want)
		}
	}
}

func (c *testClient) expectClosed() {
	c.t.Helper()
	if rest, err := io.ReadAll(c.in); err != nil || len(rest) > 0 {
		c.t.Errorf("want the end of the connection, got %q, %v", rest, err)
	}
}
