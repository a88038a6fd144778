package server

import (
	"slices"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/push"
	"github.com/redraftdb/redraft/server/tracking"
)

// replyState holds what has not been sent to the client: replies, and messages that it gets without a request.
type replyState struct {
	out            *output.Buffer // replies that have not been passed to the connection yet
	mark           int            // offset in out of the replies of the current command or read batch; see insertPushesAtMark
	outbox         *push.Outbox
	pushesInserted bool        // messages that precede the current part of a read batch are already in front of its replies
	shouldFlush    func() bool // reports whether replies must be sent before more reads are executed
	turnLock       turnLock    // held during a turn
	slow           slowReader
	softLimitSince time.Time // since when the waiting output has been at the soft limit; only Server.tick uses it
}

// receiver is a session as the packages push, pubsub and tracking see it: a client that gets messages without asking for them.
type receiver struct{ *session }

// Write implements push.Client.
func (r receiver) Write(b []byte) (int, error) {
	n, err := r.conn.Write(b)
	if err != nil {
		r.Disconnect() // resp.Conn closes the connection of a client that does not read, and then the event loop has no events for it
	}
	return n, err
}

// Closed implements push.Client.
func (r receiver) Closed() bool { return r.killed.Load() }

// Overflows implements push.Client.
func (r receiver) Overflows(n int) bool { return r.overLimit(r.waiting() + int64(n)) }

// CutOff implements push.Client.
func (r receiver) CutOff() { r.srv.node.Go(r.cutOff) }

// Push implements pubsub.Client.
func (r receiver) Push(m *push.Message) {
	if r.srv.node.ClusterMap().IsSpread() {
		r.srv.groups.Delivered.Add(1)
	}
	r.outbox.Push(m)
}

// Disconnect implements pubsub.Client.
func (r receiver) Disconnect() {
	if !r.killed.Load() {
		r.killSoon()
	}
}

// ID implements tracking.Session.
func (r receiver) ID() uint64 { return r.id }

// Invalidate implements tracking.Session.
func (r receiver) Invalidate(m *push.Message, redirected bool) {
	switch {
	case r.pinned: // for the origin, which tells it from replies by its type
		r.outbox.PushBytes(m.Bytes(true))
	case redirected && r.subscriber.Subscribed():
		r.outbox.Push(m)
	default:
		r.outbox.PushRESP3(m)
	}
}

// appendPushes writes the messages that precede the next reply.
func (r *replyState) appendPushes() {
	if r.outbox.Active() {
		r.out.Writer.WriteRaw(r.outbox.Take())
		r.mark = len(r.out.Buf)
	}
}

// insertPushesAtMark inserts the messages that have arrived before the replies since mark. It is called with the
// machine's lock held.
func (r *replyState) insertPushesAtMark() {
	b := r.outbox.Take()
	r.out.Buf = slices.Insert(r.out.Buf, r.mark, b...)
	r.mark += len(b)
}

// insertPushes inserts the messages pushed so far before the replies of a read batch. They precede all reads of the batch.
// Later messages follow the replies.
func (r *replyState) insertPushes(*fsm.Call) {
	if !r.pushesInserted {
		r.pushesInserted = true
		r.insertPushesAtMark()
	}
}

// newOutput returns an output for replies to the client. It appends to buf and observes the hard limit.
func (r *replyState) newOutput(buf []byte) *output.Buffer {
	out := output.New(r.out.Protocol(), buf)
	out.OverLimit = r.out.OverLimit
	return out
}

// completeReplies returns the replies in out. If they exceed the hard limit they are incomplete. Then it returns an error instead, the
// next flush ends the session, and the client does not learn the result of the command.
func (r *replyState) completeReplies(out *output.Buffer) (replies []byte, text string) {
	if out.Overflowed {
		r.out.Overflowed = true
		return nil, errs.Uncertain
	}
	return out.Buf, ""
}

// setProtocol changes the version of the protocol. Messages in the old version are sent first, except within EXEC, whose reply
// they would interrupt: there they wait.
func (s *session) setProtocol(version int) {
	s.out.Writer.WriteRaw(s.outbox.SetProtocol(version, !s.inMulti))
	if !s.inMulti && s.outbox.Active() {
		s.flush()
	}
	s.out.SetProtocol(version)
}

// receiver returns the receiver of a session, or nil if there is no session with this ID.
func (c *clients) receiver(id uint64) tracking.Session {
	if ss := c.sessions.get(id); ss != nil {
		return receiver{ss}
	}
	return nil
}
