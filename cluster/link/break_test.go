package link

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// testProxy forwards connections to a target, and can change the data.
type testProxy struct {
	listener net.Listener
	running  sync.WaitGroup
	mu       sync.Mutex
	conns    []net.Conn
}

// newTestProxy starts a proxy. If change is not nil, the proxy calls it for all data, and it may modify b. offset is the position
// of b in its direction. The two directions call change from different goroutines.
func newTestProxy(t *simtest.T, target string, change func(fromDialer bool, offset int, b []byte)) *testProxy {
	t.Helper()
	listener, err := t.Listen()
	if err != nil {
		t.Fatal(err)
	}
	p := &testProxy{listener: listener}
	pass := func(to, from net.Conn, up bool) {
		b := make([]byte, 4096)
		for offset := 0; ; {
			n, err := from.Read(b)
			if change != nil && n > 0 {
				change(up, offset, b[:n])
			}
			offset += n
			if _, werr := to.Write(b[:n]); err != nil || werr != nil {
				_ = to.Close()
				_ = from.Close()
				return
			}
		}
	}
	p.running.Go(func() {
		for {
			near, err := listener.Accept()
			if err != nil {
				return
			}
			far, err := t.Dial(target)
			if err != nil {
				_ = near.Close()
				continue
			}
			p.mu.Lock()
			p.conns = append(p.conns, near, far)
			p.mu.Unlock()
			p.running.Go(func() { pass(far, near, true) })
			p.running.Go(func() { pass(near, far, false) })
		}
	})
	t.Cleanup(p.close)
	return p
}

func (p *testProxy) addr() string { return p.listener.Addr().String() }

func (p *testProxy) close() {
	_ = p.listener.Close()
	p.mu.Lock()
	for _, conn := range p.conns {
		_ = conn.Close()
	}
	p.mu.Unlock()
	p.running.Wait()
}

// faultyConn is a connection whose writes can fail after a number of bytes, and whose reads can discard all data.
type faultyConn struct {
	net.Conn
	limited atomic.Bool // Write fails after left more bytes
	deaf    atomic.Bool // Read discards everything

	mu   sync.Mutex
	left int
	sent []byte // what was written since limited was set
}

func (c *faultyConn) Write(b []byte) (int, error) {
	if !c.limited.Load() {
		return c.Conn.Write(b)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	n := min(len(b), c.left)
	c.left -= n
	c.sent = append(c.sent, b[:n]...)
	if n > 0 {
		if m, err := c.Conn.Write(b[:n]); err != nil {
			return m, err
		}
	}
	if n < len(b) {
		return n, errors.New("the test has cut the connection")
	}
	return n, nil
}

func (c *faultyConn) Read(b []byte) (int, error) {
	for {
		n, err := c.Conn.Read(b)
		if err != nil || !c.deaf.Load() {
			return n, err
		}
	}
}

// startFaultyLink starts a client whose connections are faultyConns. The returned pointer leads to the latest one. Once its
// writes are limited, the client cannot open another connection.
func startFaultyLink(t *simtest.T, change ...func(*Options)) (*Link, *atomic.Pointer[faultyConn]) {
	t.Helper()
	var latest atomic.Pointer[faultyConn]
	hook := func(o *Options) {
		o.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			if former := latest.Load(); former != nil && former.limited.Load() {
				return nil, errors.New("the test allows no further connection")
			}
			conn, err := o.Network.DialContext(ctx, "tcp", addr)
			if err != nil {
				return nil, err
			}
			c := &faultyConn{Conn: conn}
			latest.Store(c)
			return c, nil
		}
	}
	return startLink(t, "client", append(change, hook)...), &latest
}

// TestCutWhileSending: a connection fails after a random number of bytes. A call whose request was sent in part must return
// ErrUnknown, and a call whose request was not sent at all must return ErrNotSent.
func TestCutWhileSending(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		rng := testRand(t)
		server := startLink(t, "server", func(o *Options) {
			o.Handle = func(ctx context.Context, _ string, kind byte, _ int, body []byte) ([]byte, error) {
				if kind == 1 {
					<-ctx.Done()
				}
				return body[:min(len(body), 4)], nil
			}
		})
		for range 40 {
			client, latest := startFaultyLink(t)
			ctx := testContext(t)
			if _, err := client.Call(ctx, server.Addr(), 0, 0, []byte("warm")); err != nil {
				t.Fatal(err)
			}
			conn := latest.Load()
			conn.left = int(rng.Uint32N(20000))
			conn.limited.Store(true)
			const calls = 64
			results := make([]error, calls)
			var waiting sync.WaitGroup
			for i := range calls {
				kind, body := byte(rng.Uint32N(2)), make([]byte, 4+rng.Uint32N(700))
				binary.BigEndian.PutUint32(body, uint32(i))
				waiting.Go(func() { _, results[i] = client.Call(ctx, server.Addr(), kind, 0, body) })
			}
			redistest.Eventually(t, "the connection to fail", func() bool {
				conn.mu.Lock()
				defer conn.mu.Unlock()
				return conn.left == 0
			})
			client.Close()
			waiting.Wait()
			checkOutcomes(t, results, conn.sent)
			if t.Failed() {
				return
			}
		}
	})
}

// checkOutcomes compares the results of the calls with the bytes that were sent. Call i has the number i in its body.
func checkOutcomes(t testing.TB, results []error, sent []byte) {
	t.Helper()
	began := map[int]bool{}
	unnamed := 0 // 1 if a request was cut before the number in its body, else 0
	for r := bufio.NewReader(bytes.NewReader(sent)); ; {
		head, err := r.Peek(frameHeaderSize + 4)
		if err != nil {
			if len(head) > 0 && !(len(head) >= frameHeaderSize && binary.BigEndian.Uint64(head[4:]) == 0) {
				unnamed = 1
			}
			if len(head) < frameHeaderSize || binary.BigEndian.Uint64(head[4:]) != 0 {
				break
			}
		} else if binary.BigEndian.Uint64(head[4:]) != 0 {
			began[int(binary.BigEndian.Uint32(head[frameHeaderSize:]))] = true
		}
		if _, err := r.Discard(4 + int(binary.BigEndian.Uint32(head))); err != nil {
			break
		}
	}
	for i, err := range results {
		switch {
		case err == nil && !began[i]:
			t.Errorf("call %d succeeded, but its request was never sent", i)
		case errors.Is(err, ErrNotSent) && began[i]:
			t.Errorf("call %d returned %v, but its request was sent", i, err)
		case errors.Is(err, ErrUnknown) && !began[i]:
			unnamed--
		case err != nil && !errors.Is(err, ErrNotSent) && !errors.Is(err, ErrUnknown):
			t.Errorf("call %d returned an unexpected error: %v", i, err)
		}
	}
	if unnamed < 0 || unnamed > 1 {
		t.Errorf("%d calls returned ErrUnknown although their requests were not sent", -unnamed)
	}
}

// TestCutWhileWaiting: the connection breaks while as many calls as possible are in flight, and others wait to be sent. Calls in
// flight must return ErrUnknown, and the others ErrNotSent.
func TestCutWhileWaiting(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		var running atomic.Int64
		server := startLink(t, "server", func(o *Options) {
			o.Handle = func(ctx context.Context, _ string, _ byte, _ int, _ []byte) ([]byte, error) {
				running.Add(1)
				<-ctx.Done()
				return nil, nil
			}
		})
		proxy := newTestProxy(t, server.Addr(), nil)
		client := startLink(t, "client")
		ctx := testContext(t)
		const extra = 50
		results := make(chan error, maxInFlight+extra)
		for range cap(results) {
			go func() {
				_, err := client.Call(ctx, proxy.addr(), 0, 0, []byte("x"))
				results <- err
			}()
		}
		redistest.Eventually(t, "the limit of calls in flight to be reached", func() bool { return running.Load() == maxInFlight })
		redistest.Eventually(t, "the other calls to wait", func() bool { return queueLength(client, proxy.addr()) == extra })
		proxy.close()
		var unknown, notSent int
		for range cap(results) {
			switch err := <-results; {
			case errors.Is(err, ErrUnknown):
				unknown++
			case errors.Is(err, ErrNotSent):
				notSent++
			default:
				t.Fatalf("a call returned %v, want ErrUnknown or ErrNotSent", err)
			}
		}
		if unknown != maxInFlight || notSent != extra {
			t.Errorf("%d calls have an unknown outcome and %d were not sent, want %d and %d", unknown, notSent, maxInFlight, extra)
		}
	})
}

// queueLength returns the number of calls to addr that wait to be sent.
func queueLength(l *Link, addr string) int {
	p := l.connector(target{to: addr})
	p.mu.Lock()
	c := p.current
	p.mu.Unlock()
	c.mu.Lock()
	defer c.mu.Unlock()
	n := 0
	for call := c.queue.head; call != nil; call = call.next {
		n++
	}
	return n
}

// TestHalfOpen: a connection stays open, but no data arrives any more. The ping timeout must detect this.
func TestHalfOpen(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		limits := testTimeouts()
		limits.ping = 60 * time.Millisecond
		server := startLink(t, "server")
		client, latest := startFaultyLink(t, func(o *Options) { o.timeouts = limits })
		ctx := testContext(t)
		if _, err := client.Call(ctx, server.Addr(), 0, 0, nil); err != nil {
			t.Fatal(err)
		}
		conn := latest.Load()
		conn.deaf.Store(true)
		_, err := client.Call(ctx, server.Addr(), 0, 0, []byte("lost"))
		wantErrors(t, err, ErrUnknown, errPingTimeout, errLost)
		redistest.Eventually(t, "a call over a new connection to succeed", func() bool {
			_, err := client.Call(ctx, server.Addr(), 0, 0, nil)
			return err == nil
		})
		if latest.Load() == conn {
			t.Error("the client used the dead connection again")
		}
	})
}

// TestPeerReadsNothing: a peer authenticates and then reads nothing, so that writes to it block. All calls must return
// nevertheless.
func TestPeerReadsNothing(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		limits := testTimeouts()
		limits.ping = 500 * time.Millisecond
		server := startLink(t, "server")
		release := make(chan struct{})
		addr := impostor(t, func(conn net.Conn) {
			_, _ = server.serverHandshake(conn, conn)
			<-release
		})
		client := startLink(t, "client", func(o *Options) { o.timeouts = limits })
		results := make(chan error, 64)
		for range cap(results) {
			go func() {
				_, err := client.Call(testContext(t), addr, 0, 0, make([]byte, 512<<10))
				results <- err
			}()
		}
		var unknown, notSent int
		for range cap(results) {
			err := <-results
			wantErrors(t, err, errPingTimeout)
			if errors.Is(err, ErrUnknown) {
				unknown++
			} else {
				notSent++
			}
		}
		close(release)
		if unknown == 0 || notSent == 0 {
			t.Errorf("%d calls have an unknown outcome and %d were not sent, want some of both", unknown, notSent)
		}
	})
}

// TestIdlePeer: a server must close the connection of an authenticated peer that sends nothing.
func TestIdlePeer(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		limits := testTimeouts()
		limits.idle = 60 * time.Millisecond
		server := startLink(t, "server", func(o *Options) { o.timeouts = limits })
		client := startLink(t, "client")
		conn, _, err := client.dial(testContext(t), server.Addr(), purposeCalls, 0)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = conn.Close() }()
		_ = conn.SetReadDeadline(time.Now().Add(20 * time.Second))
		if _, err := conn.Read(make([]byte, 1)); err != io.EOF {
			t.Fatalf("reading returned %v, want io.EOF", err)
		}
	})
}

// TestBadFrames: a server must close a connection on which it receives an invalid frame. Other connections must keep working.
func TestBadFrames(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		server := startLink(t, "server", func(o *Options) { o.maxFrame = 1 << 20 })
		client := startLink(t, "client")
		ctx := testContext(t)
		for name, b := range map[string][]byte{
			"too long":  append(binary.BigEndian.AppendUint32(nil, 1<<20), make([]byte, 64)...),
			"too short": make([]byte, 64),
		} {
			conn, _, err := client.dial(ctx, server.Addr(), purposeCalls, 0)
			if err != nil {
				t.Fatal(err)
			}
			_, _ = conn.Write(b)
			_ = conn.SetReadDeadline(time.Now().Add(20 * time.Second))
			if n, err := conn.Read(make([]byte, 1)); n > 0 || err == nil || errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("%s: the connection is still open (%v)", name, err)
			}
			_ = conn.Close()
		}
		if _, err := client.Call(ctx, server.Addr(), 0, 0, nil); err != nil {
			t.Fatal(err)
		}
	})
}

// TestStrayAnswer: an answer whose number belongs to no request must break the connection.
func TestStrayAnswer(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		server := startLink(t, "server")
		handshake := len(listenerHello(hello{cluster: "cluster-1", node: "server"})) + 33
		proxy := newTestProxy(t, server.Addr(), func(fromDialer bool, offset int, b []byte) {
			if !fromDialer && offset >= handshake && b[11] != 0 {
				b[11]++ // the last byte of the request's number
			}
		})
		client := startLink(t, "client", func(o *Options) { o.timeouts.check = time.Hour })
		_, err := client.Call(testContext(t), proxy.addr(), 0, 0, []byte("x"))
		wantErrors(t, err, ErrUnknown, errProtocol)
	})
}
