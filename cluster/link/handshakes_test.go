package link

import (
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"testing"
)

// fakeConn is a connection with a given remote address. It records whether it was closed.
type fakeConn struct {
	net.Conn
	addr   netip.Addr
	closed bool
}

func newFakeConn(addr string) *fakeConn {
	return &fakeConn{addr: netip.MustParseAddr(addr)}
}

func (c *fakeConn) RemoteAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(c.addr, 1))
}

func (c *fakeConn) Close() error {
	c.closed = true
	return nil
}

// TestHandshakesFromOneSource: many connections from one source must not cause the connections of a source with few of them to be
// closed.
func TestHandshakesFromOneSource(t *testing.T) {
	t.Parallel()
	for name, attacker := range map[string]func(i int) string{
		"one address":             func(int) string { return "203.0.113.1" },
		"one network of IPv6":     func(i int) string { return fmt.Sprintf("2001:db8::%x:%x", i>>16, i&0xffff) },
		"IPv4 in an IPv6 address": func(int) string { return "::ffff:203.0.113.1" },
		"twenty addresses":        func(i int) string { return fmt.Sprintf("203.0.113.%d", i%20) },
	} {
		h := newHandshakes(100)
		peers := []*fakeConn{newFakeConn("192.0.2.1"), newFakeConn("192.0.2.1"), newFakeConn("2001:db8:1::1")}
		for _, peer := range peers {
			h.add(peer)
		}
		for i := range 100_000 {
			h.add(newFakeConn(attacker(i)))
		}
		for _, peer := range peers {
			if peer.closed {
				t.Errorf("%s: the connection from %v was closed", name, peer.addr)
			}
		}
		if h.count() != 100 {
			t.Errorf("%s: there are %d connections, want 100", name, h.count())
		}
	}
}

// TestHandshakesFromManySources: thousands of addresses open a connection each. The connection from an address that has
// authenticated before must stay open. One from another address may be closed, but only after as many newer ones as the limit
// allows.
func TestHandshakesFromManySources(t *testing.T) {
	t.Parallel()
	h := newHandshakes(100)
	if !h.finish(h.add(newFakeConn("192.0.2.1")), true) {
		t.Error("the only connection was closed")
	}
	h.finish(h.add(newFakeConn("192.0.2.2")), false)
	member, other := newFakeConn("192.0.2.1"), newFakeConn("192.0.2.2")
	pending := h.add(member)
	h.add(other)
	for i := range 10_000 {
		if i < 98 && other.closed {
			t.Fatalf("the connection was closed after only %d newer ones", i)
		}
		h.add(newFakeConn(fmt.Sprintf("10.0.%d.%d", i>>8, i&0xff)))
	}
	if !other.closed {
		t.Error("the connection from an unknown address is still open")
	}
	if member.closed || !h.finish(pending, true) {
		t.Error("the connection from a known address was closed")
	}
	if n := len(h.known); n != 1 {
		t.Errorf("there are %d known addresses, want 1", n)
	}
}

// TestHandshakesModel performs random operations, and compares the connection that is closed with the result of a linear search.
func TestHandshakesModel(t *testing.T) {
	t.Parallel()
	rng := testRand(t)
	for range 200 {
		h := newHandshakes(1 + rng.IntN(30))
		known := map[netip.Addr]bool{}
		var open []*handshake
		for range 500 {
			if len(open) > 0 && rng.IntN(3) == 0 {
				u, authenticated := open[rng.IntN(len(open))], rng.IntN(10) == 0
				if !h.finish(u, authenticated) || h.finish(u, authenticated) {
					t.Fatal("finish must succeed exactly once for an open connection")
				}
				known[u.conn.(*fakeConn).addr] = known[u.conn.(*fakeConn).addr] || authenticated
				open = slices.DeleteFunc(open, func(o *handshake) bool { return o == u })
				continue
			}
			open = append(open, h.add(newFakeConn(fmt.Sprintf("10.0.0.%d", rng.IntN(1+rng.IntN(40))))))
			if len(open) > h.limit {
				i := connToClose(open, known)
				if !open[i].conn.(*fakeConn).closed || h.finish(open[i], false) {
					t.Fatal("add closed another connection than the linear search found")
				}
				open = slices.Delete(open, i, i+1)
			}
			if h.count() != len(open) || len(h.bySize) != len(h.sources) {
				t.Fatalf("there are %d connections in %d sources, want %d connections", h.count(), len(h.sources), len(open))
			}
		}
	}
}

// connToClose finds the connection that add must close, by a linear search, and returns its index.
func connToClose(open []*handshake, known map[netip.Addr]bool) int {
	count := map[netip.Addr]int{}
	for _, u := range open {
		count[u.conn.(*fakeConn).addr]++
	}
	for addr := range count {
		if known[addr] {
			count[addr] -= knownAllowance
		}
	}
	found := 0
	for i, u := range open {
		if count[u.conn.(*fakeConn).addr] > count[open[found].conn.(*fakeConn).addr] {
			found = i
		}
	}
	return found
}

// BenchmarkHandshakes measures add at the limit. A linear search through 4,096 connections took 16 to 37 µs.
func BenchmarkHandshakes(b *testing.B) {
	for _, addresses := range []int{1, 100, 10_000} {
		b.Run(fmt.Sprintf("addresses=%d", addresses), func(b *testing.B) {
			rng := rand.New(rand.NewPCG(1, 1))
			h := newHandshakes(4096)
			for b.Loop() {
				n := rng.IntN(addresses)
				h.add(&fakeConn{addr: netip.AddrFrom4([4]byte{10, 0, byte(n >> 8), byte(n)})})
			}
		})
	}
}
