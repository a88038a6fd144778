package eventloop

import (
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/internal/pump"
	"github.com/redraftdb/redraft/server/socket"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// serverConn is a socket.Conn or a pump.Conn.
type serverConn interface {
	net.Conn
	ReadNow(p []byte) (int, error)
}

// testLoop is a loop with clients. Each connection reads what its client has sent, and notes it in heard.
type testLoop struct {
	*Loop
	t        *testing.T
	listener net.Listener

	mu    sync.Mutex
	heard []string
}

func newTestLoop(t *testing.T) *testLoop {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	loop, err := New()
	if err != nil {
		t.Fatal(err)
	}
	q := &testLoop{Loop: loop, t: t, listener: l}
	t.Cleanup(func() {
		_ = l.Close()
		q.Close()
	})
	return q
}

// connect returns a new client and the server's end of its connection.
func (q *testLoop) connect() (client net.Conn, server serverConn) {
	q.t.Helper()
	client, err := net.Dial("tcp", q.listener.Addr().String())
	if err != nil {
		q.t.Fatal(err)
	}
	accepted, err := q.listener.Accept()
	if err != nil {
		q.t.Fatal(err)
	}
	server = socket.Of(accepted).(*socket.Conn)
	if !q.PollsSockets() {
		server = pump.New(accepted, nil)
	}
	q.t.Cleanup(func() { _, _ = client.Close(), server.Close() })
	return client, server
}

// add returns a new client, and its connection, which calls then after each read, if that is not nil.
func (q *testLoop) add(then func(w *Worker, text string)) (client net.Conn, m *Conn) {
	q.t.Helper()
	client, server := q.connect()
	m = q.Add(func(w *Worker) {
		b := make([]byte, 100)
		n, err := server.ReadNow(b)
		if err == io.EOF {
			q.note("EOF")
			m.Remove()
			return
		}
		if n > 0 {
			q.note(string(b[:n]))
		}
		if then != nil {
			then(w, string(b[:n]))
		}
		m.Rearm(false)
	})
	if err := m.Start(server); err != nil {
		q.t.Fatal(err)
	}
	return client, m
}

func (q *testLoop) note(text string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.heard = append(q.heard, text)
}

// expect waits until the connections have heard so many texts, and compares them.
func (q *testLoop) expect(want ...string) {
	q.t.Helper()
	var heard []string
	_ = redistest.Poll(redistest.Timeout, func() bool {
		q.mu.Lock()
		defer q.mu.Unlock()
		heard = slices.Clone(q.heard)
		return len(heard) >= len(want)
	})
	if !slices.Equal(heard, want) {
		q.t.Fatalf("the connections heard %.200q\nwant %.200q", heard, want)
	}
}

func send(t *testing.T, client net.Conn, text string) {
	t.Helper()
	if _, err := io.WriteString(client, text); err != nil {
		t.Fatal(err)
	}
}

// TestOrder: while one worker is busy, many clients send something. They must be served in that order.
func TestOrder(t *testing.T) {
	q := newTestLoop(t)
	if !q.PollsSockets() {
		t.Skip("only epoll knows the order of arrival")
	}
	q.processors = 1
	q.timer.Stop()
	q.watching = true // and so watch is not called
	busy, begun := make(chan struct{}), make(chan struct{})
	blocker, _ := q.add(func(_ *Worker, text string) {
		if text == "block" {
			close(begun)
			<-busy
		}
	})
	var clients []net.Conn
	for range 200 { // more than there are events in a call
		c, _ := q.add(nil)
		clients = append(clients, c)
	}
	send(t, blocker, "block")
	<-begun
	want := []string{"block"}
	for i, c := range clients {
		send(t, c, fmt.Sprint(i))
		want = append(want, fmt.Sprint(i))
	}
	close(busy)
	q.expect(want...)
}

// TestMore: connections that always have more to do must not keep others waiting.
func TestMore(t *testing.T) {
	t.Parallel()
	q := newTestLoop(t)
	var stop atomic.Bool
	for range 3 {
		var busy *Conn
		_, server := q.connect()
		busy = q.Add(func(*Worker) {
			if stop.Load() {
				busy.Remove()
			} else {
				busy.Rearm(true)
			}
		})
		if err := busy.Start(server); err != nil {
			t.Fatal(err)
		}
	}
	c, _ := q.add(nil)
	var want []string
	for range 100 {
		time.Sleep(100 * time.Microsecond) // the workers have begun another round
		began := time.Now()
		send(t, c, "x")
		want = append(want, "x")
		q.expect(want...)
		if took := time.Since(began); redistest.TooSlow(took, time.Second) {
			t.Fatalf("the client was served after %v", took)
		}
	}
	stop.Store(true)
}

// TestWaitingConns: many connections wait for something, with and without HandOff. The others must be served meanwhile.
func TestWaitingConns(t *testing.T) {
	t.Parallel()
	for name, tell := range map[string]bool{"told": true, "not told": false} {
		t.Run(name, func(t *testing.T) {
			q := newTestLoop(t)
			end := make(chan struct{})
			var want []string
			for range 20 {
				c, _ := q.add(func(w *Worker, text string) {
					if text == "" { // the turn after Start
						return
					}
					if tell {
						w.HandOff()
					}
					<-end
				})
				send(t, c, "wait")
				want = append(want, "wait")
				q.expect(want...)
			}
			c, _ := q.add(nil)
			send(t, c, "x")
			q.expect(append(want, "x")...)
			close(end)
		})
	}
}

// TestDisconnected: a connection must learn during a turn that its client disconnects, and must still get what came before.
func TestDisconnected(t *testing.T) {
	t.Parallel()
	q := newTestLoop(t)
	var conn *Conn
	ready := make(chan struct{})
	c, conn := q.add(func(w *Worker, text string) {
		if text == "wait" {
			<-ready
			w.HandOff()
			arrivals := conn.Arrivals()
			<-arrivals // the first value comes at once
			q.note("waiting")
			<-arrivals
		}
	})
	send(t, c, "wait")
	close(ready)
	q.expect("wait", "waiting")
	_ = c.Close()
	q.expect("wait", "waiting", "EOF")

	c, _ = q.add(nil)
	send(t, c, "last")
	_ = c.Close()
	q.expect("wait", "waiting", "EOF", "last", "EOF")
}

// TestWake: Wake must cause a turn, but not before Start.
func TestWake(t *testing.T) {
	t.Parallel()
	q := newTestLoop(t)
	var m *Conn
	m = q.Add(func(*Worker) {
		q.note("turn")
		m.Rearm(false)
	})
	m.Wake()
	time.Sleep(time.Millisecond)
	q.expect()
	_, server := q.connect()
	if err := m.Start(server); err != nil {
		t.Fatal(err)
	}
	q.expect("turn")
	m.Wake()
	q.expect("turn", "turn")
	_ = server.Close()
	if err := q.Add(nil).Start(server); err == nil {
		t.Error("Start succeeded with a closed connection")
	}
}
