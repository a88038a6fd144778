package server

import (
	"io"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/eventloop"
	"github.com/redraftdb/redraft/server/resp"
)

// TestOrderOfArrival: two clients begin to wait for the same list, one right after the other. The first one must get the first element.
func TestOrderOfArrival(t *testing.T) {
	n := start(t)
	loop, err := eventloop.New()
	if err != nil {
		t.Fatal(err)
	}
	defer loop.Close()
	if !loop.PollsSockets() {
		t.Skip("only epoll knows the order of arrival")
	}
	first, second, other := n.dial(), n.dial(), n.dial()
	// A worker that stands still for a millisecond, because other programs need the processors, is overtaken by design. The PING is served
	// after both commands, so a prompt reply shows that this has not happened.
	var prompt, wrong int
	for tries := 0; prompt < 1000; tries++ {
		if tries == 50_000 {
			t.Fatalf("only %d of %d tries took less than a millisecond", prompt, tries)
		}
		began := time.Now()
		first.send("blpop list 0")
		second.send("blpop list 0")
		other.expect("ping", "+PONG")
		took := time.Since(began)
		n.waitBlocked(2)
		other.expect("rpush list a b", ":2")
		a, b := first.read(), second.read()
		if took < time.Millisecond {
			prompt++
			if a != "[list a]" || b != "[list b]" {
				wrong++
			}
		}
	}
	if wrong > 3 { // the first commands of new connections may change places
		t.Errorf("the second client was first in %d of %d tries", wrong, prompt)
	}
}

// TestGoneBehindData: a client sends BLPOP and more data than fit into the buffers of its socket, and disconnects. The server must notice that,
// and must not give it an element.
func TestGoneBehindData(t *testing.T) {
	t.Parallel()
	n := start(t)
	gone, c := n.dial(), n.dial()
	c.expect("ping", "+PONG")
	gone.expect("ping", "+PONG") // both sessions have begun
	gone.send("blpop list 0", "echo "+strings.Repeat("x", 2<<20))
	_ = gone.conn.Close()
	redistest.Eventually(t, "the session to end", func() bool { return clientCount(n.srv) == 1 && !n.cluster.m.Waits("n1", 0) })
	c.expect("rpush list a", ":1")
	c.expect("llen list", ":1")
}

// TestDeafSubscriber: a subscriber reads nothing until the write timeout has passed. Its session must end.
func TestDeafSubscriber(t *testing.T) {
	t.Parallel()
	n := start(t, "enable-debug-command", "yes")
	c := n.dial()
	c.expect("debug pause-cron 1", "+OK")
	changeConnLimits(n.srv, func(l *resp.Limits) { l.WriteTimeout = 100 * time.Millisecond })
	deaf := n.dial()
	deaf.expect("subscribe channel", "[subscribe channel :1]")
	for range 20 {
		c.do("publish channel " + strings.Repeat("x", 1<<20))
	}
	redistest.Eventually(t, "the session to end", func() bool { return clientCount(n.srv) == 1 })
}

// TestLongPipeline: a client sends a pipeline that is longer than the buffers of the sockets before it reads a reply, as redis-py does.
func TestLongPipeline(t *testing.T) {
	t.Parallel()
	const commands = 20_000
	value := strings.Repeat("x", 1000)
	c := start(t).dial()
	if _, err := io.WriteString(c.conn, strings.Repeat(request("echo", value), commands)); err != nil {
		t.Fatal(err)
	}
	for range commands {
		c.expectReplies(value)
	}
	c.expect("ping", "+PONG")
}

// TestSlowUploadIsNotIdle: the parameter timeout must not disconnect a client that is still sending its command.
func TestSlowUploadIsNotIdle(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := start(t, "timeout", "2").dial()
		for _, b := range []byte(request("set", "key", "value")) {
			if _, err := c.conn.Write([]byte{b}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(80 * time.Millisecond)
		}
		c.expectReplies("+OK")
	})
}

// TestEndedSessionIsFreed: nothing may keep a session that has waited without a time limit.
func TestEndedSessionIsFreed(t *testing.T) {
	n := start(t)
	const clients = 100
	var conns []*client
	for range clients {
		c := n.dial()
		c.send("wait 5 0")
		conns = append(conns, c)
	}
	n.waitBlocked(clients)
	freed := countFreedSessions(n.srv)
	for _, c := range conns {
		_ = c.conn.Close()
	}
	redistest.Eventually(t, "most sessions to be freed", func() bool { // the runtime keeps some stopped timers for a while
		runtime.GC()
		return freed.Load() > clients/2
	})
}

// TestErrorsAreSentEarly: the errors for a long batch of refused commands must not pile up in memory.
func TestErrorsAreSentEarly(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		const count, most = 100_000, 1<<20 + 100 // the error that fills the buffer is sent with it
		n := start(t)
		c := n.dial()
		c.send("blpop list 0") // the commands behind it pile up
		n.waitBlocked(1)
		c.write(strings.Repeat(request("unknown"), count))
		time.Sleep(time.Second)
		n.dial().expect("rpush list a", ":1")
		for range 1 + count {
			c.read()
		}
		if peak := c.number(field(c.do("client info"), "rbp")); peak > most {
			t.Errorf("%d bytes of replies have waited, want at most %d", peak, most)
		}
	})
}
