package pump

import (
	"errors"
	"io"
	"net"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// withPipe runs a test in simulated time, with a Conn and the other end of its connection.
func withPipe(t *testing.T, test func(t *testing.T, c *Conn, other net.Conn)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		c := New(near, nil)
		defer c.Close()
		test(t, c, far)
	})
}

func TestArrivals(t *testing.T) {
	withPipe(t, func(t *testing.T, c *Conn, other net.Conn) {
		var events []bool
		_ = c.OnArrival(func(ended bool) { events = append(events, ended) })
		p := make([]byte, 10)
		if _, err := c.ReadNow(p); err != syscall.EAGAIN {
			t.Errorf("got %v, want EAGAIN", err)
		}
		_, _ = io.WriteString(other, "abc")
		_ = other.Close()
		synctest.Wait()
		if !slices.Equal(events, []bool{false, false, true}) || c.State() != (State{Unread: true, Ended: true}) {
			t.Errorf("the events are %v, and the state is %+v", events, c.State())
		}
		if got, err := io.ReadAll(c); string(got) != "abc" || err != nil {
			t.Errorf("read %q, %v", got, err)
		}
	})
}

func TestBackPressure(t *testing.T) {
	withPipe(t, func(t *testing.T, c *Conn, other net.Conn) {
		_ = other.SetDeadline(time.Now().Add(time.Second))
		if n, _ := other.Write(make([]byte, 1<<20)); n != maxBuffered || !c.State().Full {
			t.Errorf("the connection has taken %d bytes, want %d", n, maxBuffered)
		}
		_ = c.Close()
		if _, err := c.Read(make([]byte, 1)); !errors.Is(err, net.ErrClosed) || c.OnArrival(nil) == nil {
			t.Errorf("the connection can be used after Close: %v", err)
		}
	})
}

func TestOnWriteWait(t *testing.T) {
	withPipe(t, func(t *testing.T, c *Conn, other net.Conn) {
		var waits atomic.Int32
		c.OnWriteWait(func() {
			waits.Add(1)
			_, _ = io.Copy(io.Discard, other)
		})
		for range 3 {
			_, _ = io.WriteString(c, "abc")
			time.Sleep(time.Second)
		}
		if waits.Load() != 1 {
			t.Errorf("%d writes have waited, want only the first", waits.Load())
		}
	})
}
