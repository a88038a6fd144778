package server

import (
	"net"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/resp"
)

// TestCloseClients: a server stops. It must go on executing the commands of clients that do not pause, and close each connection only after
// the reply.
func TestCloseClients(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		n.srv.closeTimes = closeTimes{quiet: time.Hour, hurry: time.Hour, finish: time.Hour}
		a, b, idle := n.dial(), n.dial(), n.dial()
		idle.expect("ping", "+PONG")
		a.expect("ping", "+PONG")
		ended := make(chan error)
		go func() { ended <- n.srv.Close(t.Context()) }()
		redistest.Eventually(t, "the server to stop", n.srv.stopping.Load)
		for range 10 {
			a.expect("set key value", "+OK")
			b.expect("get key", "value")
		}
		n.delayLog(100 * time.Millisecond)
		a.send("set key other")
		redistest.Eventually(t, "the command to be executed", func() bool { return n.srv.sessions.get(1).turnLock.busy() })
		n.srv.hurrying.Store(true)
		a.expectReplies("+OK")
		for _, c := range []*client{a, b, idle} {
			c.expectClosed()
		}
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}

// TestCloseClientsQuiet: a server stops while a client waits for the reply to a slow command. The connections of others must be closed at
// once, so that they send no more commands there.
func TestCloseClientsQuiet(t *testing.T) {
	t.Parallel()
	n := start(t)
	n.srv.closeTimes.hurry, n.srv.closeTimes.finish = time.Hour, time.Hour
	slow, idle := n.dial(), n.dial()
	slow.expect("ping", "+PONG")
	idle.expect("ping", "+PONG")
	release := make(chan struct{})
	n.cluster.set(func(f *fakeCluster) { f.catchUp = func() { <-release } })
	slow.send("get key")
	redistest.Eventually(t, "the command to be executed", func() bool { return n.srv.sessions.get(1).turnLock.busy() })
	ended := make(chan error)
	go func() { ended <- n.srv.Close(t.Context()) }()
	idle.expectClosed()
	close(release)
	slow.expectReplies("(nil)")
	slow.expectClosed()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

// TestReceived: a command that a session has not read yet must keep it from being ended.
func TestReceived(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	client := dialAddr(t, l.Addr().String())
	accepted, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer accepted.Close()
	c := newClientConn(resp.NewConn(accepted, &resp.Options{}))
	if c.received() {
		t.Error("the client has sent nothing, but received is true")
	}
	client.send("ping")
	redistest.Eventually(t, "the command to arrive", c.received)
	if _, err := accepted.Read(make([]byte, 100)); err != nil {
		t.Fatal(err)
	}
	if c.received() {
		t.Error("the command has been read, but received is true")
	}
	client.conn.Close()
	_, _ = accepted.Read(make([]byte, 1)) // waits for the end
	if c.received() {
		t.Error("the client has closed the connection, but received is true")
	}
}
