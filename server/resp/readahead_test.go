package resp

import (
	"bytes"
	"io"
	"net"
	"testing"
	"time"

	"github.com/redraftdb/redraft/server/socket"
)

// newSocketConn returns a client, and a Conn that does not wait in Receive, as in the server.
func newSocketConn(t *testing.T) (client net.Conn, conn *Conn) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	client = dial(t, l.Addr().String())
	accepted, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = accepted.Close() })
	conn = NewConn(socket.Of(accepted), testOptions(nil))
	conn.SetAuthenticated(true)
	return client, conn
}

// await reads commands until they are as long as want, and compares them.
func await(t *testing.T, conn *Conn, want string) {
	t.Helper()
	var got []byte
	for began := time.Now(); len(got) < len(want) && time.Since(began) < 20*time.Second; {
		batch, err := conn.Commands()
		if err == nil && len(batch) == 0 {
			_, err = conn.Receive()
		}
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, batch...)
	}
	if string(got) != want {
		t.Fatalf("read %.100q (%d bytes), want %.100q (%d bytes)", got, len(got), want, len(want))
	}
}

// TestReadAhead: reading ahead must not change the commands that are in use, must keep what arrives, and must notice the end.
func TestReadAhead(t *testing.T) {
	t.Parallel()
	client, conn := newSocketConn(t)
	echo := func(c string, n int) string {
		return string(AppendCommand(nil, [][]byte{[]byte("ECHO"), bytes.Repeat([]byte(c), n)}))
	}
	if conn.ReadAhead() {
		t.Fatal("ReadAhead says that the client has disconnected")
	}
	first := echo("a", 1000)
	if _, err := io.WriteString(client, first); err != nil {
		t.Fatal(err)
	}
	var lent []byte
	for began := time.Now(); len(lent) == 0 && time.Since(began) < 20*time.Second; {
		if _, err := conn.Receive(); err != nil {
			t.Fatal(err)
		}
		lent, _ = conn.Commands()
	}
	later := ""
	for _, c := range []string{"b", "c", "d"} {
		text := echo(c, 10000)
		later += text
		if _, err := io.WriteString(client, text); err != nil {
			t.Fatal(err)
		}
		for began := time.Now(); len(conn.buf)-conn.framer.start < len(later) && time.Since(began) < 20*time.Second; {
			if conn.ReadAhead() {
				t.Fatal("ReadAhead says that the client has disconnected")
			}
		}
		if string(lent) != first {
			t.Fatalf("reading ahead has changed the commands in use to %.100q", lent)
		}
	}
	await(t, conn, later)

	if _, err := io.WriteString(client, ping); err != nil {
		t.Fatal(err)
	}
	_ = client.Close()
	for began := time.Now(); !conn.ReadAhead(); {
		if time.Since(began) > 20*time.Second {
			t.Fatal("ReadAhead does not notice that the client has disconnected")
		}
	}
	await(t, conn, ping)
	if _, err := conn.Receive(); err != io.EOF {
		t.Errorf("after the last command: %v, want io.EOF", err)
	}
}

// TestReadAheadLimit: a client that goes on sending must not fill the memory while its session waits.
func TestReadAheadLimit(t *testing.T) {
	t.Parallel()
	client, conn := newSocketConn(t)
	_ = client.SetDeadline(time.Time{})
	go func() {
		for commands := bytes.Repeat([]byte(ping), 10_000); ; {
			if _, err := client.Write(commands); err != nil {
				return // the test has ended
			}
		}
	}()
	for progress := time.Now(); len(conn.buf) < maxReadAhead; time.Sleep(time.Millisecond) {
		before := len(conn.buf)
		gone := conn.ReadAhead()
		if len(conn.buf) > before {
			progress = time.Now()
		}
		if gone || time.Since(progress) > 20*time.Second {
			t.Fatalf("ReadAhead ended after %d bytes", len(conn.buf))
		}
	}
	full := len(conn.buf)
	for range 100 {
		time.Sleep(time.Millisecond) // for the client to send more
		conn.ReadAhead()
	}
	if len(conn.buf) != full {
		t.Errorf("ReadAhead went on from %d to %d bytes", full, len(conn.buf))
	}
	if len(conn.buf) > 2*maxReadAhead {
		t.Errorf("%d bytes were read ahead, want at most %d", len(conn.buf), 2*maxReadAhead)
	}
}
