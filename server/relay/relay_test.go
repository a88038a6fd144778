package relay

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redraftdb/redraft/cluster/memnet"
	"github.com/redraftdb/redraft/fsm/redistest"
)

const patience = 30 * time.Second

// A member answers the request "wait" when it is unblocked, "die" not at all, and any other one with its own bytes.
type member struct {
	Host
	listener net.Listener
	cut      atomic.Bool // bytes in both directions are lost
	ran      atomic.Int64

	mu       sync.Mutex
	sessions map[*testSession]bool
}

type testSession struct {
	*Conn
	member    *member
	unblocked chan bool
}

func (s *testSession) Unblock(withError bool) { s.unblocked <- withError }
func (s *testSession) Kill()                  { _ = s.Close() }

func (s *testSession) Run() {
	defer s.member.locked(func() { delete(s.member.sessions, s) })
	for r, ok := s.Next(); ok && s.Begin(); r, ok = s.Next() {
		s.member.ran.Add(1)
		switch answer := r.Commands; string(answer) {
		case "die":
			return
		case "wait":
			_, _ = s.Write(AppendWaiting(nil))
			select {
			case withError := <-s.unblocked:
				_, _ = fmt.Fprintf(s, "+%v\r\n", withError)
			case <-s.closing:
				return
			}
		default:
			_, _ = s.Write(answer)
		}
		_, _ = s.Write(AppendResult(nil, Result{WroteAt: r.WroteAt + 1}))
		s.End()
	}
}

func (m *member) locked(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
}

func (m *member) each(f func(*testSession)) (n int) {
	m.locked(func() {
		for s := range m.sessions {
			f(s)
			n++
		}
	})
	return n
}

func (m *member) count() int { return m.each(func(*testSession) {}) }

// cutConn is the member's end of a connection.
type cutConn struct {
	net.Conn
	cut *atomic.Bool
}

func (c cutConn) Read(p []byte) (int, error) {
	for {
		n, err := c.Conn.Read(p)
		if !c.cut.Load() || err != nil && err != io.EOF {
			return n, err
		}
		time.Sleep(time.Millisecond)
	}
}

func (c cutConn) Close() error {
	if c.cut.Load() {
		_ = c.SetDeadline(time.Now())
		return nil
	}
	return c.Conn.Close()
}

// start returns a Client, and the members "a" and "b".
func start(t *testing.T) (c *Client, a, b *member) {
	t.Cleanup(func() { time.Sleep(patience) }) // simulated time must go on until the members have noticed the end
	network := memnet.New()
	members := map[string]*member{"a": {}, "b": {}}
	for _, m := range members {
		l, err := network.Listen(t.Context(), "tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = l.Close(); m.cut.Store(false) })
		m.listener, m.sessions = l, map[*testSession]bool{}
		go func() {
			for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
				go m.Serve("origin", cutConn{conn, &m.cut}, func(c *Conn) Session {
					s := &testSession{c, m, make(chan bool, 1)}
					m.locked(func() { m.sessions[s] = true })
					return s
				})
			}
		}()
	}
	p := NewPool(0, func(ctx context.Context, id string) (net.Conn, error) {
		return network.DialContext(ctx, "tcp", members[id].listener.Addr().String())
	})
	t.Cleanup(p.Close)
	return p.NewClient(), members["a"], members["b"]
}

func route() Route { return Route{Group: 1, Members: []string{"a", "b"}} }

func send(t *testing.T, c *Client, commands string) *Stream {
	t.Helper()
	s, err := c.Acquire(t.Context(), route())
	if err != nil {
		t.Fatal(err)
	}
	s.Send(&Header{Protocol: 2, WroteAt: 6}, []byte(commands))
	return s
}

// answer returns the replies, each followed by a bar, and the first other part.
func answer(t *testing.T, s *Stream) (string, Part) {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	var b strings.Builder
	for {
		p := s.await(ctx)
		if ctx.Err() != nil {
			t.Fatal("no answer")
		}
		if p.Kind != Reply {
			return b.String(), p
		}
		b.Write(p.Data)
		if p.Last {
			b.WriteByte('|')
		}
	}
}

// exchange runs a request that must succeed.
func exchange(t *testing.T, c *Client, commands string) *Stream {
	t.Helper()
	s := send(t, c, commands)
	if _, p := answer(t, s); p.Kind != Done {
		t.Fatalf("the request has ended with %+v", p)
	}
	c.Release(1, s)
	return s
}

func TestStreamsAreReused(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, a, b := start(t)
		setIdleTime := func(d time.Duration) {
			c.pool.mu.Lock()
			defer c.pool.mu.Unlock()
			c.pool.idleTime = d
		}
		s := send(t, c, "+one\r\n:2\r\n")
		if got, p := answer(t, s); got != "+one\r\n|:2\r\n|" || p.Kind != Done || p.Result.WroteAt != 7 {
			t.Fatalf("got %q, %+v", got, p)
		}
		c.Release(1, s)
		if exchange(t, c, "") != s || b.ran.Load() != 0 {
			t.Error("the idle stream to the first member was not used")
		}
		s = send(t, c, "+unread\r\n")
		c.Release(1, s)
		if exchange(t, c, "") == s {
			t.Error("a stream with an unread answer was used again")
		}
		setIdleTime(0)
		redistest.Eventually(t, "idle connections are closed", func() bool {
			a.Host.mu.Lock()
			defer a.Host.mu.Unlock()
			return len(a.origins) == 0
		})
		setIdleTime(idleTimeout)
		exchange(t, c, "")
		if b.ran.Load() != 0 {
			t.Error("a member that was not needed counts as failed")
		}
	})
}

func TestWatchKeepsStream(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, _, _ := start(t)
		s := send(t, c, "")
		c.Watch(1, s)
		answer(t, s)
		c.Release(1, s)
		other := c.pool.NewClient()
		if exchange(t, other, "") == s {
			t.Error("another client has got the stream")
		}
		if exchange(t, c, "") != s {
			t.Error("the client has got another stream")
		}
		c.Unwatch()
		if exchange(t, other, "") != s {
			t.Error("the stream was not returned")
		}
	})
}

func TestLargeReplyIsNotBuffered(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, _, _ := start(t)
		reply := fmt.Sprintf("$%d\r\n%s\r\n", 8<<20, strings.Repeat(">", 8<<20))
		s := send(t, c, reply)
		queued := func() int {
			s.mu.Lock()
			defer s.mu.Unlock()
			return s.queued
		}
		redistest.Eventually(t, "the queue is full", func() bool { return queued() >= maxQueued })
		exchange(t, c, "")
		if n := queued(); n > maxQueued+readSize {
			t.Errorf("%d bytes are queued", n)
		}
		if got, p := answer(t, s); got != reply+"|" || p.Kind != Done {
			t.Errorf("got %d bytes and %+v", len(got), p)
		}
	})
}

// TestOutcomes: a request counts as not run if, and only if, that is certain.
func TestOutcomes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, a, b := start(t)
		s := send(t, c, "die")
		if _, p := answer(t, s); !errors.Is(p.Err, ErrLost) {
			t.Errorf("a request that has run: %+v", p)
		}
		c.Release(1, s)

		s = exchange(t, c, "")
		a.each(func(s *testSession) { _ = s.Conn.Conn.Close() })
		redistest.Eventually(t, "the idle stream has ended", func() bool { return !s.works() })
		s = exchange(t, c, "")

		if again, _ := c.Acquire(t.Context(), route()); again != s {
			t.Fatal("the idle stream was not used")
		}
		ran := a.ran.Load()
		a.each(func(ts *testSession) { // the request and the member's notice cross
			ts.mu.Lock()
			ts.closed = true
			ts.orderly = true
			ts.mu.Unlock()
		})
		s.Send(&Header{Protocol: 2}, []byte("+write\r\n"))
		if _, p := answer(t, s); !errors.Is(p.Err, ErrNotRun) || a.ran.Load() != ran {
			t.Errorf("a request to a member that closes: %+v", p)
		}
		c.Release(1, s)
		exchange(t, c, "")
		if b.ran.Load() != 1 {
			t.Error("the member that has declined was asked again")
		}
	})
}

// TestDrain: Drain must wait neither for heartbeat connections, nor forever.
func TestDrain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, a, _ := start(t)
		s := exchange(t, c, "")
		drain := func() time.Duration {
			began := time.Now()
			a.Drain(t.Context())
			return time.Since(began).Round(100 * time.Millisecond)
		}
		if took := drain(); took != closingTimeout {
			t.Errorf("with an open stream, Drain took %v", took)
		}
		a.each((*testSession).Kill)
		if took := drain(); took != 0 || s.works() {
			t.Errorf("after the end of the sessions, Drain took %v; the origin's stream works: %t", took, s.works())
		}
	})
}

func TestUnblock(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, a, _ := start(t)
		s := send(t, c, "wait")
		if _, p := answer(t, s); p.Kind != Waiting {
			t.Fatalf("got %+v", p)
		}
		s.Unblock(true)
		if got, _ := answer(t, s); got != "+true\r\n|" {
			t.Errorf("got %q", got)
		}
		c.Release(1, s)
		s = send(t, c, "wait")
		answer(t, s)
		c.Release(1, s)
		redistest.Eventually(t, "the waiting ends with the stream", func() bool { return a.count() == 0 })
	})
}

// TestCut: both ends must notice a cut without TCP, and the origin must return to the member afterwards.
func TestCut(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, a, b := start(t)
		s := send(t, c, "wait")
		answer(t, s)
		a.cut.Store(true)
		if _, p := answer(t, s); !errors.Is(p.Err, ErrLost) {
			t.Errorf("got %+v", p)
		}
		c.Release(1, s)
		exchange(t, c, "")
		if b.ran.Load() != 1 {
			t.Error("the other member was not used")
		}
		redistest.Eventually(t, "the member ends the waiting", func() bool { return a.count() == 0 })
		a.cut.Store(false)
		redistest.Eventually(t, "the first member is used again", func() bool { return exchange(t, c, "").peer.id == "a" })
	})
}

// invalidations records invalidations: keys, or * for all.
type invalidations struct {
	mu   sync.Mutex
	text string
}

func (v *invalidations) add(keys [][]byte) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if keys == nil {
		v.text += "*"
	}
	for _, k := range keys {
		v.text += string(k)
	}
}

func (v *invalidations) are(want string) func() bool {
	return func() bool {
		v.mu.Lock()
		defer v.mu.Unlock()
		return v.text == want
	}
}

func changed(key string) string { return noticeChanged + "*1\r\n$1\r\n" + key + "\r\n" }

func TestInvalidations(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, a, _ := start(t)
		var got invalidations
		c.Track(got.add, false, nil)
		s := send(t, c, changed("a")+"+value\r\n"+changed("b"))
		answer(t, s)
		if !got.are("a")() {
			t.Error("an invalidation has overtaken a reply, or has waited for a later one")
		}
		c.Release(1, s)
		if !got.are("ab")() {
			t.Error("the invalidation does not follow the reply")
		}
		if exchange(t, c.pool.NewClient(), "") == s || exchange(t, c, "") != s {
			t.Error("the stream does not belong to the client")
		}
		a.each(func(s *testSession) { _, _ = io.WriteString(s, changed("c")) })
		redistest.Eventually(t, "an idle client gets an invalidation, and only its own", got.are("abc"))
		a.each((*testSession).Kill)
		redistest.Eventually(t, "all keys are invalidated when the stream ends", got.are("abc*"))
	})
}

func TestSubscribe(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c, a, b := start(t)
		var got invalidations
		subscribe := func() { c.Subscribe(t.Context(), route(), Header{Protocol: 2}) }
		c.Track(got.add, true, subscribe)
		subscribe()
		if a.ran.Load() != 1 || !got.are("")() {
			t.Fatalf("%d requests, and the invalidations %q", a.ran.Load(), got.text)
		}
		c.Subscribe(t.Context(), Route{Group: 1, Members: []string{"b", "a"}}, Header{Protocol: 2})
		if b.ran.Load() != 1 || !got.are("**")() {
			t.Errorf("with a new leader: %d requests, and the invalidations %q", b.ran.Load(), got.text)
		}
		c.Retain(nil)
		redistest.Eventually(t, "the streams are closed", func() bool { return a.count()+b.count() == 0 })
	})
}
