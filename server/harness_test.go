package server

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"go.uber.org/goleak"

	"github.com/redraftdb/redraft/cluster/storage/storagetest"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/internal/dial"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// node is a server with its node of a cluster.
type node struct {
	t       testing.TB
	srv     *Server
	cluster *testCluster
	config  *config.Config
	addr    string
}

// start starts a server whose node n1 is the only member of a new cluster. settings are the names and values of parameters in turn.
func start(t testing.TB, settings ...string) *node {
	t.Helper()
	n := startLoading(t, settings...)
	n.srv.Attach(n.cluster)
	n.srv.Ready()
	return n
}

// startFrom starts a server with the configuration file at path.
func startFrom(t testing.TB, path string) *node {
	t.Helper()
	c := config.New()
	if err := c.Load(path); err != nil {
		t.Fatal(err)
	}
	return startReady(t, Options{Config: c, ConfigFile: path})
}

// startReady is start with options.
func startReady(t testing.TB, o Options) *node {
	t.Helper()
	o.Config, o.SharedProcess = cmp.Or(o.Config, config.New()), true
	n := startWith(t, o, fsm.NewestLevel)
	n.srv.Attach(n.cluster)
	n.srv.Ready()
	return n
}

// startLoading starts a server like start, but does not attach it to its cluster. It is still loading its data.
func startLoading(t testing.TB, settings ...string) *node {
	t.Helper()
	return startAtLevel(t, configWith(t, settings...), fsm.NewestLevel)
}

// configWith returns a configuration. settings are the names and values of parameters in turn.
func configWith(t testing.TB, settings ...string) *config.Config {
	t.Helper()
	c := config.New()
	for i := 0; i < len(settings); i += 2 {
		if err := c.Set(settings[i], settings[i+1]); err != nil {
			t.Fatal(err)
		}
	}
	return c
}

// startAtLevel is startLoading with a configuration, for a cluster with a feature level.
func startAtLevel(t testing.TB, c *config.Config, level uint64) *node {
	t.Helper()
	return startWith(t, Options{Config: c, SharedProcess: true}, level)
}

// startWith is startAtLevel with options. It sets the machine, the network and the versions itself.
func startWith(t testing.TB, o Options, level uint64) *node {
	t.Helper()
	return startServer(t, o, func(srv *Server, dir string) *testCluster { return createCluster(t, srv, dir, level) })
}

// follower starts a server whose node n2 has joined the cluster of n, without a vote.
func (n *node) follower(settings ...string) *node {
	n.t.Helper()
	f := startServer(n.t, Options{Config: configWith(n.t, settings...), SharedProcess: true},
		func(srv *Server, dir string) *testCluster { return n.cluster.join(n.t, srv, dir) })
	f.srv.Attach(f.cluster)
	f.srv.Ready()
	return f
}

// startServer starts a server, and calls open for its node. The server is not attached to that.
func startServer(t testing.TB, o Options, open func(srv *Server, dir string) *testCluster) *node {
	t.Helper()
	dir := storagetest.MemoryDir(t)
	o.Machine = fsm.New()
	o.Network = networkOf(t)
	o.Version = "1.2.3"
	o.RunID = strings.Repeat("a", 40)
	if o.systemRoot == nil {
		o.systemRoot = fstest.MapFS{} // without a cgroup
	}
	srv, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	n := &node{t: t, srv: srv, config: o.Config}
	t.Cleanup(n.stop)
	n.cluster = open(srv, dir)
	l := listenLocal(t)
	n.addr = l.Addr().String()
	setStartWait(srv, 0)
	srv.Serve(l)
	return n
}

// stop closes the server, and then ends its node.
func (n *node) stop() {
	ctx, cancel := context.WithTimeout(context.Background(), redistest.Timeout)
	defer cancel()
	err := n.srv.Close(ctx)
	if err != nil {
		n.t.Errorf("closing: %v", err)
	}
	if n.cluster != nil {
		n.cluster.abort()
	}
}

// promote gives the follower of n a vote.
func (n *node) promote(follower *node) {
	n.t.Helper()
	promoted := make(chan error, 1)
	go func() { promoted <- n.cluster.Promote(n.t.Context(), 0, follower.cluster.ID()) }()
	redistest.Eventually(n.t, "the promotion", func() bool {
		n.cluster.applyItems() // Raft may commit the change only with the next entry
		return len(promoted) > 0
	})
	err := <-promoted
	if err != nil {
		n.t.Fatal(err)
	}
	follower.cluster.catchUp()
}

// transferTo makes another voter the leader instead of n.
func (n *node) transferTo(other *node) {
	n.t.Helper()
	err := n.cluster.TransferLeadership(n.t.Context(), 0, other.cluster.ID())
	if err != nil {
		n.t.Fatal(err)
	}
	other.cluster.catchUp()
	n.cluster.catchUp()
}

// onLeaderAndFollower runs a test twice in simulated time: with n as the leader, and with n as its follower.
func onLeaderAndFollower(t *testing.T, test func(t testing.TB, leader, n *node)) {
	t.Run("leader", func(t *testing.T) {
		simulate(t, func(t testing.TB) {
			leader := start(t)
			test(t, leader, leader)
		})
	})
	t.Run("follower", func(t *testing.T) {
		simulate(t, func(t testing.TB) {
			leader := start(t)
			test(t, leader, leader.follower())
		})
	})
}

// delayLog makes every proposal of the server take d.
func (n *node) delayLog(d time.Duration) { n.cluster.set(func(f *faults) { f.delay = d }) }

// clientTimeout is how long a client waits for the server, counted from the last time that it has sent something.
const clientTimeout = time.Minute

// client is a connection to a server. It sends commands and reads replies.
type client struct {
	t    testing.TB
	conn net.Conn
	in   *bufio.Reader
}

func (n *node) dial() *client {
	n.t.Helper()
	return dialAddr(n.t, n.addr)
}

func dialAddr(t testing.TB, addr string) *client {
	t.Helper()
	conn, err := dial.TCP(context.Background(), networkOf(t), addr, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(clientTimeout))
	return &client{t: t, conn: conn, in: bufio.NewReader(conn)}
}

// request returns a command as it is sent.
func request(words ...string) string {
	parts := make([]string, 0, 3+5*len(words))
	parts = append(parts, "*", strconv.Itoa(len(words)), "\r\n")
	for _, w := range words {
		parts = append(parts, "$", strconv.Itoa(len(w)), "\r\n", w, "\r\n")
	}
	return strings.Join(parts, "")
}

// words splits a line into the words of a command. Quotes work as in redis-cli.
func words(line string) []string {
	split, ok := command.SplitLine([]byte(line))
	if !ok {
		panic("unbalanced quotes in  " + line)
	}
	var words []string
	for _, w := range split {
		words = append(words, string(w))
	}
	return words
}

// send sends commands without reading their replies.
func (c *client) send(lines ...string) {
	c.t.Helper()
	encoded := make([]string, len(lines))
	for i, l := range lines {
		encoded[i] = request(words(l)...)
	}
	c.write(encoded...)
}

// write sends encoded commands.
func (c *client) write(requests ...string) {
	c.t.Helper()
	_ = c.conn.SetDeadline(time.Now().Add(clientTimeout))
	size := 0
	for _, r := range requests {
		size += len(r)
	}
	b := make([]byte, 0, size)
	for _, r := range requests {
		b = append(b, r...)
	}
	if _, err := c.conn.Write(b); err != nil {
		c.t.Fatal(err)
	}
}

// do sends a command, and returns its reply in the form of read.
func (c *client) do(line string) string {
	c.t.Helper()
	c.send(line)
	return c.read()
}

// expect sends a command, and checks that read returns want.
func (c *client) expect(line, want string) {
	c.t.Helper()
	if got := c.do(line); got != want {
		c.t.Errorf("%s:\n got %s\nwant %s", line, got, want)
	}
}

// expectReplies reads one reply for each of want, and checks that they are equal.
func (c *client) expectReplies(want ...string) {
	c.t.Helper()
	for i, w := range want {
		if got := c.read(); got != w {
			c.t.Errorf("reply %d of %d:\n got %s\nwant %s", i+1, len(want), got, w)
		}
	}
}

// read reads a reply and returns it as text. Simple strings, errors and integers begin with their type: +OK, -ERR …, :1. Bulk
// strings are returned as they are, and null as (nil). Arrays have the form [a b], maps {k v}, and sets ~[a b].
func (c *client) read() string {
	c.t.Helper()
	s, err := readReply(c.in)
	if err != nil {
		c.t.Fatalf("reading a reply: %v", err)
	}
	return s
}

// expectClosed waits until the server has closed the connection. The test fails if there is another reply.
func (c *client) expectClosed() {
	c.t.Helper()
	if _, err := c.in.ReadByte(); err == nil {
		c.t.Fatal("the server sent more data instead of closing the connection")
	} else if errors.Is(err, context.DeadlineExceeded) || strings.Contains(err.Error(), "timeout") {
		c.t.Fatalf("the connection was not closed: %v", err)
	}
}

func readReply(in *bufio.Reader) (string, error) {
	line, err := in.ReadString('\n')
	if err != nil {
		return "", err
	}
	kind, text := line[0], strings.TrimSuffix(line[1:], "\r\n")
	n, _ := strconv.Atoi(text)
	switch kind {
	case '$', '=':
		if n < 0 {
			return "(nil)", nil
		}
		return readBulk(in, n)
	case '_':
		return "(nil)", nil
	case '*', '~', '>', '%':
		if n < 0 {
			return "(nil)", nil
		}
		open, end := "[", "]"
		if kind == '%' {
			n, open, end = 2*n, "{", "}"
		} else if kind != '*' {
			open = string(kind) + open
		}
		var parts []string
		for range n {
			p, err := readReply(in)
			if err != nil {
				return "", err
			}
			parts = append(parts, p)
		}
		return open + strings.Join(parts, " ") + end, nil
	}
	return string(kind) + text, nil
}

// readBulk reads a string of n bytes, and the end of its line.
func readBulk(in *bufio.Reader, n int) (string, error) {
	var b strings.Builder
	b.Grow(n + 2)
	_, err := io.CopyN(&b, in, int64(n+2))
	if err != nil {
		return "", err
	}
	return b.String()[:n], nil
}

// raiseLevel sets the feature level to the newest one.
func (n *node) raiseLevel() { n.cluster.applyItems(fsm.SetLevel(fsm.NewestLevel)) }

// randomRounds returns how many rounds a random test has: more with REDRAFT_NIGHTLY=1.
func randomRounds(usual, long int) int {
	if nightly() {
		return long
	}
	return usual
}

// nightly reports whether tests run in their long forms.
func nightly() bool { return os.Getenv("REDRAFT_NIGHTLY") == "1" }

// sample returns n of the cases of a test, chosen at random. With REDRAFT_NIGHTLY=1 it returns all of them.
func sample[T any](t testing.TB, n int, cases ...T) []T {
	t.Helper()
	if nightly() {
		return cases
	}
	rand.Shuffle(len(cases), func(i, j int) { cases[i], cases[j] = cases[j], cases[i] })
	t.Logf("only %v; REDRAFT_NIGHTLY=1 runs all cases", cases[:n])
	return cases[:n]
}
