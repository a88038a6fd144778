package clients

import (
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// balancer passes each connection on to the node that has the fewest, as a load balancer does. It leaves out nodes that do not answer PING
// with PONG, because they are down or starting.
type balancer struct {
	nodes  []*harness.Node
	waited sync.Map // the names of the programs that have waited for data

	mu         sync.Mutex
	open       map[*harness.Node]int // how many connections lead to each node
	closed     map[*harness.Node]int // how many connections each node has closed
	unanswered map[string][]string   // by program: the last command on those connections, if it got no reply
}

func newBalancer(nodes []*harness.Node) *balancer {
	return &balancer{nodes: nodes, open: map[*harness.Node]int{}, closed: map[*harness.Node]int{}, unanswered: map[string][]string{}}
}

// listen returns an address for the program with this name. The balancer accepts its connections until the end of the test.
func (b *balancer) listen(t *harness.T, name string) (addr string) {
	t.Helper()
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			conn, err := l.AcceptTCP()
			if err != nil {
				return
			}
			go b.serve(name, conn)
		}
	}()
	return l.Addr().String()
}

// serve connects a client with a node, until one of them closes the connection.
func (b *balancer) serve(name string, client *net.TCPConn) {
	defer client.Close()
	node, p, release := b.choose()
	if node == nil {
		return
	}
	release = sync.OnceFunc(release)
	defer release()
	defer node.Close()
	var asked atomic.Pointer[string] // the last command, if it has no reply yet
	var left atomic.Bool             // the client has closed the connection
	done := make(chan struct{})
	go func() {
		defer close(done)
		pass(node, client, func(data []byte) {
			command := commandName(data)
			asked.Store(&command)
			if waitsForData(command) {
				b.waited.Store(name, true)
			}
		})
		left.Store(true)
		_ = node.Close()
	}()
	if byNode := pass(client, node, func([]byte) { asked.Store(nil) }); !byNode || left.Load() {
		return
	}
	release()
	b.mu.Lock()
	b.closed[p]++
	b.mu.Unlock()
	_ = client.CloseWrite()
	<-done // the client may have sent another command before it noticed
	if command := asked.Load(); command != nil {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.unanswered[name] = append(b.unanswered[name], *command)
	}
}

func waitsForData(command string) bool { return command == "BLPOP" || command == "BRPOP" }

// awaitWorker waits until a worker has asked for a job. Celery may exit if it loses a connection while it starts.
func (b *balancer) awaitWorker(t *harness.T, name string) {
	t.Helper()
	redistest.Eventually(t, name+" to ask for a job", func() error {
		if _, ok := b.waited.Load(name); !ok {
			return errors.New("it has not happened yet")
		}
		return nil
	})
}

// interrupted returns how many commands of a program got no reply because the node had stopped. Those that wait for data do not count.
func (b *balancer) interrupted(name string) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	n := 0
	for _, command := range b.unanswered[name] {
		if !waitsForData(command) {
			n++
		}
	}
	return n
}

// closures returns how many connections the nodes have closed, except for one node; nil for no exception.
func (b *balancer) closures(except *harness.Node) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	n := 0
	for p, closed := range b.closed {
		if p != except {
			n += closed
		}
	}
	return n
}

// pass copies data until one of the connections is closed, and reports whether the closed one is from. It calls seen before it passes data
// on.
func pass(to, from net.Conn, seen func(data []byte)) (fromClosed bool) {
	buf := make([]byte, 64<<10)
	for {
		n, err := from.Read(buf)
		if n > 0 {
			seen(buf[:n])
			if _, err := to.Write(buf[:n]); err != nil {
				return false
			}
		}
		if err != nil {
			return true
		}
	}
}

// commandName returns the name of the first command in data.
func commandName(data []byte) string {
	lines := strings.SplitN(string(data[:min(len(data), 100)]), "\r\n", 4)
	if len(lines) < 3 {
		return "?"
	}
	return strings.ToUpper(lines[2])
}

// choose returns a connection to the responsive node with the fewest connections, or nil if no node answers. The caller must call release.
func (b *balancer) choose() (conn net.Conn, node *harness.Node, release func()) {
	b.mu.Lock()
	nodes := slices.Clone(b.nodes)
	slices.SortStableFunc(nodes, func(p, q *harness.Node) int { return b.open[p] - b.open[q] })
	b.mu.Unlock()
	count := func(p *harness.Node, n int) {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.open[p] += n
	}
	for _, p := range nodes {
		count(p, 1)
		if conn := answering(p.Addr); conn != nil {
			return conn, p, func() { count(p, -1) }
		}
		count(p, -1)
	}
	return nil, nil, nil
}

// answering returns a connection to a node that answers PING with PONG, and nil if it does not.
func answering(addr string) net.Conn {
	conn, err := net.DialTimeout("tcp", addr, time.Second)
	if err != nil {
		return nil
	}
	_ = conn.SetDeadline(time.Now().Add(time.Second))
	answer := make([]byte, len("+PONG\r\n"))
	_, err = io.WriteString(conn, "PING\r\n")
	if err == nil {
		_, err = io.ReadFull(conn, answer)
	}
	if err != nil || string(answer) != "+PONG\r\n" {
		_ = conn.Close()
		return nil
	}
	_ = conn.SetDeadline(time.Time{})
	return conn
}
