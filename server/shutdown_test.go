package server

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/cluster/waitlock"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/server/config"
)

// brokenCluster panics in one of its methods.
type brokenCluster struct {
	*testCluster
	method string
	armed  atomic.Bool
}

var errBroken = errors.New("a broken invariant")

func (b *brokenCluster) reach(method string) {
	if b.armed.Load() && method == b.method {
		panic(errBroken)
	}
}

func (b *brokenCluster) WaitLinearizable(ctx context.Context, group int, strict bool) error {
	b.reach("WaitLinearizable")
	return b.testCluster.WaitLinearizable(ctx, group, strict)
}

func (b *brokenCluster) TakeSnapshotUnless(ctx context.Context, group int, cancelled *atomic.Bool) error {
	b.reach("TakeSnapshotUnless")
	return b.testCluster.TakeSnapshotUnless(ctx, group, cancelled)
}

func (b *brokenCluster) ReplicationBytes() (received, sent int64) {
	b.reach("ReplicationBytes")
	return b.testCluster.ReplicationBytes()
}

func (b *brokenCluster) LeaderChanged(group int) <-chan struct{} {
	b.reach("LeaderChanged")
	return b.testCluster.LeaderChanged(group)
}

func (b *brokenCluster) Ask(ctx context.Context, group int, id string, request []byte) ([]byte, error) {
	b.reach("Ask")
	return b.testCluster.Ask(ctx, group, id, request)
}

func (b *brokenCluster) BetweenSnapshots(ctx context.Context, group int, f func(func(io.Writer) io.Writer) error) error {
	b.reach("BetweenSnapshots")
	return b.testCluster.BetweenSnapshots(ctx, group, f)
}

// TestPanic: Fatal must get a panic with its stack, once. Clients must be disconnected, and Close must leave no goroutine.
func TestPanic(t *testing.T) {
	t.Parallel()
	sends := func(line string) func(*node) { return func(n *node) { n.dial().send(line) } }
	for _, test := range []struct {
		method, inStack string
		cause           func(*node)
	}{
		{"Propose", "eventloop.", sends("set k v")},
		{"WaitLinearizable", "eventloop.", sends("get k")},
		{"TakeSnapshotUnless", "StartTask", sends("bgsave")},
		{"BetweenSnapshots", "replicas.", sends("sync")},
		{"ReplicationBytes", "(*Server).tick", func(*node) {}},
		{"Ask", "peers.", func(n *node) { n.cluster.setMembers(Member{ID: "n1"}, Member{ID: "n2"}) }},
		{"WaitLinearizable", "migrator.", sends("replicaof 127.0.0.1 1")},
		{"LeaderChanged", "controller.", func(n *node) {
			n.cluster.applyItems(fsm.ChangeMap(clustermap.Do(clustermap.Step{SetMode: new(clustermap.Spread)})))
		}},
		{"LeaderChanged", "sentinel.", func(n *node) { n.dialSentinel(n.t).send("sentinel masters") }},
	} {
		t.Run(test.method+" "+test.inStack, func(t *testing.T) {
			simulate(t, func(t testing.TB) {
				n, broken, failures := startBroken(t, test.method)
				bystander := n.dial()
				bystander.expect("subscribe news", "[subscribe news :1]")
				broken.armed.Store(true)
				test.cause(n)
				bystander.expectClosed()
				err := <-failures
				if p, ok := errors.AsType[*panics.Error](err); !ok || !errors.Is(err, errBroken) || !strings.Contains(p.Stack, test.inStack) {
					t.Errorf("Fatal got %v", err)
				}
				if err := n.srv.Close(t.Context()); err != nil || len(failures) > 0 {
					t.Errorf("Close returns %v, after %d more calls of Fatal", err, len(failures))
				}
			})
		})
	}
}

// startBroken starts a server with a brokenCluster. The channel gets the arguments of Fatal.
func startBroken(t testing.TB, method string) (*node, *brokenCluster, <-chan error) {
	c, failures := config.New(), make(chan error, 10)
	if err := errors.Join(c.Set("sentinel-port", "26379"), c.Set("dir", t.TempDir())); err != nil {
		t.Fatal(err)
	}
	n := startWith(t, Options{Config: c, SharedProcess: true, Fatal: func(err error) { failures <- err }}, fsm.NewestLevel)
	broken := &brokenCluster{testCluster: n.cluster, method: method}
	n.cluster.onPropose(func(context.Context, int, [][]byte) error {
		broken.reach("Propose")
		return nil
	})
	n.srv.Attach(broken)
	n.srv.Ready()
	return n, broken, failures
}

// TestCloseAfterPanicWithLock: Close must return although a goroutine waits for a lock that a panic has left locked.
func TestCloseAfterPanicWithLock(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n, _, failures := startBroken(t, "")
		var lock waitlock.Mutex
		goInServer(n.srv, func() { lock.Lock(); panic("under a lock") })
		if <-failures == nil {
			t.Error("the panic was reported without an error")
		}
		goInServer(n.srv, lock.Lock)
		if n.srv.Close(t.Context()) == nil {
			t.Error("Close does not report the goroutine")
		}
		lock.Unlock()
	})
}

// TestCloseWithExpiredContext: Close must end everything without waiting for clients, also before Attach.
func TestCloseWithExpiredContext(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		expired, cancel := context.WithCancel(t.Context())
		cancel()
		for _, n := range []*node{start(t), startLoading(t)} {
			for _, line := range []string{"blpop list 0", "subscribe news", "monitor", "wait 1 0"} {
				n.dial().send(line)
			}
			time.Sleep(time.Second)
			began := time.Now()
			_ = n.srv.Close(expired)
			select {
			case <-goroutinesEnded(n.srv):
			default:
				t.Error("goroutines are left")
			}
			if took := time.Since(began); took > 0 {
				t.Errorf("Close has waited for %v", took)
			}
		}
	})
}

// TestPanicClosesSentinelPort: the Sentinel port must not go on naming a master until Close.
func TestPanicClosesSentinelPort(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n, _, _ := startBroken(t, "")
		c := n.dialSentinel(t)
		c.expect("subscribe news", "[subscribe news :1]")
		goInServer(n.srv, func() { panic(errBroken) })
		c.expectClosed()
	})
}

// slowToClose is a connection whose first Close takes a second.
type slowToClose struct {
	net.Conn
	closing atomic.Bool
}

func (c *slowToClose) Close() error {
	if !c.closing.Swap(true) {
		time.Sleep(time.Second)
	}
	return c.Conn.Close()
}

// lateListener accepts the connections from a channel until that is closed, even after Close.
type lateListener struct {
	net.Listener
	conns chan net.Conn
}

func (l lateListener) Accept() (net.Conn, error) {
	if conn, ok := <-l.conns; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

// TestPanicDuringAccept: a session that begins while a panic disconnects the others must not be served.
func TestPanicDuringAccept(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n, _, failures := startBroken(t, "")
		n.dial().expect("config set protected-mode no", "+OK") // a pipe is not the loopback interface
		l := lateListener{listenLocal(t), make(chan net.Conn)}
		defer close(l.conns)
		n.srv.Serve(l)
		early, _ := net.Pipe()
		l.conns <- &slowToClose{Conn: early}
		time.Sleep(time.Millisecond)
		goInServer(n.srv, func() { panic(errBroken) })
		time.Sleep(time.Millisecond)
		late, client := net.Pipe()
		l.conns <- late
		if <-failures == nil {
			t.Error("the panic was reported without an error")
		}
		_, _ = io.WriteString(client, request("set", "k", "v"))
		if reply, err := bufio.NewReader(client).ReadString('\n'); err == nil {
			t.Errorf("the client got %q after the panic", reply)
		}
	})
}
