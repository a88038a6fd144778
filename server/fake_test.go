package server

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/controller"
	"github.com/redraftdb/redraft/server/internal/admin"
	"github.com/redraftdb/redraft/server/internal/dial"
	"github.com/redraftdb/redraft/server/topology"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// fakeCluster is a Cluster with a single node. It applies a proposal at once, unless a test has set other behaviour. Like the real
// cluster, it uses no sink after Propose or Forward has returned.
type fakeCluster struct {
	snapshots sync.Mutex   // a test locks it to delay TakeSnapshot
	paced     bytes.Buffer // what was written to the paced writers of BetweenSnapshots; guarded by snapshots

	m       *fsm.Machine
	follows atomic.Bool
	kept    atomic.Int64   // the last argument of KeepLog
	limited atomic.Int64   // the last argument of LimitLog
	full    atomic.Bool    // the result of DisksFull
	removed atomic.Bool    // the result of Removed
	peer    *Server        // the leader's server, to which Forward passes messages
	others  []*fsm.Machine // the machines of followers; they apply the same entries as m
	catchUp func()         // WaitApplied and WaitLinearizable call it if it is not nil

	mu          sync.Mutex
	index       uint64
	entries     [][][]byte    // the items of all proposals
	propose     error         // the error that Propose returns
	applyDelay  time.Duration // how long it takes until an entry is applied
	applyAnyway bool          // Propose applies the items although it returns an error
	forward     error
	readIndex   error
	read        []string // the calls with which reads waited
	status      Status
	members     []Member
	admin       error
	askLeader   func(request []byte) ([]byte, error)
	done        []string
}

// newFakeCluster returns a cluster with a feature level. New clusters have the newest one.
func newFakeCluster(m *fsm.Machine, level uint64) *fakeCluster {
	first := [][]byte{fsm.SetLevel(level)}
	m.Apply(1, 1, 1, 1, first, nil)
	return &fakeCluster{m: m, entries: [][][]byte{first}, index: 1, status: Status{NodeID: "n1", ClusterID: "c1", Incarnation: 7, Joined: true, Voter: true, State: "leader", LeaderID: "n1"}}
}

func (f *fakeCluster) Leads(int) bool { return !f.follows.Load() }

func (f *fakeCluster) Propose(_ context.Context, _ int, items [][]byte, local []any) (uint64, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	var copied [][]byte
	for _, it := range items {
		copied = append(copied, append([]byte(nil), it...))
	}
	if f.propose != nil && !f.applyAnyway {
		return 0, f.propose
	}
	if f.applyDelay > 0 { // other entries are applied in the meantime
		delay := f.applyDelay
		f.mu.Unlock()
		time.Sleep(delay)
		f.mu.Lock()
	}
	if len(f.entries) < 1000 {
		f.entries = append(f.entries, copied)
	}
	f.index++
	f.applyLocked(copied, local)
	return f.index, f.propose
}

// applyLocked applies an entry on this machine and on those of the followers. The caller holds mu.
func (f *fakeCluster) applyLocked(items [][]byte, local []any) {
	stamp := time.Now().UnixMilli()
	f.m.Apply(f.index, f.term(), stamp, f.index, items, local)
	for _, m := range f.others {
		m.Apply(f.index, f.term(), stamp, f.index, items, nil)
	}
}

func (f *fakeCluster) term() uint64 { return max(1, f.status.Term) }

func (f *fakeCluster) WaitLinearizable(ctx context.Context, group int, strict bool) error {
	if due := f.m.Due(); due != 0 && due <= f.m.Clock()+f.ClockLag(0) && f.Leads(0) {
		_, _ = f.Propose(ctx, group, nil, nil)
	}
	return f.waited(fmt.Sprintf("WaitLinearizable strict=%v", strict))
}

func (f *fakeCluster) WaitApplied(_ context.Context, _ int, index uint64) error {
	return f.waited(fmt.Sprintf("WaitApplied %d", index))
}

func (f *fakeCluster) WaitFresh(_ context.Context, _ int, d time.Duration) error {
	return f.waited("WaitFresh " + d.String())
}

func (f *fakeCluster) waited(what string) error {
	f.mu.Lock()
	f.read = append(f.read, what)
	err, catchUp := f.readIndex, f.catchUp
	f.mu.Unlock()
	if catchUp != nil && !strings.HasPrefix(what, "WaitFresh") {
		catchUp()
	}
	return err
}

func (f *fakeCluster) OpenGroup(context.Context, controller.GroupOptions) error {
	return errors.ErrUnsupported
}
func (f *fakeCluster) DropGroup(int) error { return nil }
func (f *fakeCluster) OpenSnapshot(context.Context, int) (io.ReadCloser, int64, error) {
	return nil, 0, errors.ErrUnsupported
}

func (f *fakeCluster) SetGroupAside(int) error { return nil }

func (f *fakeCluster) ReadKeptCopy(context.Context, int, *fsm.Machine) (KeptCopy, error) {
	return KeptCopy{}, nil
}

func (f *fakeCluster) StoredGroups() []int { return nil }

func (f *fakeCluster) DialSession(context.Context, string) (net.Conn, error) {
	return nil, errors.ErrUnsupported
}

func (f *fakeCluster) ForwardTo(ctx context.Context, group int, _ string, frame []byte) ([]byte, error) {
	answer, _, err := f.Forward(ctx, group, frame, 0, nil)
	return answer, err
}

func (f *fakeCluster) Forward(ctx context.Context, group int, frame []byte, _ int, _ []any) ([]byte, uint64, error) {
	f.mu.Lock()
	err, peer, node := f.forward, f.peer, f.status.NodeID
	f.mu.Unlock()
	if err != nil {
		return nil, 0, err
	}
	answer := peer.HandleForward(ctx, group, node, frame)
	if answer == nil {
		return nil, 0, &fakeError{unknown: true} // this node's log does not tell
	}
	return answer, 0, nil
}

func (f *fakeCluster) AwaitRetry(ctx context.Context, _, _ int) error {
	select {
	case <-time.After(time.Millisecond):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Ask passes requests about members to askLeader. All others fail: the subscribers at one fakeCluster do not count at another.
func (f *fakeCluster) Ask(_ context.Context, _ int, _ string, request []byte) ([]byte, error) {
	f.mu.Lock()
	ask := f.askLeader
	f.mu.Unlock()
	if ask != nil && request[0] == admin.AskMembers {
		return ask(request)
	}
	return nil, &fakeError{}
}

func (f *fakeCluster) ClockLag(int) int64 { return max(0, time.Now().UnixMilli()-f.m.Clock()) }

func (f *fakeCluster) Status(int) Status {
	f.mu.Lock()
	defer f.mu.Unlock()
	st := f.status
	st.Applied = f.index
	return st
}

func (f *fakeCluster) ReplicationBytes() (received, sent int64) { return 0, 0 }

func (f *fakeCluster) KeepLog(bytes int64) { f.kept.Store(bytes) }

func (f *fakeCluster) LimitLog(bytes int64) { f.limited.Store(bytes) }

func (f *fakeCluster) DisksFull(int) bool { return f.full.Load() }

func (f *fakeCluster) Disk(int) DiskStatus {
	return DiskStatus{Free: 300, Reserved: 200, MaxLog: 100, Short: []string{"n1", "n2"}}
}

func (f *fakeCluster) LogBytes(int) int64 { return 4711 }

func (f *fakeCluster) Members(int) []Member {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.members
}

func (f *fakeCluster) Links() []topology.Link {
	return []topology.Link{{Node: "n2", Outgoing: true, Created: time.UnixMilli(1700000000000), Queued: 30}}
}

func (f *fakeCluster) Removed(int) bool { return f.removed.Load() }

func (f *fakeCluster) AskMembers(context.Context, int) {}

func (f *fakeCluster) LeaderChanged(int) <-chan struct{} { return nil }

func (f *fakeCluster) RequestTransfer(ctx context.Context, group int, _ uint64, id string) error {
	return f.TransferLeadership(ctx, group, id)
}

func (f *fakeCluster) setMembers(members ...Member) {
	f.set(func(f *fakeCluster) { f.members = members })
}

func (f *fakeCluster) administer(what string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.done = append(f.done, what)
	return f.admin
}

func (f *fakeCluster) AddMember(_ context.Context, _ int, id, addr string) error {
	return f.administer("add " + id + " " + addr)
}
func (f *fakeCluster) RemoveMember(_ context.Context, _ int, id string) error {
	return f.administer("remove " + id)
}
func (f *fakeCluster) Promote(_ context.Context, _ int, id string) error {
	return f.administer("promote " + id)
}
func (f *fakeCluster) Demote(_ context.Context, _ int, id string) error {
	return f.administer("demote " + id)
}
func (f *fakeCluster) TransferLeadership(_ context.Context, _ int, id string) error {
	return f.administer("transfer " + id)
}

func (f *fakeCluster) TakeSnapshot(context.Context, int) error {
	f.snapshots.Lock()
	defer f.snapshots.Unlock()
	return f.administer("snapshot")
}

func (f *fakeCluster) BetweenSnapshots(_ context.Context, _ int, do func(func(io.Writer) io.Writer) error) error {
	f.snapshots.Lock()
	defer f.snapshots.Unlock()
	return do(func(w io.Writer) io.Writer { return io.MultiWriter(w, &f.paced) })
}

// fakeError is an error of the cluster. If no field is set, it says that the node is not the leader.
type fakeError struct{ unknown, queueFull, tooLarge bool }

func (e *fakeError) Error() string     { return "an error of the fake cluster" }
func (e *fakeError) Unknown() bool     { return e.unknown }
func (e *fakeError) QueueFull() bool   { return e.queueFull }
func (e *fakeError) TooLarge() bool    { return e.tooLarge }
func (e *fakeError) NotLeader() string { return "" }

// node is a server with a fakeCluster.
type node struct {
	t       testing.TB
	srv     *Server
	cluster *fakeCluster
	config  *config.Config
	addr    string
}

// start starts a server. settings are the names and values of parameters in turn.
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
	c := config.New()
	for i := 0; i < len(settings); i += 2 {
		if err := c.Set(settings[i], settings[i+1]); err != nil {
			t.Fatal(err)
		}
	}
	return startConfigured(t, c)
}

// startConfigured starts a server with a configuration. It is not attached to its cluster.
func startConfigured(t testing.TB, c *config.Config) *node {
	return startAtLevel(t, c, fsm.NewestLevel)
}

// startAtLevel is startConfigured for a cluster with a feature level.
func startAtLevel(t testing.TB, c *config.Config, level uint64) *node {
	t.Helper()
	return startWith(t, Options{Config: c, SharedProcess: true}, level)
}

// startWith is startAtLevel with options. It sets the machine, the network and the versions itself.
func startWith(t testing.TB, o Options, level uint64) *node {
	t.Helper()
	m := fsm.New()
	o.Machine, o.Network, o.Version, o.RunID = m, networkOf(t), "1.2.3", strings.Repeat("a", 40)
	srv, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	l := listenLocal(t)
	setStartWait(srv, 0)
	srv.Serve(l)
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), redistest.Timeout)
		defer cancel()
		if err := srv.Close(ctx); err != nil {
			t.Errorf("closing: %v", err)
		}
	})
	return &node{t: t, srv: srv, cluster: newFakeCluster(m, level), config: o.Config, addr: l.Addr().String()}
}

// delayLog makes every entry take d until it is applied.
func (n *node) delayLog(d time.Duration) { n.cluster.set(func(f *fakeCluster) { f.applyDelay = d }) }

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
	var b strings.Builder
	fmt.Fprintf(&b, "*%d\r\n", len(words))
	for _, w := range words {
		fmt.Fprintf(&b, "$%d\r\n%s\r\n", len(w), w)
	}
	return b.String()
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
	var b strings.Builder
	for _, l := range lines {
		b.WriteString(request(words(l)...))
	}
	c.write(b.String())
}

// write sends encoded commands.
func (c *client) write(requests ...string) {
	c.t.Helper()
	_ = c.conn.SetDeadline(time.Now().Add(clientTimeout))
	if _, err := io.WriteString(c.conn, strings.Join(requests, "")); err != nil {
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
		b := make([]byte, n+2)
		_, err := io.ReadFull(in, b)
		return string(b[:n]), err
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

// raiseLevel sets the feature level to the newest one.
func (n *node) raiseLevel() {
	n.cluster.mu.Lock()
	defer n.cluster.mu.Unlock()
	n.cluster.index++
	n.cluster.applyLocked([][]byte{fsm.SetLevel(fsm.NewestLevel)}, nil)
}

// randomRounds returns how many rounds a random test has: more with REDRAFT_NIGHTLY=1.
func randomRounds(usual, nightly int) int {
	if os.Getenv("REDRAFT_NIGHTLY") == "1" {
		return nightly
	}
	return usual
}
