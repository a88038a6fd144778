package memnet

import (
	"context"
	"io"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

const hostAddr = "127.0.0.1:7000"

// hostPair is a connection that the host "a" has dialed, and "b" has accepted.
type hostPair struct {
	*testing.T
	network        *Network
	a, b           *Host
	client, server net.Conn
}

func withHosts(t *testing.T, test func(p hostPair)) {
	synctest.Test(t, func(t *testing.T) {
		n := &Network{}
		p := hostPair{T: t, network: n, a: n.Host("a"), b: n.Host("b")}
		l, err := p.b.Listen(t.Context(), "tcp", hostAddr)
		if err != nil {
			t.Fatal(err)
		}
		p.client, err = p.a.DialContext(t.Context(), "tcp", hostAddr)
		if err != nil {
			t.Fatal(err)
		}
		p.server, err = l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		test(p)
	})
}

func (p hostPair) send(c net.Conn, text string) {
	p.Helper()
	if _, err := io.WriteString(c, text); err != nil {
		p.Fatal(err)
	}
}

// expect reads a text, and checks how long that takes.
func (p hostPair) expect(c net.Conn, text string, after time.Duration) {
	p.Helper()
	began, got := time.Now(), make([]byte, len(text))
	_, err := io.ReadFull(c, got)
	if took := time.Since(began); err != nil || string(got) != text || took != after {
		p.Errorf("got %.20q and the error %v after %v, want %.20q after %v", got, err, took, text, after)
	}
}

func readError(c net.Conn) error {
	_, err := c.Read(make([]byte, 1))
	return err
}

func TestWhenDataArrive(t *testing.T) {
	const lasts = time.Second
	long := strings.Repeat("x", 100<<10)
	for name, c := range map[string]struct {
		fault Fault
		text  string
		after time.Duration
	}{
		"stall":           {Fault{Stall: true}, "x", lasts},
		"cut":             {Fault{From: "a", Cut: true}, "x", 1400 * time.Millisecond}, // 200 + 400 + 800
		"other direction": {Fault{From: "b", Cut: true}, "x", 0},
		"other host":      {Fault{To: "c", Cut: true}, "x", 0},
		"only replies":    {Fault{OnlyReplies: true, Stall: true}, "x", 0},
		"short write":     {Fault{MaxWrite: 2}, "xx", 0},
		"long write":      {Fault{MaxWrite: 2}, "xxx", 1400 * time.Millisecond},
		"delay":           {Fault{Delay: 3 * time.Second}, "x", 3 * time.Second},
		"rate":            {Fault{BytesPerSecond: 200 << 10}, long, 500 * time.Millisecond},
		"refuse":          {Fault{Refuse: true}, "x", 0},
	} {
		t.Run(name, func(t *testing.T) {
			withHosts(t, func(p hostPair) {
				defer time.AfterFunc(lasts, p.network.Inject(c.fault)).Stop()
				p.send(p.client, c.text)
				p.expect(p.server, c.text, c.after)
			})
		})
	}
}

func TestFaultsAddUp(t *testing.T) {
	withHosts(t, func(p hostPair) {
		end := p.network.Inject(Fault{From: "a", Delay: time.Second})
		p.network.Inject(Fault{To: "b", Delay: 2 * time.Second})
		p.send(p.client, "1")
		p.expect(p.server, "1", 3*time.Second)
		end()
		p.send(p.client, "2")
		p.expect(p.server, "2", 2*time.Second)
	})
}

func TestJitterKeepsOrder(t *testing.T) {
	withHosts(t, func(p hostPair) {
		p.network.Inject(Fault{Jitter: time.Second})
		began := time.Now()
		for _, digit := range "0123456789" {
			p.send(p.client, string(digit))
		}
		p.client.Close()
		got, err := io.ReadAll(p.server)
		if took := time.Since(began); err != nil || string(got) != "0123456789" || took == 0 || took > time.Second {
			t.Errorf("got %q and the error %v after %v", got, err, took)
		}
	})
}

func TestDamage(t *testing.T) {
	withHosts(t, func(p hostPair) {
		p.network.Inject(Fault{Damage: "bb"})
		p.send(p.client, "aabb")
		p.expect(p.server, "aacb", 0)
	})
}

func TestDialsUnderFaults(t *testing.T) {
	withHosts(t, func(p hostPair) {
		dial := func(ctx context.Context) error {
			_, err := p.a.DialContext(ctx, "tcp", hostAddr)
			return err
		}
		end := p.network.Inject(Fault{From: "b", Refuse: true})
		wantError(t, "refused", dial(p.Context()), syscall.ECONNREFUSED)
		_, err := p.network.DialContext(p.Context(), "tcp", hostAddr)
		wantError(t, "a dial without a host", err, nil)
		end()

		began := time.Now()
		time.AfterFunc(2*time.Second, p.network.Inject(Fault{From: "b", Cut: true}))
		wantError(t, "after a cut", dial(p.Context()), nil)
		if took := time.Since(began); took != 3*time.Second {
			t.Errorf("the dial took %v, want the third attempt after 3s", took)
		}

		p.b.Close()
		wantError(t, "a process that has ended", dial(p.Context()), syscall.ECONNREFUSED)
		p.network.Inject(Fault{To: "b", Cut: true})
		ctx, cancel := context.WithTimeout(p.Context(), time.Minute)
		defer cancel()
		wantError(t, "a machine that is off", dial(ctx), context.DeadlineExceeded)
	})
}

// TestDataOutliveTheirProcess: the system delivers what a killed process has written, even after a cut.
func TestDataOutliveTheirProcess(t *testing.T) {
	withHosts(t, func(p hostPair) {
		time.AfterFunc(100*time.Millisecond, p.network.Inject(Fault{Cut: true}))
		p.send(p.client, "late")
		p.a.Close()
		p.expect(p.server, "late", firstRetransmission)
		if err := readError(p.server); err != io.EOF {
			t.Errorf("got %v after the data, want EOF", err)
		}
		_, err := p.a.DialContext(p.Context(), "tcp", hostAddr)
		wantError(t, "a dial after Close", err, net.ErrClosed)
		_, err = p.a.Listen(p.Context(), "tcp", "127.0.0.1:0")
		wantError(t, "Listen after Close", err, net.ErrClosed)
	})
}

func TestReset(t *testing.T) {
	withHosts(t, func(p hostPair) {
		p.send(p.client, "lost")
		p.network.Reset("b")
		wantError(t, "read", readError(p.server), syscall.ECONNRESET)
		wantError(t, "read", readError(p.client), syscall.ECONNRESET)
		_, err := io.WriteString(p.client, "x")
		wantError(t, "write", err, syscall.EPIPE)
	})
}

func TestAbandon(t *testing.T) {
	withHosts(t, func(p hostPair) {
		end := p.network.Inject(Fault{To: "b", Cut: true})
		p.network.Abandon("b")
		wantError(t, "the abandoned end", readError(p.server), net.ErrClosed)
		p.send(p.client, "x")
		wantError(t, "SetDeadline", p.client.SetDeadline(time.Now().Add(time.Second)), nil)
		wantError(t, "while the host is away", readError(p.client), os.ErrDeadlineExceeded)
		wantError(t, "SetDeadline", p.client.SetDeadline(time.Time{}), nil)
		end()
		wantError(t, "when the host is back", readError(p.client), syscall.ECONNRESET)
	})
	withHosts(t, func(p hostPair) {
		began := time.Now()
		p.network.Abandon("b")
		if err := readError(p.client); err != io.EOF || time.Since(began) != keepAliveTime {
			t.Errorf("an idle connection got %v after %v", err, time.Since(began))
		}
	})
}
