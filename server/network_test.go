package server

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redraftdb/redraft/cluster/memnet"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// simulation is a test in simulated time. The servers and clients that get it use its network.
type simulation struct {
	*testing.T
	network *memnet.Network
}

// simulate runs a test in simulated time, on a network in memory. The test fails if it leaves a goroutine behind.
func simulate(t *testing.T, test func(t testing.TB)) {
	synctest.Test(t, func(t *testing.T) { test(simulation{t, memnet.New()}) })
}

// awaitArrival lets the commands that clients have sent reach their nodes, and run until they wait. synctest.Wait alone would not do, because
// the simulated network has a latency.
func awaitArrival() { synctest.Sleep(10 * time.Millisecond) }

// networkOf returns the network of a simulation, or nil.
func networkOf(t testing.TB) Network {
	if s, ok := t.(simulation); ok {
		return s.network
	}
	return nil
}

// listenLocal listens at a free port of the test's network.
func listenLocal(t testing.TB) net.Listener {
	t.Helper()
	listen := new(net.ListenConfig).Listen
	if network := networkOf(t); network != nil {
		listen = network.Listen
	}
	l, err := listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// opaqueListener hides the sockets of its connections.
type opaqueListener struct{ net.Listener }

func (l opaqueListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return struct{ net.Conn }{conn}, err
}

// TestConnectionsWithoutSockets: they must work like any other, beside epoll and in memory.
func TestConnectionsWithoutSockets(t *testing.T) {
	t.Parallel()
	check := func(t testing.TB) {
		n, l := start(t, "maxclients", "2"), listenLocal(t)
		n.srv.Serve(opaqueListener{l})
		c, other := dialAddr(t, l.Addr().String()), n.dial()
		value := strings.Repeat("x", 256<<10)
		c.write(strings.Repeat(request("echo", value), 48)) // more than all buffers hold, before it reads a reply
		c.expectReplies(slices.Repeat([]string{value}, 48)...)

		c.send("blpop list 0", "blpop list 0")
		n.waitBlocked(1)
		other.expect("rpush list a", ":1")
		c.expectReplies("[list a]")
		dialAddr(t, l.Addr().String()).expectReplies("-" + errs.MaxClients)

		c.send("echo " + value)
		_ = c.conn.Close()
		redistest.Eventually(t, "the session to end", func() bool { return clientCount(n.srv) == 1 && !n.cluster.m.Waits("n1", 0) })
	}
	t.Run("TCP", func(t *testing.T) { check(t) })
	t.Run("memory", func(t *testing.T) { simulate(t, check) })
}

// TestNetworkIsUsed: the listeners of the configuration, MIGRATE and REPLICAOF must use Options.Network.
func TestNetworkIsUsed(t *testing.T) {
	t.Parallel()
	port := redistest.FreePorts(t, 2)
	simulate(t, func(t testing.TB) {
		target := start(t, "bind", "127.0.0.1", "port", strconv.Itoa(port), "sentinel-port", strconv.Itoa(port+1))
		if err := errors.Join(target.srv.Listen(), target.srv.ListenSentinel()); err != nil {
			t.Fatal(err)
		}
		dialAddr(t, fmt.Sprint("127.0.0.1:", port+1)).expect("ping", "+PONG")
		n := start(t)
		n.cluster.changeStatus(func(s *Status) { s.ClusterID = target.cluster.ClusterID() })
		c := n.dial()
		c.expect("set k v", "+OK")
		c.expect(fmt.Sprintf("migrate 127.0.0.1 %d k 0 1000", port), "+OK")
		target.dial().expect("get k", "v")
		c.expect(fmt.Sprint("replicaof 127.0.0.1 ", port), "+OK")
		c.expect("set k v", "+OK") // the node has learned that the other server is in its own cluster, and does not follow it
	})
}
