package memnet

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func listen(t *testing.T, n *Network, addr string) net.Listener {
	t.Helper()
	l, err := n.Listen(t.Context(), "tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// withPair runs a test in a bubble, with the two ends of a connection.
func withPair(t *testing.T, test func(t *testing.T, client, server net.Conn)) {
	synctest.Test(t, func(t *testing.T) {
		n := New()
		l := listen(t, n, "localhost:0")
		client, err := n.DialContext(t.Context(), "tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		server, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		test(t, client, server)
	})
}

func wantError(t *testing.T, what string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) || got != nil && !errors.As(got, new(*net.OpError)) {
		t.Errorf("%s: got %#v, want %v", what, got, want)
	}
}

func TestAddresses(t *testing.T) {
	n := New()
	for _, addr := range []string{"127.0.0.1:1", ":2", "[::1]:3"} {
		listen(t, n, addr)
	}
	for addr, want := range map[string]error{
		"localhost:1": nil, ":1": nil, "127.0.0.9:2": nil, "[::1]:3": nil,
		"127.0.0.2:1": syscall.ECONNREFUSED, "127.0.0.1:3": syscall.ECONNREFUSED,
	} {
		_, err := n.DialContext(t.Context(), "tcp", addr)
		wantError(t, "dialing "+addr, err, want)
	}
	for addr, want := range map[string]error{
		"localhost:1": syscall.EADDRINUSE, ":1": syscall.EADDRINUSE, "127.0.0.9:2": syscall.EADDRINUSE, "127.0.0.2:1": nil,
	} {
		_, err := n.Listen(t.Context(), "tcp", addr)
		wantError(t, "listening on "+addr, err, want)
	}
	for _, bad := range [][2]string{{"udp", ":2"}, {"tcp", "localhost"}, {"tcp", ":65538"}, {"tcp", "name.invalid:2"}} {
		_, listening := n.Listen(t.Context(), bad[0], bad[1])
		_, dialing := n.DialContext(t.Context(), bad[0], bad[1])
		if listening == nil || dialing == nil {
			t.Errorf("%v: listening: %v, dialing: %v", bad, listening, dialing)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := n.DialContext(ctx, "tcp", ":1")
	wantError(t, "a cancelled dial", err, context.Canceled)
}

func TestClosedListener(t *testing.T) {
	n := New()
	l := listen(t, n, "localhost:0")
	pending, err := n.DialContext(t.Context(), "tcp", l.Addr().String())
	wantError(t, "dial", err, nil)
	wantError(t, "Close", l.Close(), nil)
	wantError(t, "second Close", l.Close(), net.ErrClosed)
	_, err = l.Accept()
	wantError(t, "Accept", err, net.ErrClosed)
	if _, err := pending.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("a connection that was not accepted: %v", err)
	}
	listen(t, n, "localhost:0")
	listen(t, n, l.Addr().String())
}

func TestRoundTrip(t *testing.T) {
	withPair(t, func(t *testing.T, client, server net.Conn) {
		if client.LocalAddr() != server.RemoteAddr() || client.RemoteAddr() != server.LocalAddr() {
			t.Error("the ends disagree about their addresses")
		}
		go func() {
			_, _ = io.Copy(server, server)
			_ = server.Close()
		}()
		began := time.Now()
		_, _ = io.WriteString(client, "ping")
		wantError(t, "CloseWrite", client.(*conn).CloseWrite(), nil)
		if got, err := io.ReadAll(client); string(got) != "ping" || err != nil || time.Since(began) != 2*defaultLatency {
			t.Errorf("got %q, %v after %v", got, err, time.Since(began))
		}
	})
}

func TestLargeWritesDoNotMix(t *testing.T) {
	withPair(t, func(t *testing.T, client, server net.Conn) {
		got := make([]byte, 2*bufferSize+1)
		var writers sync.WaitGroup
		defer writers.Wait()
		for b := range byte(3) {
			writers.Go(func() { _, _ = client.Write(bytes.Repeat([]byte{b}, len(got))) })
		}
		for range 3 {
			if _, err := io.ReadFull(server, got); err != nil || bytes.Count(got, got[:1]) != len(got) {
				t.Errorf("mixed data, or %v", err)
			}
		}
	})
}

func TestDeadlines(t *testing.T) {
	withPair(t, func(t *testing.T, client, server net.Conn) {
		_ = client.SetDeadline(time.Now().Add(time.Second))
		n, err := client.Write(make([]byte, bufferSize+1))
		if !os.IsTimeout(err) || n != bufferSize {
			t.Errorf("a write beyond the buffer: %d, %v", n, err)
		}
		_ = client.SetDeadline(time.Time{})
		time.AfterFunc(time.Hour, func() { _ = client.SetReadDeadline(time.Now()) })
		_, err = client.Read(make([]byte, 1))
		wantError(t, "a deadline that is set during a read", err, os.ErrDeadlineExceeded)
		time.AfterFunc(time.Hour, func() { _ = server.Close() })
		_, err = client.Write([]byte{0})
		wantError(t, "a blocked write whose reader closes", err, syscall.EPIPE)
	})
}

func TestClose(t *testing.T) {
	withPair(t, func(t *testing.T, client, server net.Conn) {
		time.AfterFunc(time.Second, func() { _ = server.Close() })
		_, err := server.Read(make([]byte, 1))
		wantError(t, "Read", err, net.ErrClosed)
		_, err = server.Write([]byte{0})
		wantError(t, "Write", err, net.ErrClosed)
		wantError(t, "SetDeadline", server.SetDeadline(time.Now()), net.ErrClosed)
		wantError(t, "second Close", server.Close(), net.ErrClosed)
		for _, want := range []error{nil, syscall.EPIPE} {
			_, err = client.Write([]byte{0})
			wantError(t, "Write at the other end", err, want)
		}
	})
}
