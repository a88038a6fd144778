package relayhost

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/internal/bigbuf"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/internal/router"
	"github.com/redraftdb/redraft/server/push"
	"github.com/redraftdb/redraft/server/relay"
)

// A stream runs the requests of one connection from an origin. It implements relay.Session, and is the connection of its router.Client.
type stream struct {
	host    *Host
	node    *core.Node
	conn    *relay.Conn
	client  *router.Client
	request *router.Request
	serving sync.Mutex // held during a request; others only try to lock it
	killed  atomic.Bool

	copy    *groups.Copy // the copy that the last request used
	release func() bool  // undoes the arrangement that ends the stream when copy is dropped; see adopt

	confirms        bool         // the origin must be asked before a delayed write of the current request is proposed
	reportsProgress bool         // see relay.Header.Progress
	result          relay.Result // the result of the current request so far

	read *router.ReadSet // what the current request has read; nil unless relay.Header.ChecksReads is set
}

func newStream(h *Host, id uint64, conn *relay.Conn) *stream {
	s := &stream{host: h, node: h.cfg.Node, conn: conn, release: func() bool { return false }}
	out := output.New(2, nil)
	outbox := push.NewOutbox(s)
	out.OverLimit = s.overLimit
	out.TakeMemory = s.node.Memory.Take
	out.TakeShort = s.node.Memory.TakeShort
	outbox.Fatal = s.node.Fatal
	s.client = h.cfg.Router.NewClient(id, "", s, out, outbox)
	s.request = s.client.NewRequest(s)
	return s
}

// Run implements relay.Session.
func (s *stream) Run() {
	defer s.host.remove(s)
	defer panics.Catch(s.node.Fatal, nil)
	for s.serveNext() {
	}
	s.release()
	s.Kill()
	s.client.Close()
	s.client.Outbox.Close()
}

// serveNext waits for a request and runs it. It reports whether the stream stays open.
func (s *stream) serveNext() bool {
	request, ok := s.conn.Next()
	defer bigbuf.Free(request.Commands)
	ok = ok && s.serve(&request)
	if ok && len(request.Commands) > bigbuf.Small { // free large buffers: the stream may be idle for a long time
		s.request.Shrink()
		s.result = relay.Result{}
	}
	return ok
}

// Kill implements relay.Session.
func (s *stream) Kill() {
	s.killed.Store(true)
	_ = s.conn.Close()
	s.client.Deadline.Cancel() // after Close, so that a command that was waiting gets no reply
}

// killIfIdle ends the stream unless it is running a request, and reports whether it has ended.
func (s *stream) killIfIdle() bool {
	if s.serving.TryLock() {
		defer s.serving.Unlock()
		s.Kill()
	}
	return s.killed.Load()
}

// endSoon ends the stream as soon as it is idle, or its command is blocked waiting for data.
func (s *stream) endSoon() {
	for !s.killIfIdle() {
		if s.client.Blocked.Load() != nil {
			s.Kill()
		}
		time.Sleep(time.Millisecond)
	}
}

// Unblock implements relay.Session.
func (s *stream) Unblock(withError bool) {
	why, how := groups.EndTimeout, fsm.UnblockTimeout
	if withError {
		why, how = groups.EndError, fsm.UnblockError
	}
	b := s.client.Blocked.Load()
	switch {
	case b == nil:
	case b.Origin == nil:
		b.Finish(why)
	default:
		s.node.Go(func() {
			for s.client.Blocked.Load() == b && !b.Group.TryItem(fsm.Unblock(*b.Origin, how)) {
				time.Sleep(groups.RetryPause)
			}
		})
	}
}

// send sends replies or a notice immediately. An error ends the stream.
func (s *stream) send(b []byte) { _ = s.client.Outbox.WriteReplies(b, func() {}) }

// overLimit reports whether n bytes of waiting output reach the hard limit of normal clients.
func (s *stream) overLimit(n int64) bool {
	hard := s.node.Settings.OutputLimits.Load()[config.NormalClient].Hard
	return hard > 0 && n >= hard
}

// Flush implements router.Conn.
func (s *stream) Flush() {
	out := s.client.Out
	out.Encode()
	switch {
	case s.killed.Load():
	case out.Overflowed || s.Overflows(len(out.Buf)):
		s.send(relay.AppendOverflow(nil))
		s.CutOff()
	case len(out.Buf) > 0:
		if s.reportsProgress { // in front of the replies, because this node may die before the origin has the result
			var progress relay.Result
			s.describeProgress(&progress)
			out.Mark = 0
			out.InsertAtMark(relay.AppendProgress(nil, progress))
		}
		s.send(out.Buf)
	}
	out.Free()
}

// HangUp implements router.Conn.
func (s *stream) HangUp() {
	s.Flush()
	s.Kill()
}

// HasGivenUp implements router.Conn. Only the origin knows whether the client has given up, so HasGivenUp asks it.
func (s *stream) HasGivenUp(bool) bool { return s.confirms && !s.conn.Confirm(s.send) }

// SetWaiting implements router.Conn.
func (s *stream) SetWaiting(waits bool) {
	if waits {
		s.send(relay.AppendWaiting(nil))
	}
}

// Denied implements router.Conn.
func (s *stream) Denied(e *commands.Info, args [][]byte, v acl.Decision) {
	user := s.client.Rights.User
	s.node.LogDenial(core.Denial(e.Name, args, v, "toplevel", user), "addr="+s.client.Addr+" user="+user)
}

// HandOff implements router.Conn. It does nothing, because the stream has its own goroutine.
func (s *stream) HandOff() {}

// Wake implements router.Conn. It does nothing, because the stream never leaves a request in flight.
func (s *stream) Wake() {}

// Arrivals implements router.Conn. No channel is needed, because the stream is killed if the origin disconnects.
func (s *stream) Arrivals() <-chan struct{} { return nil }

// HasLeft implements router.Conn.
func (s *stream) HasLeft() bool { return s.killed.Load() }

// Redirection implements router.Conn. It returns "", because redirecting the client is up to the origin.
func (s *stream) Redirection(*commands.Info, [][]byte) string { return "" }

// Closed implements router.Conn and push.Client.
func (s *stream) Closed() bool { return s.killed.Load() }

// Write implements push.Client.
func (s *stream) Write(b []byte) (int, error) {
	n, err := s.conn.Write(b)
	if err != nil {
		s.Kill()
	}
	return n, err
}

// Overflows implements push.Client.
func (s *stream) Overflows(n int) bool { return s.overLimit(s.client.Outbox.Size() + int64(n)) }

// CutOff implements push.Client.
func (s *stream) CutOff() {
	s.node.Log.Warn("client disconnected: its waiting output exceeds client-output-buffer-limit", "client", s.client.ID,
		"addr", s.conn.RemoteAddr().String())
	s.killed.Store(true)
	s.node.Go(s.Kill) // on another goroutine, because the caller may hold a machine's lock
}
