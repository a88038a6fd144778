package server

import (
	"time"

	"github.com/redraftdb/redraft/fsm"
)

// closeTimes holds the timings of closeClients. Only tests change them.
type closeTimes struct {
	quiet  time.Duration // a session ends this long after its last reply
	hurry  time.Duration // from this long after closeClients began, a session ends as soon as it has sent its replies
	finish time.Duration // this long after closeClients began, it stops waiting for replies
}

func defaultCloseTimes() closeTimes {
	return closeTimes{quiet: 50 * time.Millisecond, hurry: 500 * time.Millisecond, finish: time.Second}
}

// closeClients ends the sessions before the server closes. It ends each session at a moment when its client is not waiting for a reply.
// Client libraries then reconnect, and the application does not notice. A client that is disconnected while it waits for a reply would
// report an error.
//
//  1. A session ends a moment after its last reply, unless its client has sent something. Until then it executes commands as usual.
//  2. Clients that never pause are given half a second. Then a session ends as soon as it has sent its replies.
//  3. Blocked commands that wait in the replicated state are removed from it before their sessions end. Otherwise their clients could be
//     assigned an element that they never receive.
//  4. A Redis replica is sent the rest of the replication stream before its session ends.
//
// closeClients returns after one second at most, or when the shutdown is aborted, even if sessions are left.
func (s *Server) closeClients() {
	began := time.Now()
	s.node.Stopping.Store(true)
	for s.node.Grace.Err() == nil {
		elapsed := time.Since(began)
		if elapsed > s.closeTimes.hurry {
			s.sessions.Hurry()
		}
		left := s.relayHost.EndIdle() + s.sessions.EndQuiet(began, s.closeTimes.quiet)
		if left == 0 || elapsed > s.closeTimes.finish {
			return
		}
		for _, g := range s.groups.HostedGroups() {
			if s.node.Cluster() != nil && s.node.Ready.Load() && g.Machine.Waits(s.node.ID, 0) {
				s.node.StartTask(&g.Dropping, func() { g.TryItems(s.closeTimes.finish-elapsed, fsm.DropWaiting(s.node.ID, 0)) })
			}
		}
		time.Sleep(time.Millisecond)
	}
}
