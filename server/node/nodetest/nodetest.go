// Package nodetest runs a real redraft cluster inside a test, so that the test can see what a failover does to an application.
//
//	c := nodetest.Start(t, 3)
//	client := redis.NewClient(&redis.Options{Addr: c.Addr(1)})
//	c.Kill(c.Leader())
//
// The nodes listen on 127.0.0.1, keep their data in a temporary directory, and stop when the test ends. If the test fails, the last lines
// of their logs are printed. Tests with clusters may run in parallel.
package nodetest

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/node"
)

// Cluster is a running cluster. Its nodes are numbered from 0 to n-1. Methods fail the test if something goes wrong, so only the test's
// goroutine may call them, except for Addr, Addrs and Dial.
type Cluster struct {
	t       testing.TB
	members []*member
}

// member is a node of a Cluster, which may be stopped and started again.
type member struct {
	addr    string
	options node.Options
	log     logTail
	node    *node.Node // nil while it is stopped
}

// Start starts a cluster of n nodes, and returns when all of them are voters that serve commands. parameters holds alternating names and
// values of parameters for all nodes, such as "requirepass", "secret". The cluster itself sets dir, bind, port and join.
func Start(t testing.TB, n int, parameters ...string) *Cluster {
	t.Helper()
	if n < 1 || len(parameters)%2 != 0 {
		t.Fatalf("nodetest: Start needs at least one node, and a value for each parameter; it got %d and %q", n, parameters)
	}
	c := &Cluster{t: t}
	for range n {
		c.members = append(c.members, c.newMember(parameters))
	}
	t.Cleanup(c.close) // before the directories and the ports are released
	for i := range n {
		c.start(i)
		c.awaitReady(i)
	}
	redistest.Eventually(t, "all nodes to get their votes", func() bool {
		return !slices.ContainsFunc(c.members, func(m *member) bool { return m.node.Status().Voters != n })
	})
	return c
}

// newMember returns the next member, which is not running yet.
func (c *Cluster) newMember(parameters []string) *member {
	c.t.Helper()
	m := &member{addr: redistest.FreeAddr(c.t)}
	host, port, _ := net.SplitHostPort(m.addr)
	values := map[string]string{"dir": c.t.TempDir(), "bind": host, "port": port, "join": strings.Join(c.Addrs(), ",")}
	for pair := range slices.Chunk(parameters, 2) {
		name := strings.ToLower(pair[0])
		if _, set := values[name]; set {
			c.t.Fatalf("nodetest: the parameter %s is given twice, or the cluster sets it itself", pair[0])
		}
		values[name] = pair[1]
	}
	settings, err := config.FromMap(values)
	if err != nil {
		c.t.Fatalf("nodetest: %v", err)
	}
	level := new(slog.LevelVar)
	m.options = node.Options{Config: settings, Log: slog.New(slog.NewTextHandler(&m.log, &slog.HandlerOptions{Level: level})), LogLevel: level}
	m.options.Testing.FirstWait = -1 // there is no earlier cluster at these ports
	return m
}

// Addr returns the client address of node i. It stays the same when the node is restarted.
func (c *Cluster) Addr(i int) string { return c.members[i].addr }

// Addrs returns the addresses of all nodes.
func (c *Cluster) Addrs() []string {
	var addrs []string
	for _, m := range c.members {
		addrs = append(addrs, m.addr)
	}
	return addrs
}

// Dial connects to the first node that accepts the connection, as a load balancer would. It ignores network and addr, which exist so that
// it matches the Dialer option of go-redis.
func (c *Cluster) Dial(ctx context.Context, network, addr string) (conn net.Conn, err error) {
	for _, m := range c.members {
		conn, err = new(net.Dialer).DialContext(ctx, "tcp", m.addr)
		if err == nil {
			break
		}
	}
	return conn, err
}

// Leader waits until the running nodes agree on a leader among them, and returns its number. In a sharded cluster it returns the leader of
// group 0.
func (c *Cluster) Leader() (leader int) {
	c.t.Helper()
	running := c.running()
	if !c.hasMajority() {
		c.t.Fatalf("nodetest: there can be no leader, because only %d of %d nodes run", len(running), len(c.members))
	}
	redistest.Eventually(c.t, "a leader", func() bool {
		leader = -1
		want := c.members[running[0]].node.Status().LeaderID
		for _, i := range running {
			s := c.members[i].node.Status()
			switch {
			case s.LeaderID == "" || s.LeaderID != want:
				return false
			case s.ID == want:
				leader = i
			}
		}
		return leader >= 0
	})
	return leader
}

// Kill stops node i as a crash would. It does nothing if the node is stopped.
func (c *Cluster) Kill(i int) {
	c.t.Helper()
	c.end(i, (*node.Node).Kill)
}

// Stop shuts node i down as SIGTERM would: a leader first transfers its leadership. It does nothing if the node is stopped.
func (c *Cluster) Stop(i int) {
	c.t.Helper()
	c.end(i, func(n *node.Node) error { return n.Close(context.Background()) })
}

// Restart starts node i again, with its data and its address. If the node is running, Restart stops it first. If a majority of the nodes is
// running afterwards, Restart waits until all of them have caught up.
func (c *Cluster) Restart(i int) {
	c.t.Helper()
	c.Stop(i)
	c.start(i)
	if c.hasMajority() {
		for _, i := range c.running() {
			c.awaitReady(i)
		}
	}
}

// running returns the numbers of the nodes that have not stopped.
func (c *Cluster) running() (numbers []int) {
	for i, m := range c.members {
		if m.runs() {
			numbers = append(numbers, i)
		}
	}
	return numbers
}

// runs reports whether the node is serving or starting. It may have stopped on its own, after SHUTDOWN or an error.
func (m *member) runs() bool {
	if m.node == nil {
		return false
	}
	if m.node.Status() != (node.Status{}) {
		return true
	}
	conn, err := m.node.Dial(context.Background()) // if the node is shutting down, Dial waits until it has stopped
	if err == nil {
		_ = conn.Close()
	}
	return err == nil
}

func (c *Cluster) hasMajority() bool { return 2*len(c.running()) > len(c.members) }

func (c *Cluster) start(i int) {
	c.t.Helper()
	n, err := node.Start(context.Background(), c.members[i].options)
	if err != nil {
		c.t.Fatalf("nodetest: starting node %d: %v", i, err)
	}
	c.members[i].node = n
}

func (c *Cluster) awaitReady(i int) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), redistest.Timeout)
	defer cancel()
	if err := c.members[i].node.Ready(ctx); err != nil {
		c.t.Fatalf("nodetest: waiting for node %d: %v", i, err)
	}
}

// end stops node i by calling stop. The test fails if the node has failed.
func (c *Cluster) end(i int, stop func(*node.Node) error) {
	c.t.Helper()
	if i < 0 || i >= len(c.members) {
		c.t.Fatalf("nodetest: there is no node %d; the nodes have the numbers 0 to %d", i, len(c.members)-1)
	}
	if m := c.members[i]; m.node != nil {
		if err := errors.Join(stop(m.node), m.node.Wait()); err != nil {
			c.t.Errorf("nodetest: node %d: %v", i, err)
		}
		m.node = nil
	}
}

// close stops all nodes, and prints their logs if the test has failed.
func (c *Cluster) close() {
	for i := range c.members {
		c.Kill(i)
	}
	if c.t.Failed() {
		for i, m := range c.members {
			c.t.Logf("nodetest: the end of the log of node %d:\n%s", i, &m.log)
		}
	}
}
