// Package network connects the nodes of a cluster in a way that a test can disturb.
package network

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os/exec"
	"slices"
	"sync"
	"time"
)

// Proxy is a network of user-space proxies, one in front of each node. A node announces the address of its proxy,
// which forwards bytes at once, late or not at all. The proxy parses only the first message, in which the dialer
// identifies itself.
//
// A cut holds bytes back. As with TCP, nothing is lost from the middle of a stream. When the cut is healed, the bytes arrive
// late, unless one end has closed the connection in the meantime.
type Proxy struct {
	mu        sync.Mutex
	changed   chan struct{}          // closed and replaced when a link changes, or a connection ends
	links     map[[2]string]Link     // by the IDs of the sender and the receiver
	conns     map[*relay]bool        // the open connections
	listeners []net.Listener         // one for each node
	closed    bool                   // Close was called
	running   sync.WaitGroup         // counts all goroutines
	backend   func(to string) string // where a node really listens
	starter   *thread
}

// Link describes how bytes travel from one node to another. The zero Link forwards them at once.
type Link struct {
	Cut     bool
	CutLong int           // like Cut, once a piece (one read by the proxy) has more than this many bytes; 0 for no limit
	Delay   time.Duration // the delay of each piece
}

// Loss describes which packets from one node to another are dropped. The zero Loss drops none. TCP sends the packets again, so
// the processes see a delay.
type Loss struct {
	Percent    int // the share of packets to drop at random
	LongerThan int // bytes; shorter packets pass
}

// Cut drops every packet.
func Cut() Loss { return Loss{Percent: 100} }

// String returns the loss in a readable form.
func (l Loss) String() string {
	switch {
	case l.Percent == 0:
		return "none"
	case l.LongerThan == 0:
		return fmt.Sprintf("%d%%", l.Percent)
	}
	return fmt.Sprintf("%d%% of those longer than %d bytes", l.Percent, l.LongerThan)
}

// relay is a connection through a proxy.
type relay struct {
	from, to string   // who dialed whom
	in, out  net.Conn // the connections to the dialer and to the target; out is nil until it is dialed
	half     bool     // one end was closed and the other must not notice
	gone     bool     // both ends are closed
}

// touches reports whether one of nodes is an end of the connection.
func (r *relay) touches(nodes []string) bool {
	return slices.Contains(nodes, r.from) || slices.Contains(nodes, r.to)
}

// NewProxy returns a network without nodes. backend returns the address at which a node listens.
func NewProxy(backend func(to string) string) *Proxy {
	return &Proxy{changed: make(chan struct{}), links: map[[2]string]Link{}, conns: map[*relay]bool{},
		backend: backend, starter: newThread()}
}

// Listen accepts connections at addr, and forwards them to the node with the given ID, until Close is called.
func (n *Proxy) Listen(addr, id string) error {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.listeners = append(n.listeners, l)
	n.running.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			n.running.Go(func() { n.serve(conn, id) })
		}
	})
	return nil
}

// Close ends all connections and listeners, and waits for the goroutines.
func (n *Proxy) Close() {
	n.mu.Lock()
	n.closed = true
	for _, l := range n.listeners {
		_ = l.Close()
	}
	for r := range n.conns {
		n.endLocked(r)
	}
	n.signalLocked()
	n.mu.Unlock()
	n.running.Wait()
	n.starter.close()
}

// Start starts the process of a node, which is killed when the current process exits.
func (n *Proxy) Start(_ string, cmd *exec.Cmd) error { return n.starter.start(cmd) }

// Dial connects a client to an address.
func (n *Proxy) Dial(ctx context.Context, addr string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", addr)
}

// Drop imitates packet loss on the link from each of senders to each of receivers. Total loss holds bytes back, and partial loss delays
// them.
func (n *Proxy) Drop(senders, receivers []string, loss Loss) error {
	l := Link{Delay: time.Duration(loss.Percent) * 5 * time.Millisecond}
	if loss.Percent == 100 {
		l = Link{Cut: loss.LongerThan == 0, CutLong: loss.LongerThan}
	}
	n.Set(senders, receivers, l)
	return nil
}

// Set changes the link from each of senders to each of receivers, in that direction only.
func (n *Proxy) Set(senders, receivers []string, l Link) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, a := range senders {
		for _, b := range receivers {
			n.links[[2]string{a, b}] = l
		}
	}
	n.signalLocked()
}

// Heal makes all links forward bytes at once.
func (n *Proxy) Heal() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.links)
	n.signalLocked()
	return nil
}

// Reset closes both ends of all connections to and from the given nodes.
func (n *Proxy) Reset(nodes []string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for r := range n.conns {
		if r.touches(nodes) {
			n.endLocked(r)
		}
	}
}

// CloseDialerSide closes the dialer's end of all connections to and from the given nodes. The other end does not notice: it sees a
// connection that stays open, but silent.
func (n *Proxy) CloseDialerSide(nodes []string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for r := range n.conns {
		if r.touches(nodes) && r.out != nil {
			r.half = true
			_ = r.in.Close()
		}
	}
	n.signalLocked()
}

func (n *Proxy) signalLocked() {
	close(n.changed)
	n.changed = make(chan struct{})
}

func (n *Proxy) endLocked(r *relay) {
	if r.gone {
		return
	}
	r.gone = true
	delete(n.conns, r)
	_ = r.in.Close()
	if r.out != nil {
		_ = r.out.Close()
	}
	n.signalLocked()
}

// serve forwards a connection to a node until the connection ends.
func (n *Proxy) serve(in net.Conn, to string) {
	r := &relay{to: to, in: in}
	n.mu.Lock()
	if n.closed {
		_ = in.Close()
		n.mu.Unlock()
		return
	}
	n.conns[r] = true
	n.mu.Unlock()
	defer n.finish(r)
	hello, from, err := readHello(in)
	if err != nil {
		return
	}
	n.mu.Lock()
	r.from = from
	n.mu.Unlock()
	if !n.pass(r, from, to, 0) {
		return
	}
	out, err := net.DialTimeout("tcp", n.backend(to), time.Second)
	if err != nil {
		return // the node is down, and the dialer finds out
	}
	n.mu.Lock()
	if r.gone {
		_ = out.Close()
	}
	r.out = out
	n.mu.Unlock()
	if _, err := out.Write(hello); err != nil {
		return
	}
	n.running.Go(func() { n.pump(r, to, from, out, in) })
	n.pump(r, from, to, in, out)
}

// piece holds the bytes of one read, and the time at which they may arrive.
type piece struct {
	bytes []byte
	due   time.Time
}

// pump forwards bytes in one direction until either end has closed. The end of a stream is delayed and held back
// like its bytes.
func (n *Proxy) pump(r *relay, from, to string, src, dst net.Conn) {
	pieces := make(chan piece, 64)
	n.running.Go(func() {
		defer close(pieces)
		for {
			buf := make([]byte, 16<<10)
			size, err := src.Read(buf)
			pieces <- piece{buf[:size], time.Now().Add(n.delay(from, to))}
			if err != nil {
				return
			}
		}
	})
	open := true
	for p := range pieces { // drain the channel, or the reader would block
		if !open {
			continue
		}
		time.Sleep(time.Until(p.due))
		open = n.pass(r, from, to, len(p.bytes))
		if !open {
			continue
		}
		if _, err := dst.Write(p.bytes); err != nil {
			open = false
			if n.pass(r, to, from, 0) {
				n.finish(r)
			}
		}
	}
	if open {
		n.finish(r)
	}
}

// delay returns how long bytes take from one node to another.
func (n *Proxy) delay(from, to string) time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.links[[2]string{from, to}].Delay
}

// finish closes a connection after one end has closed, unless the other end must not notice.
func (n *Proxy) finish(r *relay) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !r.half || n.closed {
		n.endLocked(r)
	}
}

// pass waits while the link from one node to another holds back a piece of the given size. It reports whether the connection is
// still open then.
func (n *Proxy) pass(r *relay, from, to string, size int) bool {
	for {
		n.mu.Lock()
		l := n.links[[2]string{from, to}]
		changed := n.changed
		gone := r.gone || n.closed
		n.mu.Unlock()
		switch {
		case gone:
			return false
		case l.Cut, l.CutLong > 0 && size > l.CutLong:
			<-changed
		default:
			return true
		}
	}
}

// readHello reads the first message of a connection between nodes, and returns it with the dialer's node ID. docs/internals/formats/link.md
// describes the message's layout.
func readHello(conn net.Conn) (hello []byte, from string, err error) {
	const head = 4 + 1 + 2 // magic, version, and the length of the rest
	hello = make([]byte, head)
	if _, err := io.ReadFull(conn, hello); err != nil {
		return nil, "", err
	}
	hello = append(hello, make([]byte, binary.BigEndian.Uint16(hello[head-2:]))...)
	if _, err := io.ReadFull(conn, hello[head:]); err != nil {
		return nil, "", err
	}
	rest := hello[head:]
	for _, skip := range []int{1 + 2, 0} { // read two length-prefixed strings: the cluster id, which follows purpose and group, and the node id
		if len(rest) <= skip {
			return nil, "", errors.New("a short hello")
		}
		rest = rest[skip:]
		size := int(rest[0])
		if len(rest) <= size {
			return nil, "", errors.New("a short hello")
		}
		from = string(rest[1 : 1+size])
		rest = rest[1+size:]
	}
	return hello, from, nil
}
