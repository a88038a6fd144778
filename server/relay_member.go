package server

import (
	"context"
	"net"
	"slices"
	"time"

	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/relay"
	"github.com/redraftdb/redraft/server/resp"
	"github.com/redraftdb/redraft/server/tracking"
)

// This file runs the commands that other nodes relay to this one. Each stream has a session that is pinned: it runs all commands of a
// request in one group, and answers output.SlotRefusal where another session would look for the right group.
//
// The origin counts the commands, shows them to its monitors, and has the limits for its client. So a pinned session is no client of this
// node: CLIENT commands, pauses, maxclients and the idle timeout do not concern it. It has a goroutine of its own instead of turns in the
// event loop.

// A memberSession is a pinned session with its stream. It implements relay.Session.
type memberSession struct {
	*session
	stream   *relay.Conn
	client   string      // address of the client of the present request
	times    []int64     // execution times of its commands so far, in ns
	refused  bool        // one of its writes or scripts has got output.SlotRefusal
	confirms bool        // its origin decides whether a write that has waited is proposed
	release  func() bool // stops watching for the end of the session's group; nil before the first request
}

// HandleSession serves a connection that the node with the ID from has opened with core.Cluster.DialSession, until it ends.
func (s *Server) HandleSession(from string, conn net.Conn) {
	defer panics.Catch(s.node.Fatal, nil)
	s.relayHost.Serve(from, conn, func(stream *relay.Conn) relay.Session {
		ss := s.sessions.add(func(id uint64) *session {
			if !s.takesRelays() { // under the lock of the list, so that Close finds the session
				return nil
			}
			return s.newPinnedSession(id, stream)
		})
		if ss == nil {
			return nil
		}
		return ss.member
	})
}

// takesRelays reports whether this node runs commands for other nodes now.
func (s *Server) takesRelays() bool { return s.node.ServesClients() && !s.node.Removed.Load() }

func (s *Server) newPinnedSession(id uint64, stream *relay.Conn) *session {
	ss := newSession(s, id, newClientConn(resp.NewConn(stream, &resp.Options{Limits: &s.connLimits})))
	ss.pinned, ss.member = true, &memberSession{session: ss, stream: stream}
	ss.clustered = false // if the client is in cluster mode, its node has made the checks
	return ss
}

// Run implements relay.Session.
func (m *memberSession) Run() {
	if m.srv.node.Fatal != nil {
		defer panics.Catch(m.panicked, nil)
	}
	for request, ok := m.stream.Next(); ok && m.serve(&request); request, ok = m.stream.Next() {
	}
	if m.release != nil {
		m.release()
	}
	m.turnLock.lock()
	defer m.turnLock.unlock()
	m.end()
}

// Kill implements relay.Session.
func (m *memberSession) Kill() { m.kill() }

// Unblock implements relay.Session.
func (m *memberSession) Unblock(withError bool) {
	why, how := groups.EndTimeout, fsm.UnblockTimeout
	if withError {
		why, how = groups.EndError, fsm.UnblockError
	}
	switch b := m.blocked.Load(); {
	case b == nil:
	case b.Origin == nil:
		b.Finish(why)
	default:
		m.srv.node.Go(func() {
			for m.blocked.Load() == b && !b.Group.TryItem(fsm.Unblock(*b.Origin, how)) {
				time.Sleep(groups.RetryPause)
			}
		})
	}
}

// serve runs a request, and reports whether the session goes on. If it declines the request, the origin learns that nothing has run.
func (m *memberSession) serve(request *relay.Request) bool {
	m.turnLock.lock()
	defer m.turnLock.unlock()
	g := m.srv.groups.Hosted(request.Group).Enter()
	defer g.Exit()
	if g == nil || !m.srv.takesRelays() || m.ended.Load() || !m.adoptUser(&request.Header) || !m.stream.Begin() {
		return false
	}
	m.adopt(g, &request.Header)
	m.executeBatch(request.Commands)
	complete := !m.closing && !m.ended.Load()
	if complete {
		m.out.Buf = relay.AppendResult(m.out.Buf, m.result(&request.Header))
	}
	m.answerBatch()
	if !complete || m.killed.Load() {
		return false
	}
	m.stream.End()
	return !m.closing
}

// adoptUser makes the user of a request that of the session, once this node knows as much about users as the origin. It returns false if
// that takes too long, or the user has been deleted since.
func (m *memberSession) adoptUser(h *relay.Header) bool {
	if m.srv.node.Access().Index < h.ACLIndex {
		err := m.srv.node.Cluster().WaitApplied(m.deadline.Begin(core.StateTimeout), core.RootGroup, h.ACLIndex)
		if m.deadline.End(); err != nil {
			return false
		}
	}
	u := m.srv.node.Access().Users.Named(h.User)
	if u == nil || u.Generation() != h.Generation {
		return false
	}
	if !m.authenticated || m.user != h.User || m.generation != h.Generation {
		m.setUser(u, true)
	}
	return true
}

// adopt gives the session the state of the client of a request.
func (m *memberSession) adopt(g *groups.Copy, h *relay.Header) {
	if !h.Watching {
		m.unwatch()
	}
	if g != m.group || m.release == nil {
		m.pinTo(g)
	}
	m.db, m.level, m.client, m.times, m.repeatWith = h.DB, h.Level, h.Addr, m.times[:0], nil
	m.refused, m.confirms, m.leaderWait.total = false, h.Confirms, 0
	m.written = append(m.written[:0], ownWrite{group: g.Number, index: h.WroteAt, behind: h.WroteAt != 0})
	if m.out.Protocol() != h.Protocol {
		m.setProtocol(h.Protocol)
	}
	if m.profile().noTouch != h.NoTouch {
		m.show(func(p *profile) { p.noTouch = h.NoTouch })
	}
	m.adoptTracking(h)
	if m.endMulti(); h.Multi {
		m.beginMulti()
	}
}

// pinTo makes g the group of the session. The session ends when this node gives up its copy, because the origin relies on it for watched
// and tracked keys.
func (m *memberSession) pinTo(g *groups.Copy) {
	if m.release != nil {
		m.release()
	}
	m.untrack()
	m.group, m.release = g, context.AfterFunc(g.Ctx, func() { m.srv.node.Go(m.endSoon) })
}

// endSoon ends the session as soon as it waits for data or has answered its request.
func (m *memberSession) endSoon() {
	for ; !m.killed.Load(); time.Sleep(time.Millisecond) {
		if m.blocked.Load() != nil {
			m.kill()
		}
		m.turnLock.tryLocked(m.kill)
	}
}

// adoptTracking makes the session track as the client of a request does.
func (m *memberSession) adoptTracking(h *relay.Header) {
	if t := m.tracks; t != nil {
		dropped := func(prefix string) bool { _, found := slices.BinarySearch(h.Prefixes, prefix); return !found }
		if !h.Tracks || t.Bcast != h.Broadcast || slices.ContainsFunc(t.Prefixes, dropped) {
			m.untrack()
		}
	}
	if !h.Tracks {
		return
	}
	// Without CLIENT CACHING, OPTIN remembers nothing.
	o := tracking.Options{Bcast: h.Broadcast, NoLoop: h.NoLoop, OptIn: !h.Broadcast && !h.Remember}
	if m.tracks == nil || m.tracks.Options != o || len(m.tracks.Prefixes) != len(h.Prefixes) {
		m.outbox.Enable()
		m.tracks = m.srv.node.Tracking.Enable(groupReceiver{receiver{m.session}, m.group}, o, h.Prefixes)
	}
}

// groupReceiver is the receiver of a pinned session that tracks.
type groupReceiver struct {
	receiver
	group *groups.Copy
}

// Wants implements tracking.Filter. The client hears of other groups from other members.
func (r groupReceiver) Wants(key []byte) bool { return r.group.Owns(int(command.Slot(key))) }

// result returns the result of the request that has just run.
func (m *memberSession) result(h *relay.Header) relay.Result {
	r := relay.Result{WroteAt: m.lastWrite().index, Dropped: m.group.Ctx.Err() != nil, Delayed: m.leaderWait.total > 0, Times: m.times}
	r.Applied, _ = m.group.Machine.Applied()
	if m.repeatWith != nil {
		r.RepeatWith = resp.AppendCommand(nil, m.repeatWith)
	}
	if h.Copies {
		m.srv.leaders.AskMembers()
		r.Local, r.Replicas = m.group.LocalCopies(h.WroteAt), m.group.ReplicasWith(h.WroteAt)
	}
	return r
}

// leavesRefusal is called after a write or a script was refused. It reports whether repeating it is left to the client's node.
func (s *session) leavesRefusal() bool {
	if s.pinned {
		s.member.refused = true
	}
	return s.pinned
}

// followsRefusal reports whether a write or a script must be refused because an earlier one of the same request was. Otherwise it would run
// before that one. A request takes several steps if one of its scripts is tried as a read, or if users change meanwhile.
func (s *session) followsRefusal() bool { return s.pinned && s.member.refused }

// notify sends a notice to the origin at once. No replies may be waiting to be sent before it. An error ends the stream.
func (m *memberSession) notify(notice []byte) { _ = m.outbox.WriteReplies(notice, func() {}) }

// clientAddr returns the address of the client whose command is running.
func (s *session) clientAddr() string {
	if s.pinned {
		return s.member.client
	}
	return s.conn.remote
}
