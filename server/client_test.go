package server

import (
	"bufio"
	"context"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/internal/errs"
)

func TestClientList(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		a, b := n.dial(), n.dial()
		a.expect("client setname alice", "+OK")
		b.expect("hello 3 setname bob", "{server redis version 7.0.15 proto :3 id :2 mode standalone role master modules []}")
		b.expect("select 4", "+OK")
		b.expect("client setinfo lib-name golang", "+OK")
		b.expect("client setinfo foo x", "-ERR Unrecognized option 'foo'")
		b.expect("client no-evict on", "+OK")
		line := `^id=1 addr=127\.0\.0\.1:\d+ laddr=127\.0\.0\.1:\d+ fd=\S* name=alice age=\d+ idle=\d+ flags=N db=0 sub=0 psub=0 ssub=0 multi=-1 qbuf=26 qbuf-free=\d+ argv-mem=10 multi-mem=0 rbs=\d+ rbp=\d+ obl=0 oll=0 omem=0 tot-mem=\d+ events=r cmd=client\|list user=default redir=-1 resp=2 lib-name= lib-ver=\n` +
			`id=2 .* name=bob .* flags=e db=4 .* cmd=client\|no-evict user=default redir=-1 resp=3 lib-name=golang lib-ver=\n$`
		if got := a.do("client list"); !regexp.MustCompile(line).MatchString(got) {
			t.Errorf("CLIENT LIST:\n%s", got)
		}
		if got := a.do("client list id 2"); !strings.HasPrefix(got, "id=2 ") || strings.Count(got, "\n") != 1 {
			t.Errorf("CLIENT LIST ID 2:\n%s", got)
		}
		if got := b.do("client info"); !strings.Contains(got, "cmd=client|info ") {
			t.Errorf("CLIENT INFO:\n%s", got)
		}
		for line, want := range map[string]string{
			"client list type pubsub": "", "client list type foo": "-ERR Unknown client type 'foo'", "client list id": "-ERR syntax error",
			"client list id a": "-ERR Invalid client ID", "client list foo": "-ERR syntax error", "client list id 7 8": "",
			"client kill foo": "-ERR No such client", "client kill id 99": ":0", "client kill id a": "-ERR client-id should be greater than 0",
			"client kill foo bar": "-ERR syntax error", "client kill type foo": "-ERR Unknown client type 'foo'",
			"client kill user nosuch": "-ERR No such user 'nosuch'", "client kill skipme foo": "-ERR syntax error",
			"client kill addr 1.2.3.4:5 skipme": "-ERR syntax error", "client kill type pubsub": ":0",
		} {
			a.expect(line, want)
		}
		a.expect("client kill id 2", ":1")
		b.expectClosed()
		a.expect("client kill id 1 skipme no", ":1")
		a.expectClosed()
		c := n.dial()
		c.send("client kill " + c.conn.LocalAddr().String())
		c.expectReplies("+OK")
		c.expectClosed()
	})
}

func TestMaxclients(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t, "maxclients", "1")
		a := n.dial()
		a.expect("ping", "+PONG")
		b := n.dial()
		b.expectReplies("-" + errs.MaxClients)
		b.expectClosed()
		if got := a.info("stats")["rejected_connections"]; got != "1" {
			t.Errorf("rejected_connections:%s", got)
		}
		a.expect("config set maxclients 2", "+OK")
		n.dial().expect("ping", "+PONG")
	})
}

func TestIdleClientsAreClosed(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t, "timeout", "1")
		c := n.dial()
		c.expect("ping", "+PONG")
		started := time.Now()
		c.expectClosed()
		if d := time.Since(started); d < 900*time.Millisecond {
			t.Errorf("an idle client was closed after %v, want 1s", d)
		}
	})
}

// TestSlowCommandIsNotIdle: a client has waited for a reply for longer than the parameter timeout. It must not be closed after the reply.
func TestSlowCommandIsNotIdle(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t, "timeout", "2")
		c := n.dial()
		n.delayLog(2500 * time.Millisecond)
		c.expect("set key value", "+OK")
		time.Sleep(500 * time.Millisecond) // the server looks for idle clients
		c.expect("ping", "+PONG")
	})
}

// TestTimeoutExceptions: clients that are subscribed or blocked must not be closed because of the parameter timeout, as in Redis.
func TestTimeoutExceptions(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t, "timeout", "1")
		subscriber, blocked, idle := n.dial(), n.dial(), n.dial()
		subscriber.expect("subscribe news", "[subscribe news :1]")
		blocked.send("blpop list 0")
		n.waitBlocked(1)
		idle.expect("ping", "+PONG")
		idle.expectClosed()
		other := n.dial()
		other.expect("publish news hello", ":1")
		subscriber.expectReplies("[message news hello]")
		other.expect("rpush list a", ":1")
		blocked.expectReplies("[list a]")
	})
}

// remoteConn is a connection whose client seems to be on another machine.
type remoteConn struct{ net.Conn }

func (remoteConn) RemoteAddr() net.Addr {
	return &net.TCPAddr{IP: net.IPv4(203, 0, 113, 9), Port: 4711}
}

// remoteSocket is a remoteConn whose socket the server can poll.
type remoteSocket struct{ *net.TCPConn }

func (remoteSocket) RemoteAddr() net.Addr { return remoteConn{}.RemoteAddr() }

// remoteListener is a listener whose clients all seem to be on another machine.
type remoteListener struct{ net.Listener }

func (f remoteListener) Accept() (net.Conn, error) {
	c, err := f.Listener.Accept()
	if err != nil {
		return nil, err
	}
	if socket, ok := c.(*net.TCPConn); ok {
		return remoteSocket{socket}, nil
	}
	return remoteConn{c}, nil
}

func TestProtectedMode(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		l := listenLocal(t)
		n.srv.Serve(remoteListener{l})
		home, far := n.dial(), &node{t: t, addr: l.Addr().String()}
		c := far.dial()
		c.expectReplies("-" + errs.Denied)
		c.expectClosed()
		home.expect("config set requirepass x", "+OK")
		far.dial().expect("ping", "-"+errs.NoAuth)
		home.expect("config set requirepass ''", "+OK")
		home.expect("config set protected-mode no", "+OK")
		far.dial().expect("ping", "+PONG")
	})
}

// TestClientThatDoesNotRead: a client that does not read its replies must be disconnected. Meanwhile, the server must answer
// other clients.
func TestClientThatDoesNotRead(t *testing.T) {
	t.Parallel()
	n := start(t, "client-output-buffer-limit", "normal 0 200kb 1")
	c := n.dial()
	big := strings.Repeat("x", 1<<20)
	c.expect("set k "+big, "+OK")
	mute := n.dial()
	mute.send(slices.Repeat([]string{"get k"}, 64)...)
	c.expect("strlen k", ":1048576")
	redistest.Eventually(t, "the client that does not read to be disconnected", func() bool { return clientCount(n.srv) == 1 })
	c.expect("config set client-output-buffer-limit 'normal 500kb 0 0'", "+OK")
	c.send("get k")
	c.expectClosed()
}

func TestListen(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "s.sock")
	config := config.New()
	for name, value := range map[string]string{"port": "0", "unixsocket": path, "unixsocketperm": "700"} {
		if err := config.Set(name, value); err != nil {
			t.Fatal(err)
		}
	}
	srv, err := New(Options{Machine: fsm.New(), Config: config})
	if err != nil {
		t.Fatal(err)
	}
	setStartWait(srv, 0)
	if err := srv.Listen(); err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("the mode of the Unix socket: %v, %v, want 0700", info, err)
	}
	conn, err := net.Dial("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	c := &client{t: t, conn: conn, in: bufio.NewReader(conn)}
	c.expect("echo hi", "hi")
	if got := c.do("client info"); !strings.Contains(got, "addr="+path+":0 laddr="+path+":0 ") {
		t.Errorf("got %q, want a reply that contains %q", got, "addr="+path+":0 laddr="+path+":0 ")
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	if err := srv.Close(ctx); err != nil {
		t.Error(err)
	}
	if err := srv.Close(ctx); err != nil {
		t.Error(err)
	}
	c.expectClosed()
}

func TestShutdown(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		asked := make(chan [2]bool, 1)
		n := startReady(t, Options{Shutdown: func(save, now bool) error { asked <- [2]bool{save, now}; return nil }})
		c := n.dial()
		c.send("shutdown save now")
		c.expectClosed()
		if got := <-asked; got != [2]bool{true, true} {
			t.Errorf("Shutdown was called with %v, want save and now", got)
		}
	})
}

// TestClientNoTouch: after CLIENT NO-TOUCH ON, reading a key must not change its access frequency, except with TOUCH.
func TestClientNoTouch(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := start(t).dial()
		for _, step := range [][2]string{
			{"config set maxmemory-policy allkeys-lfu lfu-log-factor 0 lfu-decay-time 0", "+OK"}, // the frequency counts the accesses
			{"set k v", "+OK"},
			{"get k", "v"},
			{"object freq k", ":6"},
			{"client no-touch maybe", "-ERR syntax error"},
			{"client no-touch on", "+OK"},
			{"get k", "v"},
			{"eval_ro \"return redis.call('get','k')\" 1 k", "v"},
			{"object freq k", ":6"},
			{"touch k", ":1"},
			{"object freq k", ":7"},
			{"client no-touch off", "+OK"},
			{"eval_ro \"return redis.call('get','k')\" 1 k", "v"},
			{"object freq k", ":8"},
		} {
			c.expect(step[0], step[1])
		}
		c.expect("client no-touch on", "+OK")
		if info := c.do("client info"); !strings.Contains(info, " flags=T ") {
			t.Errorf("got %q, want a reply that contains %q", info, " flags=T ")
		}
	})
}
