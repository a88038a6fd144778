package server

import (
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/internal/groups"
)

// closeTimes are the times of closeClients. They differ only in tests.
type closeTimes struct {
	quiet  time.Duration // a session ends this long after its last reply
	hurry  time.Duration // this long after closeClients began, a session ends with its next reply
	finish time.Duration // this long after closeClients began, it stops waiting for replies
}

func defaultCloseTimes() closeTimes {
	return closeTimes{quiet: 50 * time.Millisecond, hurry: 500 * time.Millisecond, finish: time.Second}
}

// closeClients ends the sessions before the server closes, each at a moment when its client waits for no reply. Client libraries then
// connect again, and the application does not notice. A client that is disconnected while it waits for a reply reports an error.
//
//  1. A session ends a moment after its last reply, unless its client has sent something. Until then it executes commands as always.
//  2. Clients that never pause are given half a second. Then a session ends as soon as it has sent its replies.
//  3. Commands that wait in the replicated state are dropped there first. Otherwise their clients could be given something that they do
//     not receive.
//  4. A replica is sent the rest of the stream first.
//
// closeClients returns after one second at most, or when the shutdown is aborted, even if sessions are left.
func (s *Server) closeClients() {
	began := time.Now()
	s.node.Stopping.Store(true)
	for s.node.Grace.Err() == nil {
		passed := time.Since(began)
		if passed > s.closeTimes.hurry {
			s.hurrying.Store(true)
		}
		left := s.members.EndIdle()
		for _, ss := range s.sessions.all() {
			if !ss.endIfQuiet(began) {
				left++
			}
		}
		if left == 0 || passed > s.closeTimes.finish {
			return
		}
		for _, g := range s.groups.HostedGroups() {
			if s.node.Cluster() != nil && s.node.Ready.Load() && g.Machine.Waits(s.node.ID, 0) {
				s.node.StartTask(&g.Dropping, func() { g.ProposeOnce(s.closeTimes.finish-passed, fsm.DropWaiting(s.node.ID, 0)) })
			}
		}
		time.Sleep(time.Millisecond)
	}
}

// endIfQuiet ends the session if its client waits for no reply, and has been quiet for long enough. began is when closeClients began.
// It reports whether the session has ended.
func (s *session) endIfQuiet(began time.Time) bool {
	if b := s.client.Blocked.Load(); b != nil && b.Relayed {
		b.Finish(groups.EndLost)
		return false
	} else if b != nil && b.Origin == nil { // it waits on this node only
		s.kill()
		return true
	}
	if s.srv.keeper.wanted.Load() && s.keepIfIdle() {
		return true
	}
	if s.unsent() > 0 {
		return false
	}
	answered := s.srv.node.Stats.Started.Add(time.Duration(s.answered.Load()))
	if min(time.Since(began), time.Since(answered)) < s.srv.closeTimes.quiet && !s.srv.hurrying.Load() {
		return false
	}
	idle := false
	s.turnLock.tryLocked(func() { // unless it executes commands
		used, _ := s.conn.QueryBuffer() // of a command that has not arrived completely
		if idle = used == 0 && !s.conn.received(); idle {
			s.ended.Store(true) // a command that arrives from now on is not executed
		}
	})
	if idle {
		s.kill()
	}
	return idle
}

// batchAnswered is called at the end of each batch while the server stops.
func (s *session) batchAnswered() {
	s.answered.Store(int64(time.Since(s.srv.node.Stats.Started)))
	if s.srv.hurrying.Load() {
		s.closing = true
	}
}
