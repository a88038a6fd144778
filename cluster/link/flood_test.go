package link

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/cluster/memnet"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/identity/authority"
)

// TestPeersDuringFlood: an attacker opens 2,700 connections a second from the address of the peers. Peers with a long round-trip
// time must still be able to connect, whatever the attacker sends.
func TestPeersDuringFlood(t *testing.T) {
	t.Parallel()
	if MaxHandshakes() < 2048 {
		t.Skip("skipped: the limit on open files allows too few unauthenticated connections")
	}
	for _, c := range []struct {
		name   string
		secure bool
		sends  []byte // what the attacker sends on each connection
	}{
		{"silent", false, nil},
		{"silent with TLS", true, nil},
		{"hello without proof", false, (&hello{purpose: purposeCalls, node: "attacker"}).encode()},
		{"garbage", false, []byte("GET / HTTP/1.1\r\n\r\n")},
	} {
		t.Run(c.name, func(t *testing.T) {
			simtest.Run(t, func(t *simtest.T) {
				t.Network = &memnet.Network{}                 // without latency, which would slow the flood down
				t.Cleanup(func() { time.Sleep(time.Second) }) // until delayCopy has passed on the end of each connection
				change := func(*Options) {}
				if c.secure {
					ca := authority.New(t)
					node := testTLS(t, ca, ca, authority.Leaf{Name: "node"})
					change = func(o *Options) { o.TLS = node }
				}
				server := startLink(t, "server", change)
				flood := newConnFlood(t, server.Addr(), c.sends)
				redistest.Eventually(t, "more connections than the limit allows", func() bool { return flood.opened.Load() > floodStart })
				var peers sync.WaitGroup
				for i := range 20 {
					roundTrip := 50 * time.Millisecond
					if i%2 == 1 {
						roundTrip = 200 * time.Millisecond
					}
					peers.Go(func() {
						time.Sleep(time.Duration(i) * 10 * time.Millisecond) // the peers connect at different moments of the flood
						peer := startLink(t, "peer", change, distantPeers(roundTrip))
						if _, err := peer.Call(testContext(t), server.Addr(), 0, 0, nil); err != nil {
							t.Errorf("a peer with a round trip of %v: %v", roundTrip, err)
						}
					})
				}
				peers.Wait()
				flood.stop()
				t.Logf("the attacker opened %d connections in %v", flood.opened.Load(), time.Since(flood.began))
			})
		})
	}
}

// floodStart is how many connections a flood opens at first, as fast as possible.
const floodStart = 2100

// connFlood opens connections to an address: first floodStart of them, then 2,700 a second.
type connFlood struct {
	began  time.Time
	opened atomic.Int64
	end    context.CancelFunc
	ended  chan struct{}
}

// newConnFlood starts a flood. Each connection sends the given bytes. The latest 3,000 connections stay open.
func newConnFlood(t *simtest.T, addr string, sends []byte) *connFlood {
	t.Helper()
	ctx, end := context.WithCancel(t.Context())
	f := &connFlood{began: time.Now(), end: end, ended: make(chan struct{})}
	go f.run(ctx, t.Network, addr, sends)
	t.Cleanup(f.stop)
	return f
}

func (f *connFlood) run(ctx context.Context, network Network, addr string, sends []byte) {
	defer close(f.ended)
	held := make([]net.Conn, 3000)
	leave := func(conn net.Conn) {
		if conn != nil {
			_ = conn.Close()
		}
	}
	defer func() {
		for _, conn := range held {
			leave(conn)
		}
	}()
	ticker := time.NewTicker(10 * time.Millisecond)
	defer ticker.Stop()
	for next, many := 0, floodStart; ; many = 27 {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		for range many {
			conn, err := network.DialContext(ctx, "tcp", addr)
			if err != nil {
				continue
			}
			_, _ = conn.Write(sends)
			f.opened.Add(1)
			leave(held[next])
			held[next] = conn
			next = (next + 1) % len(held)
		}
	}
}

// stop ends the flood, and closes its connections.
func (f *connFlood) stop() {
	f.end()
	<-f.ended
}

// distantPeers adds a round-trip time to the connections that a Link opens. The number of bytes in flight is not limited.
func distantPeers(roundTrip time.Duration) func(*Options) {
	return func(o *Options) {
		o.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			conn, err := o.Network.DialContext(ctx, "tcp", addr)
			if err != nil {
				return nil, err
			}
			near, far := net.Pipe()
			go delayCopy(conn, far, roundTrip/2)
			go delayCopy(far, conn, roundTrip/2)
			time.Sleep(roundTrip / 2) // the rest of the TCP handshake; the listener has already accepted the connection
			return near, nil
		}
	}
}

// delayCopy copies from one connection to the other, and then closes both. It delays all data and the end.
func delayCopy(to, from net.Conn, delay time.Duration) {
	type packet struct {
		bytes []byte
		due   time.Time
	}
	inFlight := make(chan packet, 1024)
	go func() {
		defer close(inFlight)
		for {
			b := make([]byte, 4096)
			n, err := from.Read(b)
			inFlight <- packet{b[:n], time.Now().Add(delay)}
			if err != nil {
				return
			}
		}
	}()
	for p := range inFlight {
		time.Sleep(time.Until(p.due))
		_, _ = to.Write(p.bytes)
	}
	_ = to.Close()
	_ = from.Close()
}
