package clientconn

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/identity/authority"
	"github.com/redraftdb/redraft/server/resp"
	"github.com/redraftdb/redraft/server/socket"
)

// tlsConfigs returns the configurations of a server, and of a client that trusts it.
func tlsConfigs(t *testing.T) (server, client *tls.Config) {
	t.Helper()
	pair, err := tls.LoadX509KeyPair(authority.New(t).Issue(authority.Leaf{Name: "server"}))
	if err != nil {
		t.Fatal(err)
	}
	pool := x509.NewCertPool()
	pool.AddCert(pair.Leaf)
	return &tls.Config{Certificates: []tls.Certificate{pair}}, &tls.Config{RootCAs: pool, ServerName: "localhost"}
}

// TestTLSWriteTimeout: a client that does not read must be disconnected after the write timeout, and closing its connection must
// not block.
func TestTLSWriteTimeout(t *testing.T) {
	t.Parallel()
	serverConfig, clientConfig := tlsConfigs(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	accepted := make(chan net.Conn, 1)
	go func() {
		conn, err := l.Accept()
		if err == nil {
			accepted <- NewTLS(conn, serverConfig)
		}
	}()
	go func() {
		if c, err := tls.Dial("tcp", l.Addr().String(), clientConfig); err == nil {
			t.Cleanup(func() { _ = c.Close() })
		}
	}()
	conn := <-accepted
	if _, plain := conn.(*socket.Conn); plain {
		t.Error("the connection is a socket.Conn, whose non-blocking writes would bypass TLS")
	}
	limits := resp.DefaultLimits()
	limits.WriteTimeout = 100 * time.Millisecond
	g := resp.NewConn(conn, fixedLimits(limits))
	defer g.Close()
	began := time.Now()
	_, err = g.Write(make([]byte, 64<<20))
	var refusal *resp.CloseError
	if !errors.As(err, &refusal) || refusal.Reason != resp.CloseWriteTimeout {
		t.Errorf("writing to a client that does not read: %v", err)
	}
	if took := time.Since(began); redistest.TooSlow(took, 5*time.Second) {
		t.Errorf("the write failed after %v, want about 100ms", took)
	}
}

// TestTLSCloseTakesNoTime: Close must not wait for a client that does not read the final alert.
func TestTLSCloseTakesNoTime(t *testing.T) {
	t.Parallel()
	redistest.SkipUnlessTimed(t)
	serverConfig, clientConfig := tlsConfigs(t)
	ours, theirs := net.Pipe() // a pipe has no buffer
	defer theirs.Close()
	secure := NewTLS(ours, serverConfig)
	client := tls.Client(theirs, clientConfig)
	shaken := make(chan error, 1)
	go func() { shaken <- client.Handshake() }()
	if err := secure.Handshake(); err != nil {
		t.Fatal(err)
	}
	if err := <-shaken; err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	_ = secure.Close() // the alert cannot be sent
	if took := time.Since(began); redistest.TooSlow(took, 2*time.Second) {
		t.Errorf("Close took %v, want at most 2s", took)
	}
}

// fixedLimits returns options for a connection whose limits do not change.
func fixedLimits(l resp.Limits) *resp.Options {
	o := &resp.Options{Limits: new(atomic.Pointer[resp.Limits])}
	o.Limits.Store(&l)
	return o
}
