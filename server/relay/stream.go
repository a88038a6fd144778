package relay

import (
	"bytes"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/redraftdb/redraft/server/resp"
)

const (
	readSize    = 16 << 10  // size of a buffer into which replies are read
	minRead     = 1 << 10   // free bytes that the buffer needs for another read
	maxQueued   = 256 << 10 // bytes of unconsumed replies at which a stream stops reading
	maxCopied   = 64 << 10  // commands of up to this many bytes are copied, so that they share a write with their header
	maxHeldKeys = 1024      // limit on the invalidated keys held until release; beyond it, all keys are invalidated instead
)

// PartKind says what a Part is.
type PartKind byte

// The answer to a request consists of Reply Parts, possibly with Waiting, Question and Progress Parts between replies, and then one Done or Failed.
const (
	Reply    PartKind = iota // Data is a reply, or a piece of one
	Waiting                  // the current command has begun to wait
	Done                     // all replies have been returned; see Result
	Failed                   // see Err
	Question                 // a write has waited for a leader, and the member holds it back until Stream.Proceed or Stream.Close
	Progress                 // WroteAt, Applied and LastTime of Result cover the replies up to the next Part of this kind
)

// A Part is a piece of the answer to a request.
type Part struct {
	Kind   PartKind
	Data   []byte // never modified
	Last   bool   // Data ends a reply
	Result Result
	Err    error // ErrNotRun, ErrLost or ErrOverflow
}

// A Stream is the origin's end of a stream to a member. One goroutine at a time uses it for a request: Send, Next until a Part is Done or
// Failed, and then Client.Release. The stream's own goroutine reads from the connection continuously, so the stream knows when the member
// has closed it.
type Stream struct {
	peer      *peer
	conn      net.Conn
	arrivals  chan struct{}
	frame     frameWriter
	idleSince time.Time // protected by the mutex of the Pool

	mu      sync.Mutex
	hasRoom sync.Cond // signaled when queued has dropped to 0, or err is set
	parts   []Part
	taken   int   // number of parts that Next has returned
	queued  int   // bytes of the parts that Next has not returned
	open    bool  // a request was sent, and Next has not returned its result
	retired bool  // no further requests will be sent
	err     error // why the stream has ended; nil while it works

	// An invalidation must not reach the client before a reply that the member sent earlier. So from the first reply to a request until
	// release, invalidations are held.
	invalidate func(keys [][]byte) // nil if no client tracks keys on this stream
	hasTracked bool                // a client has tracked keys on this stream, so no other client may use it
	holding    bool
	heldKeys   [][]byte
	heldAll    bool
}

func newStream(p *peer, conn net.Conn) *Stream {
	s := &Stream{peer: p, conn: conn, frame: frameWriter{conn: conn}, arrivals: make(chan struct{}, 1)}
	s.hasRoom.L = &s.mu
	return s
}

// Send sends a request. If that fails, Next reports the error. Send may block on the network.
func (s *Stream) Send(h *Header, commands []byte) {
	s.send(h, len(commands), func() { s.frame.write(commands) })
}

// SendCommands is like Send, but for commands that are not encoded yet.
func (s *Stream) SendCommands(h *Header, commands Commands) {
	s.send(h, commands.Size(), func() { s.frame.writeCommands(commands) })
}

// send sends a request whose commands have size bytes.
func (s *Stream) send(h *Header, size int, writeCommands func()) {
	s.frame.buf = slices.Grow(appendRequest(s.frame.buf[:0], h, size), min(size, maxCopied))
	tooLong := size > maxFrame-len(s.frame.buf)
	s.mu.Lock()
	s.open = true
	failed := s.err != nil || s.retired || tooLong
	s.mu.Unlock()
	if !failed {
		writeCommands()
		s.frame.flush()
		failed = s.frame.err != nil
	}
	if cap(s.frame.buf) > readSize {
		s.frame.buf = nil
	}
	if failed { // the request was not sent in full, so the member cannot have run any of it
		s.fail(ErrNotRun)
		s.mu.Lock()
		defer s.mu.Unlock()
		s.err = ErrNotRun
	}
}

// Unblock asks the member to end the wait of the current command, as CLIENT UNBLOCK does. The command still gets a reply.
func (s *Stream) Unblock(withError bool) {
	if withError {
		s.sendEmpty(frameUnblockError)
	} else {
		s.sendEmpty(frameUnblockTimeout)
	}
}

// Proceed answers a Question: the member may propose the write.
func (s *Stream) Proceed() { s.sendEmpty(frameProceed) }

// sendEmpty sends a frame without a body. If that fails, it closes the stream.
func (s *Stream) sendEmpty(kind byte) {
	frame := [frameHeadSize]byte{kind}
	if _, err := s.conn.Write(frame[:]); err != nil {
		s.Close()
	}
}

// Next returns the next Part of the answer. It returns false if no Part has arrived yet; Arrivals then receives a value when one may have
// arrived. Replies that arrived before the stream broke come before the Part that reports the failure.
func (s *Stream) Next() (Part, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.taken == len(s.parts) {
		return Part{Kind: Failed, Err: s.err}, s.err != nil
	}
	p := s.parts[s.taken]
	s.parts[s.taken] = Part{}
	s.taken++
	if s.taken == len(s.parts) {
		s.parts = s.parts[:0]
		s.taken = 0
	}
	s.queued -= len(p.Data)
	if s.queued == 0 {
		s.hasRoom.Signal()
	}
	s.open = s.open && p.Kind != Done
	return p, true
}

// Arrivals returns the channel on which to wait after Next has returned false.
func (s *Stream) Arrivals() <-chan struct{} { return s.arrivals }

// Close closes the stream. The member then treats the client as disconnected. Any goroutine may call it.
func (s *Stream) Close() { s.fail(ErrLost) }

// Member returns the ID of the node at the other end.
func (s *Stream) Member() string { return s.peer.id }

// works reports whether the stream is not known to have ended.
func (s *Stream) works() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err == nil
}

// fail ends the stream, unless it has already ended. The member then forgets the keys that it tracks for the client, so all keys are
// invalidated.
func (s *Stream) fail(err error) {
	s.mu.Lock()
	first := s.err == nil
	if first {
		s.err = err
		s.changed(nil)
		s.hasRoom.Signal()
	}
	s.mu.Unlock()
	if first {
		_ = s.conn.Close()
		s.signal()
	}
}

func (s *Stream) signal() {
	select {
	case s.arrivals <- struct{}{}:
	default:
	}
}

// track sets the function that receives invalidations; nil discards them.
func (s *Stream) track(invalidate func(keys [][]byte)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.invalidate = invalidate
	s.hasTracked = true
}

// tracking reports whether a client is tracking keys on the stream, and whether any client ever has.
func (s *Stream) tracking() (tracksNow, everTracked bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.invalidate != nil, s.hasTracked
}

// retire closes the stream as soon as no request is open.
func (s *Stream) retire() {
	s.mu.Lock()
	s.retired = true
	idle := !s.open
	s.mu.Unlock()
	if idle {
		s.Close()
	}
}

// invalidateAllLater invalidates all keys at the next release.
func (s *Stream) invalidateAllLater() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.heldAll = true
}

// changed passes on or holds an invalidation; nil stands for all keys. The caller holds the mutex.
func (s *Stream) changed(keys [][]byte) {
	switch {
	case s.invalidate == nil:
	case !s.holding:
		s.invalidate(keys)
	case keys == nil || s.heldAll || len(s.heldKeys)+len(keys) > maxHeldKeys:
		s.heldAll = true
		s.heldKeys = nil
	default:
		s.heldKeys = append(s.heldKeys, keys...)
	}
}

// release ends a request, and passes on the invalidations that were held. It closes the stream if the answer is incomplete.
func (s *Stream) release() {
	s.mu.Lock()
	s.holding = false
	if s.heldAll {
		s.changed(nil)
	} else if s.heldKeys != nil {
		s.changed(s.heldKeys)
	}
	s.heldAll = false
	s.heldKeys = nil
	ends := s.open || s.retired
	s.mu.Unlock()
	if ends {
		s.Close()
	}
}

// read reads replies and notices until the stream ends.
func (s *Stream) read() {
	var state incoming
	var buf []byte
	for s.awaitRoom() {
		if len(buf) < minRead {
			buf = make([]byte, readSize) // existing Parts refer to the old buffer
		}
		n, err := s.conn.Read(buf)
		failure := s.receive(&state, buf[:n])
		if failure != nil {
			s.fail(failure)
		} else if err != nil {
			s.fail(ErrLost)
		}
		buf = buf[n:]
	}
}

// awaitRoom waits while too many replies have not been taken. It returns false if the stream has ended.
func (s *Stream) awaitRoom() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.queued >= maxQueued && s.err == nil {
		s.hasRoom.Wait()
	}
	return s.err == nil
}

// incoming is the state of the goroutine that reads.
type incoming struct {
	scanner
	isNotice bool   // the current value is a notice
	notice   []byte // its bytes so far
}

// receive handles bytes from the member. It returns an error if the stream must end.
func (s *Stream) receive(state *incoming, b []byte) error {
	defer s.signal()
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(b) > 0 && s.err == nil {
		if state.between() {
			state.isNotice = b[0] == '>'
		}
		n, ended := state.scan(b)
		switch {
		case state.isNotice:
			state.notice = append(state.notice, b[:n]...)
		case !s.open:
			return ErrLost
		default:
			s.parts = append(s.parts, Part{Kind: Reply, Data: b[:n:n], Last: ended})
			s.queued += n
			s.holding = true
		}
		b = b[n:]
		if state.isNotice && ended {
			if err := s.handleNotice(state.notice); err != nil {
				return err
			}
			state.notice = nil // not reused, because invalidated keys still refer to it
		}
	}
	return nil
}

// handleNotice handles a notice. Notices from later versions are ignored. The caller holds the mutex.
func (s *Stream) handleNotice(notice []byte) error {
	if value, ok := bytes.CutPrefix(notice, []byte(noticeResult)); ok {
		return s.addResult(Done, value)
	}
	if value, ok := bytes.CutPrefix(notice, []byte(noticeProgress)); ok {
		return s.addResult(Progress, value)
	}
	if value, ok := bytes.CutPrefix(notice, []byte(noticeChanged)); ok {
		s.changed(resp.DecodeCommand(value)) // anything but an array of keys gives nil, which stands for all keys
	}
	if value, ok := bytes.CutPrefix(notice, []byte(noticeUsers)); ok {
		return s.awaitUsers(value)
	}
	switch string(notice) {
	case noticeWaiting:
		if s.open {
			s.parts = append(s.parts, Part{Kind: Waiting})
		}
	case noticeConfirm:
		if !s.open {
			return ErrLost
		}
		s.parts = append(s.parts, Part{Kind: Question})
	case noticeClosing:
		return ErrNotRun
	case noticeOverflow:
		return ErrOverflow
	}
	return nil
}

// addResult adds a Part with the Result that a notice has. The caller holds the mutex.
func (s *Stream) addResult(kind PartKind, bulk []byte) error {
	result, err := parseResult(bulk)
	if err != nil || !s.open {
		return ErrLost
	}
	s.parts = append(s.parts, Part{Kind: kind, Result: result})
	return nil
}

// awaitUsers handles noticeUsers. The caller holds the mutex, which is released during the wait.
func (s *Stream) awaitUsers(value []byte) error {
	index, err := strconv.ParseUint(string(bytes.TrimSpace(value)), 10, 64)
	if err != nil {
		return ErrLost
	}
	s.mu.Unlock()
	defer s.mu.Lock()
	s.signal()
	if await := s.peer.awaitUsers; await != nil && await(s.peer.ctx, index) != nil {
		return ErrLost
	}
	return nil
}
