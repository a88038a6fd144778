package relay

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cluster/panics"
)

const (
	maxIdle     = 256              // idle streams to one member
	idleTimeout = 30 * time.Second // how long an idle stream, or an unused heartbeat connection without streams, stays open
	dialTimeout = 2 * time.Second
	redialPause = 250 * time.Millisecond // pause between attempts to reach a member that has failed
	declineTime = time.Second            // after a member declines a request, other members are preferred for this long
)

var errUnreachable = errors.New("no member of the group can be reached")

// A Pool holds an origin's connections to other nodes. Its methods may be called from any goroutine.
type Pool struct {
	// Fatal receives the panics of goroutines that the Pool has started. If it is nil, the panic propagates. Set it before the first use.
	Fatal func(error)
	// AwaitUsers, if not nil, waits until this node has applied the change of the users at an index; see AppendUsers. A stream delivers
	// nothing meanwhile, and ends after an error. Set it before the first use.
	AwaitUsers func(ctx context.Context, index uint64) error

	dial     func(ctx context.Context, id string) (net.Conn, error)
	interval time.Duration // heartbeat interval
	idleTime time.Duration
	ctx      context.Context // ends with Close
	cancel   context.CancelFunc
	done     sync.WaitGroup

	mu       sync.Mutex
	peers    map[string]*peer
	failedAt map[string]time.Time // when each member last failed, by ID; cleared when it answers again
	declined map[memberGroup]time.Time
}

// memberGroup is a group on a member.
type memberGroup struct {
	member string
	group  int
}

// A peer is the state of a member for the lifetime of one heartbeat connection. The mutex of the Pool protects the fields that change.
type peer struct {
	id      string
	token   uint64
	ready   chan struct{}   // closed when the member has answered the first heartbeat, or the peer has ended before that
	ctx     context.Context // ends with the peer
	cancel  context.CancelFunc
	up      bool
	streams map[*Stream]struct{}
	idle    []*Stream // the oldest first
	usedAt  time.Time

	awaitUsers func(ctx context.Context, index uint64) error // Pool.AwaitUsers
}

// NewPool returns a Pool that opens connections with dial. Each connection must reach Host.Serve on the node with the given ID. patience is
// the members' Host.Patience. The caller must call Close.
func NewPool(patience time.Duration, dial func(ctx context.Context, id string) (net.Conn, error)) *Pool {
	p := &Pool{dial: dial, interval: intervalFor(patience), idleTime: idleTimeout,
		peers: map[string]*peer{}, failedAt: map[string]time.Time{}, declined: map[memberGroup]time.Time{}}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	return p
}

// Close closes all connections, and waits for the goroutines of the Pool.
func (p *Pool) Close() {
	p.mu.Lock()
	p.cancel()
	p.mu.Unlock()
	p.done.Wait()
}

// get returns a stream to the first reachable node in members. Members that have failed or declined recently come last.
func (p *Pool) get(ctx context.Context, group int, members []string) (*Stream, error) {
	var doubtful []string
	for _, id := range members {
		if p.isDoubtful(id, group) {
			doubtful = append(doubtful, id)
		} else if s := p.streamTo(ctx, id); s != nil {
			return s, nil
		}
	}
	for _, id := range doubtful {
		if s := p.streamTo(ctx, id); s != nil {
			return s, nil
		}
	}
	return nil, errUnreachable
}

// isDoubtful reports whether a member has failed and not answered since, or has just declined a request for the group. It tries to reach
// a failed member in the background, so that no client has to wait for that.
func (p *Pool) isDoubtful(id string, group int) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, failed := p.failedAt[id]; failed {
		p.peer(id) // starts a new heartbeat connection, if one is due
		return true
	}
	at, declined := p.declined[memberGroup{id, group}]
	if declined && time.Since(at) > declineTime {
		delete(p.declined, memberGroup{id, group})
		return false
	}
	return declined
}

// decline records that a member has not run a request for a group.
func (p *Pool) decline(id string, group int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.declined[memberGroup{id, group}] = time.Now()
}

// peer returns the peer for a member, and starts one if there is none. It returns nil if the member has just failed, or the Pool is closed.
// The caller holds the mutex.
func (p *Pool) peer(id string) *peer {
	if m := p.peers[id]; m != nil || p.ctx.Err() != nil || time.Since(p.failedAt[id]) < redialPause {
		return m
	}
	m := &peer{id: id, awaitUsers: p.AwaitUsers, token: rand.Uint64(), ready: make(chan struct{}), streams: map[*Stream]struct{}{}, usedAt: time.Now()}
	m.ctx, m.cancel = context.WithCancel(p.ctx)
	p.peers[id] = m
	p.done.Go(panics.Guard(p.Fatal, func() { p.watch(m) }))
	return m
}

// streamTo returns an idle or a new stream to a member, or nil.
func (p *Pool) streamTo(ctx context.Context, id string) *Stream {
	m, s := p.takeIdle(id)
	if m == nil || s != nil {
		return s
	}
	select {
	case <-m.ready:
	case <-ctx.Done():
		return nil
	}
	if !p.isUp(m) {
		return nil
	}
	conn, err := p.open(ctx, m, kindStream)
	if err != nil {
		return nil
	}
	return p.add(m, conn)
}

func (p *Pool) isUp(m *peer) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return m.up
}

// takeIdle returns the peer for a member, and the idle stream that was used last, if there is one that works.
func (p *Pool) takeIdle(id string) (*peer, *Stream) {
	p.mu.Lock()
	defer p.mu.Unlock()
	m := p.peer(id)
	if m == nil {
		return nil, nil
	}
	m.usedAt = time.Now()
	for n := len(m.idle); n > 0; n-- {
		s := m.idle[n-1]
		m.idle = slices.Delete(m.idle, n-1, n)
		if s.works() {
			return m, s
		}
	}
	return m, nil
}

// open dials a connection of the given kind. It gives up when the peer ends.
func (p *Pool) open(ctx context.Context, m *peer, kind byte) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	defer context.AfterFunc(m.ctx, cancel)()
	conn, err := p.dial(ctx, m.id)
	if err != nil {
		return nil, err
	}
	if _, err := conn.Write(opening(kind, m.token)); err != nil {
		_ = conn.Close()
		return nil, err
	}
	return conn, nil
}

// add turns a connection into a stream. It returns nil if the member has failed meanwhile.
func (p *Pool) add(m *peer, conn net.Conn) *Stream {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !m.up {
		_ = conn.Close()
		return nil
	}
	s := newStream(m, conn)
	m.streams[s] = struct{}{}
	p.done.Go(panics.Guard(p.Fatal, func() {
		s.read()
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(m.streams, s)
	}))
	return s
}

// put makes a stream idle, or closes it if there are enough idle ones.
func (p *Pool) put(s *Stream) {
	p.mu.Lock()
	m := s.peer
	keep := m.up && len(m.idle) < maxIdle
	if keep {
		s.idleSince = time.Now()
		m.idle = append(m.idle, s)
	}
	p.mu.Unlock()
	if !keep {
		s.Close()
	}
}

// watch runs the heartbeat connection of a peer. When that ends, it closes the peer's streams.
func (p *Pool) watch(m *peer) {
	conn, err := p.open(p.ctx, m, kindHeartbeat)
	if err != nil {
		p.end(m)
		return
	}
	defer func() { _ = conn.Close() }()
	defer p.end(m)
	defer context.AfterFunc(p.ctx, func() { _ = conn.Close() })()
	ticker := time.NewTicker(p.interval)
	defer ticker.Stop()
	for sendHeartbeat(conn) && awaitHeartbeat(conn, p.interval, memberSilence) && p.answered(m) {
		select {
		case <-ticker.C:
		case <-p.ctx.Done():
			return
		}
	}
}

// answered records that a member has answered a heartbeat, and closes streams that have been idle for too long. If the peer itself has been
// unused for too long, answered drops it and returns false.
func (p *Pool) answered(m *peer) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !m.up {
		m.up = true
		delete(p.failedAt, m.id)
		close(m.ready)
	}
	for len(m.idle) > 0 && time.Since(m.idle[0].idleSince) > p.idleTime {
		m.idle[0].Close() // no client tracks keys on it, so Close calls no callback
		m.idle = slices.Delete(m.idle, 0, 1)
	}
	if len(m.streams) == 0 && time.Since(m.usedAt) > p.idleTime {
		delete(p.peers, m.id)
		return false
	}
	return true
}

// end ends a peer and its streams. The member counts as failed, unless answered has dropped the peer.
func (p *Pool) end(m *peer) {
	p.mu.Lock()
	if p.peers[m.id] == m {
		delete(p.peers, m.id)
		p.failedAt[m.id] = time.Now()
	}
	if !m.up {
		close(m.ready)
	}
	streams := m.streams
	m.up = false
	m.streams = nil
	m.idle = nil
	p.mu.Unlock()
	m.cancel()
	for s := range streams {
		s.Close()
	}
}

// Streams returns the number of open streams, including idle ones.
func (p *Pool) Streams() (n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, m := range p.peers {
		n += len(m.streams)
	}
	return n
}
