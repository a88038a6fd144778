package link

import (
	"context"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// acceptBacklog is the number of incoming streams of a group that may wait for Accept. Further ones are closed, and Raft dials
// again.
const acceptBacklog = 16

// streamLayer provides the byte streams of one group to the network transport of hashicorp/raft. Close also closes the streams
// that are still open, which ends the goroutines of the transport.
type streamLayer struct {
	link     *Link
	group    int
	admits   func(p Peer, incoming bool) bool // see GuardedStreams
	incoming chan net.Conn
	done     chan struct{} // closed by Close

	mu     sync.Mutex
	closed bool
	conns  map[net.Conn]struct{} // the open streams
}

var _ raft.StreamLayer = (*streamLayer)(nil)

// Streams opens the stream layer of a group. A node that dials a stream for a group without a layer is refused. Each group has one
// stream layer at a time: opening another closes the first. After Link.Close, Streams returns a layer that is already closed.
func (l *Link) Streams(group int) raft.StreamLayer {
	return l.GuardedStreams(group, func(Peer, bool) bool { return true })
}

// GuardedStreams is like Streams, but a stream carries data only while admits accepts its peer. admits is called before each write and
// after each read, and must not wait. For an outgoing stream, the peer's address is the one that was dialed. Group 0's admits function also
// decides who may open a session.
func (l *Link) GuardedStreams(group int, admits func(p Peer, incoming bool) bool) raft.StreamLayer {
	s := &streamLayer{
		link:     l,
		group:    group,
		admits:   admits,
		incoming: make(chan net.Conn, acceptBacklog),
		done:     make(chan struct{}),
		conns:    map[net.Conn]struct{}{},
	}
	l.mu.Lock()
	previous := l.layers[group]
	l.layers[group] = s
	l.mu.Unlock()
	if previous != nil {
		_ = previous.Close()
	}
	if !l.track(s) {
		_ = s.Close()
	}
	return s
}

// layer returns the open stream layer of a group, or nil.
func (l *Link) layer(group int) *streamLayer {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.layers[group]
}

// Accept waits for a stream from an authenticated peer.
func (s *streamLayer) Accept() (net.Conn, error) {
	select {
	case conn := <-s.incoming:
		return conn, nil
	case <-s.done:
		return nil, net.ErrClosed
	}
}

// Addr returns the address at which other nodes reach this one.
func (s *streamLayer) Addr() net.Addr { return s.link.address }

// Dial opens a stream to the same group of the node at address, which may be a result of To. The timeout includes the handshake; if it is
// 0, only the handshake has a time limit.
func (s *streamLayer) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	if s.group < 0 || s.group > maxGroup {
		return nil, errGroupID
	}
	ctx := s.link.ctx
	if timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	_, addr, _ := splitTo(string(address))
	conn, remote, err := s.link.dial(ctx, string(address), purposeRaft, s.group)
	if err != nil {
		return nil, &Error{addr, ErrNotSent, err}
	}
	opened, ok := s.add(conn, Peer{ID: remote.ID, Addr: addr}, true)
	if !ok {
		return nil, &Error{addr, ErrNotSent, errClosed}
	}
	return opened, nil
}

// Close refuses further streams and closes the open ones.
func (s *streamLayer) Close() error {
	s.mu.Lock()
	first := !s.closed
	s.closed = true
	conns := s.conns
	s.conns = nil
	s.mu.Unlock()
	if !first {
		return nil
	}
	close(s.done)
	for conn := range conns {
		_ = conn.Close()
	}
	l := s.link
	l.untrack(s)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.layers[s.group] == s {
		delete(l.layers, s.group)
	}
	return nil
}

// deliver gives an incoming stream to Accept.
func (s *streamLayer) deliver(conn net.Conn, from Peer) {
	accepted, ok := s.add(conn, from, false)
	if !ok {
		return
	}
	select {
	case s.incoming <- accepted:
	default:
		_ = accepted.Close()
	}
}

// add makes conn one of the streams that Close closes. If the layer is closed already, it closes conn and returns false.
func (s *streamLayer) add(conn net.Conn, peer Peer, dialed bool) (net.Conn, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		_ = conn.Close()
		return nil, false
	}
	s.conns[conn] = struct{}{}
	return &stream{Conn: conn, layer: s, peer: peer, dialed: dialed}, true
}

// stream is an open stream of a streamLayer.
type stream struct {
	net.Conn
	layer  *streamLayer
	peer   Peer
	dialed bool // this node dialed, and sends the requests; the other node only answers
}

// StreamBytes returns the bytes of Raft's requests that this node has received and sent since Listen: entries, snapshots,
// heartbeats and votes. Answers and the overhead of TLS do not count.
func (l *Link) StreamBytes() (received, sent int64) { return l.received.Load(), l.sent.Load() }

func (c *stream) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if !c.layer.admits(c.peer, !c.dialed) {
		return 0, errNotAdmitted
	}
	if !c.dialed {
		c.layer.link.received.Add(int64(n))
	}
	return n, err
}

func (c *stream) Write(p []byte) (int, error) {
	if !c.layer.admits(c.peer, !c.dialed) {
		return 0, errNotAdmitted
	}
	n, err := c.Conn.Write(p)
	if c.dialed {
		c.layer.link.sent.Add(int64(n))
	}
	return n, err
}

func (c *stream) Close() error {
	c.layer.mu.Lock()
	delete(c.layer.conns, c.Conn)
	c.layer.mu.Unlock()
	return c.Conn.Close()
}
