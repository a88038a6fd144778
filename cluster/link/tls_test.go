package link

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/fsm/redistest"
	secure "github.com/redraftdb/redraft/server/identity"
	"github.com/redraftdb/redraft/server/identity/authority"
)

// testTLS returns a function for Options.TLS. The node's certificate comes from issuer, and the node trusts certificates from
// trusted.
func testTLS(t testing.TB, issuer, trusted *authority.Authority, leaf authority.Leaf) func() (listen, dial *tls.Config) {
	t.Helper()
	cert, key := issuer.Issue(leaf)
	i, err := secure.Load(secure.Options{Own: secure.Pair{Cert: cert, Key: key}, CAFile: trusted.File})
	if err != nil {
		t.Fatal(err)
	}
	listen, dial := i.ServerConfig(secure.AuthRequired), i.ClientConfig("")
	return func() (*tls.Config, *tls.Config) { return listen, dial }
}

// TestTLS: each end must need a certificate from an authority that the other end trusts, and also the secret. It runs in real
// time, since its cases share certificates, and so that a Link is tested over TCP.
func TestTLS(t *testing.T) {
	ours, theirs := authority.New(t), authority.New(t)
	good := testTLS(t, ours, ours, authority.Leaf{Name: "good"})
	foreign := testTLS(t, theirs, ours, authority.Leaf{Name: "foreign"})
	strict := testTLS(t, ours, theirs, authority.Leaf{Name: "strict"})
	late := testTLS(t, ours, ours, authority.Leaf{Name: "late", Until: time.Now().Add(-time.Hour)})
	anonymous := func() (*tls.Config, *tls.Config) {
		listen, dial := good()
		dial = dial.Clone()
		dial.Certificates = nil
		return listen, dial
	}
	type configs = func() (*tls.Config, *tls.Config)
	for _, c := range []struct {
		name           string
		dialer, server configs
		secret         string
		want           error // in addition to ErrNotSent; nil means that the call succeeds
		logged         string
	}{
		{"certificates of one authority", good, good, "s", nil, ""},
		{"another secret", good, good, "t", ErrSecret, "wrong cluster secret"},
		{"only the dialer speaks TLS", good, nil, "s", errTLS, ""},
		{"only the listener speaks TLS", nil, good, "s", io.EOF, "does not speak TLS"},
		{"the dialer has no certificate", anonymous, good, "s", ErrNotSent, "certificate"},
		{"the dialer's authority is unknown", foreign, good, "s", ErrNotSent, "unknown authority"},
		{"the dialer's certificate has expired", late, good, "s", ErrNotSent, "expired"},
		{"the listener's authority is unknown", good, foreign, "s", errTLS, ""},
		{"the listener's certificate has expired", good, late, "s", errTLS, ""},
		{"the dialer trusts another authority", strict, good, "s", errTLS, ""},
	} {
		t.Run(c.name, func(sub *testing.T) {
			t := simtest.RealTime(sub)
			var log testLog
			client := startLink(t, "client", func(o *Options) { o.TLS, o.Secret = c.dialer, []byte(c.secret) })
			server := startLink(t, "server", func(o *Options) {
				o.TLS = c.server
				o.Secret = []byte("s")
				o.Log = slog.New(slog.NewTextHandler(&log, nil))
			})
			body := bytes.Repeat([]byte("redraft "), 100_000)
			answer, err := client.Call(testContext(t), server.Addr(), 0, 0, body)
			if c.want == nil {
				if err != nil || !bytes.Equal(answer, body) {
					t.Fatalf("the answer has %d bytes, error %v", len(answer), err)
				}
				return
			}
			if err == nil || !errors.Is(err, ErrNotSent) || c.want != io.EOF && !errors.Is(err, c.want) {
				t.Errorf("got %v, want %v", err, c.want)
			}
			redistest.Eventually(t, "the log to contain "+c.logged, func() bool { return strings.Contains(log.String(), c.logged) })
		})
	}
}

// testLog collects what a logger writes. It can be read while the logger is in use.
type testLog struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *testLog) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *testLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// TestTLSReload: a new connection must use the current configuration. Open connections must stay open.
func TestTLSReload(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		former, next := authority.New(t), authority.New(t)
		var now atomic.Pointer[func() (*tls.Config, *tls.Config)]
		set := func(a *authority.Authority) {
			f := testTLS(t, a, a, authority.Leaf{Name: "node"})
			now.Store(&f)
		}
		set(former)
		current := func(o *Options) { o.TLS = func() (*tls.Config, *tls.Config) { return (*now.Load())() } }
		server := startLink(t, "server", current)
		stays := startLink(t, "stays", current)
		if _, err := stays.Call(testContext(t), server.Addr(), 0, 0, nil); err != nil {
			t.Fatal(err)
		}
		old := testTLS(t, former, former, authority.Leaf{Name: "old"})
		set(next)
		if _, err := stays.Call(testContext(t), server.Addr(), 0, 0, nil); err != nil {
			t.Errorf("a call on the open connection: %v", err)
		}
		if _, err := startLink(t, "new", current).Call(testContext(t), server.Addr(), 0, 0, nil); err != nil {
			t.Errorf("a call on a new connection: %v", err)
		}
		late := startLink(t, "late", func(o *Options) { o.TLS = old })
		if _, err := late.Call(testContext(t), server.Addr(), 0, 0, nil); err == nil {
			t.Error("a new connection with a certificate from the former authority was accepted")
		}
	})
}

// TestTLSUnauthenticated: data that is not a TLS handshake must get no answer. A slow handshake must end with the timeout. Many
// connections that do not authenticate must not prevent a peer from connecting.
func TestTLSUnauthenticated(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		ca := authority.New(t)
		node := testTLS(t, ca, ca, authority.Leaf{Name: "node"})
		limits := testTimeouts()
		limits.handshake = 200 * time.Millisecond
		l := startLink(t, "l", func(o *Options) { o.TLS, o.timeouts = node, limits })
		for name, b := range map[string][]byte{
			"http":  []byte("POST / HTTP/1.1\r\nHost: x\r\n\r\n"),
			"hello": (&hello{purpose: purposeCalls, node: "x"}).encode(),
			"redis": []byte("*1\r\n$4\r\nPING\r\n"),
		} {
			conn := dialRaw(t, l.Addr())
			_, _ = conn.Write(b)
			if got, _ := io.ReadAll(conn); len(got) > 0 {
				t.Errorf("%s: got the answer %q, want none", name, got)
			}
		}
		began := time.Now()
		slow := dialRaw(t, l.Addr())
		_, _ = slow.Write([]byte{0x16, 3, 1, 0x3f, 0xff, 1, 0, 0x3f, 0xfb}) // the beginning of a client hello of 16 KiB
		for range 1000 {
			if _, err := slow.Write([]byte{0}); err != nil { // the rest, one byte every 10 ms
				break
			}
			time.Sleep(10 * time.Millisecond)
		}
		if took := time.Since(began); took >= 5*time.Second {
			t.Errorf("the listener read a slow handshake for %v, want at most the handshake timeout", took)
		}
		crowded := startLink(t, "crowded", func(o *Options) { o.TLS = node })
		limitHandshakes(crowded, 100)
		for range 110 {
			dialRaw(t, crowded.Addr())
		}
		redistest.Eventually(t, "the limit on handshakes to be reached", func() bool { return crowded.handshakes.count() == 100 })
		client := startLink(t, "client", func(o *Options) { o.TLS = node })
		if _, err := client.Call(testContext(t), crowded.Addr(), 0, 0, nil); err != nil {
			t.Errorf("a peer could not connect: %v", err)
		}
		redistest.Eventually(t, "all handshakes to end", func() bool { return l.handshakes.count() == 0 })
	})
}

// TestTLSHealthCheck checks that a connection that closes without sending anything, like a TCP health check, is not logged as a problem
// with certificates.
func TestTLSHealthCheck(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		ca := authority.New(t)
		var log testLog
		l := startLink(t, "l", func(o *Options) {
			o.TLS = testTLS(t, ca, ca, authority.Leaf{Name: "node"})
			o.Log = slog.New(slog.NewTextHandler(&log, nil))
		})
		conn := dialRaw(t, l.Addr())
		redistest.Eventually(t, "the handshake to begin", func() bool { return l.handshakes.count() == 1 })
		_ = conn.Close()
		redistest.Eventually(t, "the handshake to end", func() bool { return l.handshakes.count() == 0 })
		time.Sleep(100 * time.Millisecond) // a refusal is logged just after the handshake has ended
		if logged := log.String(); logged != "" {
			t.Errorf("the node logged %q", logged)
		}
	})
}

// TestTLSHugeHello: the listener must close a connection that announces a large TLS message, without waiting for all of it.
func TestTLSHugeHello(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		ca := authority.New(t)
		node := testTLS(t, ca, ca, authority.Leaf{Name: "node"})
		limits := testTimeouts()
		limits.handshake = time.Minute
		l := startLink(t, "l", func(o *Options) { o.TLS, o.timeouts = node, limits })
		conn := dialRaw(t, l.Addr())
		record := append([]byte{0x16, 3, 1, 0x40, 0}, make([]byte, 1<<14)...)
		copy(record[5:], []byte{1, 0, 0xff, 0xf0}) // a client hello of almost 64 KiB, split into several records
		for range 3 {
			_, _ = conn.Write(record)
			clear(record[5:])
		}
		if _, err := conn.Read(make([]byte, 1)); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Error("the listener still waits for the rest of a client hello that is too large")
		}
	})
}
