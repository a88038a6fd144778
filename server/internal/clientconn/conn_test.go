package clientconn

import (
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/internal/pump"
	"github.com/redraftdb/redraft/server/resp"
)

// TestReceived: a command that a session has not read yet must keep it from being ended.
func TestReceived(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	client, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	accepted, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer accepted.Close()
	c := New(resp.NewConn(accepted, &resp.Options{}))
	if c.Received() {
		t.Error("the client has sent nothing, but Received is true")
	}
	if _, err := io.WriteString(client, "PING\r\n"); err != nil {
		t.Fatal(err)
	}
	redistest.Eventually(t, "the command to arrive", c.Received)
	if _, err := accepted.Read(make([]byte, 100)); err != nil {
		t.Fatal(err)
	}
	if c.Received() {
		t.Error("the command has been read, but Received is true")
	}
	client.Close()
	_, _ = accepted.Read(make([]byte, 1)) // waits for the end
	if c.Received() {
		t.Error("the client has closed the connection, but Received is true")
	}
}

// TestEndBehindFullPump: HasEnded must find the end behind more bytes than the pump has fetched.
func TestEndBehindFullPump(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		options := resp.Options{Limits: new(atomic.Pointer[resp.Limits])}
		options.Limits.Store(new(resp.DefaultLimits()))
		c := New(resp.NewConn(pump.New(far, nil), &options))
		defer c.RESP.Close()
		if c.Received() || c.HasEnded() {
			t.Error("an idle client seems to have sent something, or to have left")
		}
		go func() { _, _ = near.Write(make([]byte, 1<<20)); _ = near.Close() }()
		synctest.Wait()
		if !c.Received() || c.HasEnded() {
			t.Error("all bytes of a client that has not authenticated were read, or none")
		}
		c.RESP.SetAuthenticated(true)
		if !c.HasEnded() {
			t.Error("the end was not found")
		}
	})
}
