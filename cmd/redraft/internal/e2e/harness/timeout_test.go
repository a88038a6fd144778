package harness

import (
	"errors"
	"io"
	"os"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestTimeoutIsPerCommand: a test may use a connection for any length of time, as it must on a busy machine, but a missing reply ends it.
func TestTimeoutIsPerCommand(t *testing.T) { AlwaysSimulated(t, testTimeoutIsPerCommand) }

func testTimeoutIsPerCommand(t *T) {
	silent := t.Listen()
	go func() {
		if conn, err := silent.Accept(); err == nil {
			_, _ = io.Copy(io.Discard, conn) // it ends when the client closes the connection
			_ = conn.Close()
		}
	}()
	c, err := t.Connect(silent.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	expectTimeout := func(want time.Duration) {
		t.Helper()
		began := time.Now()
		_, err := c.Do("PING")
		if took := time.Since(began); !errors.Is(err, os.ErrDeadlineExceeded) || took != want {
			t.Errorf("got error %v after %v, want a timeout after %v", err, took, want)
		}
	}
	time.Sleep(2 * redistest.Timeout)
	expectTimeout(redistest.Timeout)
	_ = c.SetDeadline(time.Now().Add(time.Second))
	expectTimeout(time.Second)
}
