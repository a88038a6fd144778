package resp

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"runtime"
	"runtime/metrics"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidwall/redcon"
	"go.uber.org/goleak"

	"github.com/redraftdb/redraft/fsm/redistest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// startServer starts a server with a few commands, and returns its address. If password is not empty, clients must first send it
// with AUTH. At the end of the test, the server is stopped.
func startServer(t testing.TB, o Options, password string) (addr string) {
	t.Helper()
	inner, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ln := NewListener(inner, o)
	var open sync.WaitGroup
	open.Go(func() {
		for {
			conn, err := ln.AcceptConn()
			if err != nil {
				return
			}
			conn.SetAuthenticated(password == "")
			open.Go(func() { serveConn(conn, password) })
		}
	})
	t.Cleanup(func() {
		ln.Close()
		open.Wait()
	})
	return inner.Addr().String()
}

// readCommands waits for at least one complete command. Unlike the connections of the server, those of these tests wait in Receive.
func (c *Conn) readCommands() ([]byte, error) {
	for {
		if batch, err := c.Commands(); len(batch) > 0 || err != nil {
			return batch, err
		}
		if _, err := c.Receive(); err != nil {
			return nil, err
		}
	}
}

// serveConn executes the commands of one client, and sends the replies.
func serveConn(conn *Conn, password string) {
	defer conn.Close()
	for {
		batch, err := conn.readCommands()
		if err != nil {
			return
		}
		var out Writer
		for len(batch) > 0 {
			var args [][]byte
			_, args, _, batch, err = redcon.ReadNextCommand(batch, nil)
			if err != nil {
				return
			}
			execute(conn, &out, args, password)
		}
		if _, err := conn.Write(out.Buf); err != nil {
			return
		}
	}
}

// execute executes a command, and writes the same reply as Redis.
func execute(conn *Conn, out *Writer, args [][]byte, password string) {
	name := strings.ToLower(string(args[0]))
	switch {
	case name == "auth" && len(args) == 2 && string(args[1]) == password:
		conn.SetAuthenticated(true)
		out.Status("OK")
	case !conn.authenticated.Load():
		out.Error("NOAUTH Authentication required.")
	case name == "ping" && len(args) == 1:
		out.Status("PONG")
	case (name == "ping" || name == "echo") && len(args) == 2:
		out.Bulk(args[1])
	case name == "eval" && len(args) > 2: // returns ARGV, whatever the script is
		out.Array(len(args) - 3)
		for _, arg := range args[3:] {
			out.Bulk(arg)
		}
	case name == "strlen" && len(args) == 2: // returns the length of the argument, not of a value
		out.Int(int64(len(args[1])))
	default:
		out.Error("ERR unknown command")
	}
}

func dial(t testing.TB, addr string) net.Conn {
	t.Helper()
	c, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	_ = c.SetDeadline(time.Now().Add(60 * time.Second))
	return c
}

// heapPeak runs f, and returns by how much the heap has grown in the meantime.
func heapPeak(f func()) (peak uint64) {
	sample := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	runtime.GC()
	metrics.Read(sample)
	base := sample[0].Value.Uint64()
	stop, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		for {
			metrics.Read(sample)
			if now := sample[0].Value.Uint64(); now > base {
				peak = max(peak, now-base)
			}
			select {
			case <-stop:
				return
			case <-time.After(time.Millisecond):
			}
		}
	}()
	f()
	close(stop)
	<-done
	return peak
}

// TestConnLargeCommand measures how much memory a long argument needs, while it is read and afterwards.
func TestConnLargeCommand(t *testing.T) {
	const long = 64 << 20
	addr := startServer(t, *testOptions(nil), "")
	client := dial(t, addr)
	answers := bufio.NewReader(client)
	expect := func(want string) {
		t.Helper()
		if got, err := answers.ReadString('\n'); err != nil || got != want+"\r\n" {
			t.Fatalf("answered %q, %v; want %q", got, err, want)
		}
	}
	send := func(size int) time.Duration {
		start := time.Now()
		_, _ = fmt.Fprintf(client, "*2\r\n$6\r\nSTRLEN\r\n$%d\r\n", size)
		for rest, piece := size, make([]byte, 1<<20); rest > 0; {
			k, err := client.Write(piece[:min(rest, len(piece))])
			if err != nil {
				t.Fatal(err)
			}
			rest -= k
		}
		_, _ = fmt.Fprint(client, "\r\n")
		expect(fmt.Sprintf(":%d", size))
		return time.Since(start)
	}
	var took [2]time.Duration
	peak := heapPeak(func() {
		took[0] = send(long / 8)
		took[1] = send(long)
	})
	t.Logf("read 8 MiB in %v and 64 MiB in %v; the heap grew by at most %.1f times 64 MiB", took[0], took[1], float64(peak)/long)
	if peak > 6*long {
		t.Errorf("the heap grew by %d MiB, want at most 6 times the argument's size", peak>>20)
	}
	_, _ = fmt.Fprint(client, "PING\r\n") // the next read replaces the large buffer
	expect("+PONG")
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	if m.HeapAlloc > 16<<20 {
		t.Errorf("%d MiB are still in use after the command", m.HeapAlloc>>20)
	}
}

// TestConnSlowClients measures the latency of one client while many others send one byte at a time.
func TestConnSlowClients(t *testing.T) {
	t.Parallel()
	redistest.SkipUnlessTimed(t)
	const slow, asks = 1000, 20000
	addr := startServer(t, *testOptions(nil), "")
	conns := make([]net.Conn, slow)
	for i := range conns {
		conns[i] = dial(t, addr)
	}
	var bytesSent atomic.Int64
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		request := AppendCommand(nil, [][]byte{[]byte("ECHO"), make([]byte, 10000)})
		for i := range request {
			for _, c := range conns {
				_, _ = c.Write(request[i : i+1])
				bytesSent.Add(1)
			}
			select {
			case <-stop:
				return
			default:
			}
		}
	}()
	client := dial(t, addr)
	answer := make([]byte, 7)
	took := make([]time.Duration, asks)
	for i := range took {
		start := time.Now()
		_, _ = fmt.Fprint(client, "PING\r\n")
		if _, err := io.ReadFull(client, answer); err != nil {
			t.Fatal(err)
		}
		took[i] = time.Since(start)
	}
	close(stop)
	<-stopped
	slices.Sort(took)
	t.Logf("%d slow clients sent %d bytes; PING median %v, worst %v", slow, bytesSent.Load(), took[asks/2], took[asks-1])
	if redistest.TooSlow(took[asks/2], 50*time.Millisecond) {
		t.Errorf("the median time of PING is %v, want at most 50ms", took[asks/2])
	}
}

// brokenListener is a listener whose Accept always returns an error.
type brokenListener struct {
	net.Listener
	calls atomic.Int64
}

func (l *brokenListener) Accept() (net.Conn, error) {
	l.calls.Add(1)
	return nil, io.ErrUnexpectedEOF
}

func (l *brokenListener) Close() error { return nil }

func TestListenerBackoff(t *testing.T) {
	t.Parallel()
	synctest.Test(t, testListenerBackoff)
}

func testListenerBackoff(t *testing.T) {
	inner := &brokenListener{}
	ln := NewListener(inner, *testOptions(nil))
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			if _, err := ln.AcceptConn(); err == net.ErrClosed {
				return
			}
		}
	}()
	time.Sleep(60 * time.Millisecond) // Accept is called several times in this period
	ln.Close()
	<-done
	if calls := inner.calls.Load(); calls < 2 || calls > 20 {
		t.Errorf("Accept was called %d times in 60 ms, want 2 to 20", calls)
	}
}
