package link

import (
	"bytes"
	"io"
	"net"
	"testing"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/server/identity/authority"
)

// TestSessionStreams: a stream must carry more than an unauthenticated peer may send, and end with the Link.
func TestSessionStreams(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		ours := authority.New(t)
		secure := func(o *Options) { o.TLS = testTLS(t, ours, ours, authority.Leaf{Name: "node"}) }
		for _, transport := range []func(*Options){func(*Options) {}, secure} {
			b := startLink(t, "b", transport, func(o *Options) {
				o.AdmitSession = func(from string) bool { return from == "a" }
				o.HandleSession = func(_ string, conn net.Conn) { _, _ = io.Copy(conn, conn) }
			})
			a, c := startLink(t, "a", transport), startLink(t, "c", transport)
			_, err := c.DialSession(testContext(t), b.Addr())
			wantErrors(t, err, ErrNotSent, ErrGroup)
			_, err = a.DialSession(testContext(t), c.Addr()) // it has no handler
			wantErrors(t, err, ErrNotSent, ErrGroup)

			conn, err := a.DialSession(testContext(t), To("b", b.Addr()))
			if err != nil {
				t.Fatal(err)
			}
			sent := bytes.Repeat([]byte("redraft "), maxUnauthenticated)
			go func() { _, _ = conn.Write(sent) }()
			got := make([]byte, len(sent))
			if _, err := io.ReadFull(conn, got); err != nil || !bytes.Equal(got, sent) {
				t.Fatalf("the bytes did not come back: %v", err)
			}
			b.Close()
			if _, err := conn.Read(got); err == nil {
				t.Error("a stream is still open after its Link was closed")
			}
		}
	})
}
