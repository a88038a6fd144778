package network

import (
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"
)

// patience is how long the tests wait for data.
const patience = 30 * time.Second

// testHello returns the first message of a node with the given name.
func testHello(name string) []byte {
	rest := append([]byte{1, 0, 0, 0, byte(len(name))}, name...)
	return append([]byte{'r', 'd', 'f', 't', 1, 0, byte(len(rest))}, rest...)
}

// proxied returns both ends of a connection from node "a" to node "b" through the proxy.
func proxied(t *testing.T, n *Proxy, l net.Listener) (a, b net.Conn) {
	t.Helper()
	n.mu.Lock()
	addr := n.listeners[0].Addr().String()
	n.mu.Unlock()
	a, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	hello := testHello("a")
	if _, err := a.Write(hello); err != nil {
		t.Fatal(err)
	}
	b, err = l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	expectBytes(t, b, string(hello))
	t.Cleanup(func() { _, _ = a.Close(), b.Close() })
	return a, b
}

func say(t *testing.T, c net.Conn, text string) {
	t.Helper()
	if _, err := io.WriteString(c, text); err != nil {
		t.Fatal(err)
	}
}

func expectBytes(t *testing.T, c net.Conn, want string) {
	t.Helper()
	got := make([]byte, len(want))
	_ = c.SetReadDeadline(time.Now().Add(patience))
	if _, err := io.ReadFull(c, got); err != nil || string(got) != want {
		t.Fatalf("received %q, %v, want %q", got, err, want)
	}
}

// expectNothing checks that no data arrives for a short time.
func expectNothing(t *testing.T, c net.Conn) {
	t.Helper()
	_ = c.SetReadDeadline(time.Now().Add(50 * time.Millisecond))
	if n, err := c.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("received %d bytes, %v, want none", n, err)
	}
}

// TestProxy tests three faults. A cut must hold back the data of one direction, and keep it in order. A half-closed connection must be
// closed only for the dialer. A reset connection must be closed at both ends.
func TestProxy(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	n := NewProxy(func(string) string { return l.Addr().String() })
	defer n.Close()
	if err := n.Listen("127.0.0.1:0", "b"); err != nil {
		t.Fatal(err)
	}
	all := []string{"a"}

	a, b := proxied(t, n, l)
	say(t, a, "1")
	expectBytes(t, b, "1")
	n.Set([]string{"a"}, []string{"b"}, Link{Cut: true})
	say(t, a, "2")
	say(t, b, "back")
	expectBytes(t, a, "back")
	expectNothing(t, b)
	_ = a.Close()
	expectNothing(t, b) // the end of the stream is held back as well
	if err := n.Heal(); err != nil {
		t.Fatal(err)
	}
	expectBytes(t, b, "2")
	if _, err := b.Read(make([]byte, 1)); !errors.Is(err, io.EOF) && !isReset(err) {
		t.Errorf("after healing, the connection ended with %v, want its end", err)
	}

	a, b = proxied(t, n, l)
	n.CloseDialerSide(all)
	_ = a.SetReadDeadline(time.Now().Add(patience))
	if _, err := a.Read(make([]byte, 1)); !errors.Is(err, io.EOF) && !isReset(err) {
		t.Errorf("reading at the dialer's end of a half-closed connection: %v, want its end", err)
	}
	expectNothing(t, b)

	a, b = proxied(t, n, l)
	n.Reset(all)
	for _, end := range []net.Conn{a, b} {
		_ = end.SetReadDeadline(time.Now().Add(patience))
		if _, err := end.Read(make([]byte, 1)); !errors.Is(err, io.EOF) && !isReset(err) {
			t.Errorf("reading from a reset connection: %v, want its end", err)
		}
	}
}

func isReset(err error) bool {
	var op *net.OpError
	return errors.As(err, &op) && !op.Timeout()
}
