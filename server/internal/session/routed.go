package session

import (
	"log/slog"

	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/router"
)

// routed is a session as package router sees it. It implements router.Conn and router.Receiver.
type routed struct{ s *session }

// Answered implements router.Receiver.
func (r routed) Answered(calls []router.Call) {
	s := r.s
	if s.recorder.countCalls(calls); s.replyMode.silent {
		s.out.Truncate(s.out.Mark)
	}
	s.flushLarge()
}

// HandOff implements router.Conn. While the client waits, others get their turns.
func (r routed) HandOff() { r.s.turnLock.handOff() }

// Wake implements router.Conn.
func (r routed) Wake() { r.s.events.Resume() }

// Flush implements router.Conn.
func (r routed) Flush() { r.s.flush() }

// HangUp implements router.Conn.
func (r routed) HangUp() { r.s.hangUp() }

// Closed implements router.Conn.
func (r routed) Closed() bool { return r.s.life.killed.Load() }

// Arrivals implements router.Conn.
func (r routed) Arrivals() <-chan struct{} { return r.s.events.Arrivals() }

// HasLeft implements router.Conn.
func (r routed) HasLeft() bool { return r.s.conn.HasLeft() }

// GivesUp implements router.Conn.
func (r routed) GivesUp(overdue bool) bool {
	s, node := r.s, r.s.node
	if !overdue || !s.conn.HasEnded() {
		return false
	}
	node.Log.Log(node.Ctx, slog.LevelInfo-1, "a write was dropped, because its client has left while it waited", "addr", s.conn.Remote)
	s.life.closing = true
	return true
}

// SetWaiting implements router.Conn.
func (r routed) SetWaiting(waits bool) {
	if waits {
		r.s.host.blocked.Add(1)
	} else {
		r.s.host.blocked.Add(-1)
	}
}

// Denied implements router.Conn.
func (r routed) Denied(e *commands.Info, args [][]byte, v acl.Decision) {
	r.s.deniedCommand(e, args, v, "toplevel")
}

// Redirection implements router.Conn.
func (r routed) Redirection(e *commands.Info, args [][]byte) string {
	return r.s.redirector.redirectionAfterMove(e, args)
}
