package server

import (
	"time"

	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/push"
	"github.com/redraftdb/redraft/server/tracking"
)

// replyState holds what has not been sent to the client: replies, and messages that it gets without a request.
type replyState struct {
	out            *output.Buffer // replies that have not been passed to the connection yet
	outbox         *push.Outbox
	turnLock       turnLock // held during a turn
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
	case redirected && r.subscriber.Subscribed():
		r.outbox.Push(m)
	default:
		r.outbox.PushRESP3(m)
	}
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
