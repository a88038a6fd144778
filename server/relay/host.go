package relay

import (
	"bufio"
	"context"
	"encoding/binary"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/redraftdb/redraft/cluster/panics"
)

const (
	openingTimeout = 5 * time.Second
	closingTimeout = time.Second // how long the origin has to close a stream after the member's closing notice
)

// A Session runs the requests of one stream on the member.
type Session interface {
	// Run runs requests until Conn.Next returns false, or the session ends for another reason.
	Run()
	// Unblock ends the wait of the current command, if it is waiting. Unblock itself must not block.
	Unblock(withError bool)
	// Kill ends the session, because the stream has ended. It may be called more than once, and after Run has returned.
	Kill()
}

// A Host serves the connections of origins on a member. The zero Host is ready to use, from any goroutine.
type Host struct {
	// Fatal receives the panics of goroutines that the Host has started. If it is nil, the panic propagates. Set it before the first use.
	Fatal func(error)

	// Snapshots opens a snapshot for an origin that takes a backup. If it is nil, such connections are closed.
	Snapshots OpenFunc

	// Patience is how long an origin waits for a silent member. Values below a second count as one second. The value must be the same on
	// all nodes.
	Patience time.Duration

	interval time.Duration // heartbeat interval; 0 means that it is derived from Patience
	streams  atomic.Int64  // open streams, and connections that have not announced their kind yet

	mu      sync.Mutex
	origins map[origin]map[*Conn]struct{} // the streams of each heartbeat connection
}

// origin identifies a heartbeat connection.
type origin struct {
	node  string
	token uint64
}

// Serve serves a connection until it ends, and closes it. originID is the ID of the node that opened the connection. For a stream, Serve
// calls newSession and runs the session. If newSession returns nil, the stream is declined.
func (h *Host) Serve(originID string, conn net.Conn, newSession func(*Conn) Session) {
	defer func() { _ = conn.Close() }()
	h.streams.Add(1)
	uncount := sync.OnceFunc(func() { h.streams.Add(-1) })
	defer uncount()
	var b [openingSize]byte
	_ = conn.SetReadDeadline(time.Now().Add(openingTimeout)) // if it fails, so does the read
	if _, err := io.ReadFull(conn, b[:]); err != nil || b[0] != version {
		return
	}
	if err := conn.SetReadDeadline(time.Time{}); err != nil {
		return
	}
	o := origin{originID, binary.BigEndian.Uint64(b[2:])}
	if b[1] != kindStream {
		uncount()
	}
	switch b[1] {
	case kindHeartbeat:
		h.answerHeartbeats(o, conn)
	case kindStream:
		h.serveStream(o, conn, newSession)
	case kindSnapshot:
		if h.Snapshots != nil {
			serveSnapshot(conn, int(o.token), h.Snapshots)
		}
	}
}

// Drain waits until the origins have closed their streams, for a second at most. A member that is stopping calls Drain after ending its
// sessions, and before closing the connections. The wait matters because an origin cannot retry its request if it loses the connection
// before it has read the closing notice.
func (h *Host) Drain(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, closingTimeout)
	defer cancel()
	for h.streams.Load() > 0 && ctx.Err() == nil {
		time.Sleep(time.Millisecond)
	}
}

// answerHeartbeats answers the heartbeats of an origin. When they stop, it closes the origin's streams. Otherwise a waiting command could
// pop an element for a client that cannot receive it.
func (h *Host) answerHeartbeats(o origin, conn net.Conn) {
	h.mu.Lock()
	if h.origins == nil {
		h.origins = map[origin]map[*Conn]struct{}{}
	}
	streams := map[*Conn]struct{}{}
	h.origins[o] = streams
	h.mu.Unlock()
	interval := h.interval
	if interval == 0 {
		interval = intervalFor(h.Patience)
	}
	for awaitHeartbeat(conn, interval, originSilence) && sendHeartbeat(conn) {
		// The condition does all the work.
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.origins, o)
	for c := range streams {
		_ = c.Close()
	}
}

func (h *Host) serveStream(o origin, conn net.Conn, newSession func(*Conn) Session) {
	c := &Conn{Conn: conn, requests: make(chan Request, 1), proceed: make(chan struct{}, 1), closing: make(chan struct{})}
	var session Session
	added := h.add(o, c)
	if added {
		defer h.remove(o, c)
		session = newSession(c)
	}
	var reader sync.WaitGroup
	reader.Go(panics.Guard(h.Fatal, func() { c.read(session) }))
	if session != nil {
		session.Run()
	}
	_ = c.Close()
	if c.orderly {
		// The origin closes first: if the socket were closed with unread bytes, TCP might discard the notice.
		_, _ = io.WriteString(conn, noticeClosing)
	}
	reader.Wait()
}

// add adds a stream to those of its heartbeat connection. It returns false if that connection has ended.
func (h *Host) add(o origin, c *Conn) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	streams, ok := h.origins[o]
	if ok {
		streams[c] = struct{}{}
	}
	return ok
}

func (h *Host) remove(o origin, c *Conn) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.origins[o], c)
}

// A Conn is the member's end of a stream. The session gets requests from Next, and writes replies and notices to the Conn as it would to a
// client. Writes have no deadline: the origin reads as fast as its client does, and enforces the output limits.
type Conn struct {
	net.Conn
	requests chan Request
	proceed  chan struct{} // receives a value when the origin answers Confirm
	closing  chan struct{} // closed by Close

	mu      sync.Mutex
	running bool // a request has started, and has not been fully answered
	closed  bool
	orderly bool // no request was running at Close
}

// Next waits for the next request. It returns false if the stream has ended. The session calls Begin before it runs a command.
func (c *Conn) Next() (Request, bool) {
	select {
	case r := <-c.requests:
		return r, true
	case <-c.closing:
		return Request{}, false
	}
}

// Begin reports whether the commands of the request may run. They must not run if the Conn is closed.
func (c *Conn) Begin() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.running = !c.closed
	return c.running
}

// Confirm asks the origin whether a write of the current request is still wanted, and waits for the answer. It returns false if the stream
// ends instead. Confirm sends its question by calling notify. Header.Confirms must be set in the request.
func (c *Conn) Confirm(notify func(notice []byte)) bool {
	notify([]byte(noticeConfirm))
	select {
	case <-c.proceed:
		return true
	case <-c.closing:
		return false
	}
}

// End records that the whole answer to the request, including its Result, has been written.
func (c *Conn) End() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.running = false
}

// Close ends the stream without waiting. Unless it is called between Begin and End, the origin is told that no further request has run, so
// that it can retry its request on another member. Any goroutine may call it.
func (c *Conn) Close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return nil
	}
	c.closed = true
	c.orderly = !c.running
	close(c.closing)
	if c.orderly {
		return c.SetDeadline(time.Now().Add(closingTimeout))
	}
	return c.Conn.Close()
}

// Read implements net.Conn, for code that checks whether the client has left. It returns no bytes, and does not block.
func (c *Conn) Read([]byte) (int, error) {
	select {
	case <-c.closing:
		return 0, io.EOF
	default:
		return 0, syscall.EAGAIN
	}
}

// SetWriteDeadline implements net.Conn, and does nothing.
func (c *Conn) SetWriteDeadline(time.Time) error { return nil }

// read reads frames until the stream ends. session is nil if the stream is declined.
func (c *Conn) read(session Session) {
	r := bufio.NewReader(c.Conn)
	for {
		kind, body, err := readFrame(r)
		if err != nil {
			break
		}
		if session == nil {
			continue
		}
		valid := c.dispatch(session, kind, body)
		if !valid {
			break
		}
	}
	_ = c.Close()
	if session != nil {
		session.Kill()
	}
}

// dispatch passes a frame to the session. It returns false if the frame is invalid.
func (c *Conn) dispatch(session Session, kind byte, body []byte) bool {
	if kind == frameUnblockTimeout || kind == frameUnblockError {
		session.Unblock(kind == frameUnblockError)
		return true
	}
	if kind == frameProceed {
		select {
		case c.proceed <- struct{}{}:
			return true
		default: // no confirmation was requested
			return false
		}
	}
	request, err := parseRequest(body)
	if kind != frameRequest || err != nil {
		return false
	}
	select {
	case c.requests <- request:
		return true
	default: // the session has not taken the previous request yet
		return false
	}
}
