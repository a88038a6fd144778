package server

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/forward"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// This file drops the writes of clients that have given up. Such a client closes its connection, and often sends the command again on
// another one. If the first copy still waited for a leader, both would be applied.
//
//  1. A session adds up how long the commands of a batch wait: for a leader, for the node's start, or for a slot that moves. The time in
//     which a leader works on them does not count.
//  2. If that is longer than an election, the commands are overdue. So are those that have arrived behind them.
//  3. Right before each attempt to propose, forward or relay a write, the session calls dropsWrite. If the write is overdue and the
//     connection has ended, the write fails and the session ends.
//
// A client that has closed only its own side looks like one that has left. Step 2 lets it work through an ordinary election.
//
// A pinned session knows neither the client nor how long it has waited before. So if it has waited at all, it leaves step 3 to the origin.

// shortestElectionLimit is the least value of electionLimit. On a busy machine an election takes longer than the timeouts say.
const shortestElectionLimit = 1500 * time.Millisecond

// electionLimit returns how long an ordinary election takes at most: the nodes notice the silence of the leader, and vote up to twice.
func electionLimit(c *config.Config) time.Duration {
	return max(shortestElectionLimit, duration(c.Int("heartbeat-timeout")+2*c.Int("election-timeout")))
}

// leaderWait says how long the commands of a session have waited, and what follows from that.
type leaderWait struct {
	total   time.Duration // of the waits of the present batch
	until   time.Time     // when the last of them ended
	behind  int64         // commands that begin before this offset of the client's input have arrived during a long wait
	overdue bool          // the present batch begins before behind
	dropped bool          // a write was dropped, so no further command runs

	proposal *proposalContext // the last result of beginProposal
}

// noteDelay records that the session has waited from since until now. Waits for several groups may overlap; that time counts once.
func (s *session) noteDelay(since time.Time) {
	w := &s.leaderWait
	if since.Before(w.until) {
		since = w.until
	}
	s.delayed, w.until = true, time.Now()
	w.total += w.until.Sub(since)
}

// noteRequest counts the last request to the cluster as a wait if no leader has answered it, or the leader has changed meanwhile.
// changed is what groups.Copy.NextLeaderChange has returned before the request.
func (s *session) noteRequest(changed <-chan struct{}, o forward.Outcome) {
	if errs.Repeatable(o) || o == forward.Uncertain || core.IsClosed(changed) {
		s.noteDelay(s.deadline.Began())
	}
}

// endRequest ends the request of beginRequest or beginProposal, and calls noteRequest.
func (s *session) endRequest(changed <-chan struct{}, o forward.Outcome) {
	s.deadline.End()
	s.noteRequest(changed, o)
}

// endLeaderWait is called after each batch. It decides whether the next batch is overdue.
func (s *session) endLeaderWait() {
	w := &s.leaderWait
	if w.total == 0 && !w.overdue {
		return
	}
	if w.total > s.srv.node.Settings.ElectionLimit() {
		s.conn.ReadAhead()
		_, w.behind = s.conn.Offsets()
	}
	next, _ := s.conn.Offsets()
	w.total, w.overdue = 0, next < w.behind
}

// isAbandoned reports whether the session must run no further command, because it was killed or has dropped a write.
func (s *session) isAbandoned() bool { return s.leaderWait.dropped || s.killed.Load() }

// dropsWrite reports whether a write must not be sent, because its client has given up. Then the caller answers it with errs.NoLeader, for
// a client that still reads, and the session ends. Nothing may wait between the call and the sending of the write.
func (s *session) dropsWrite() bool {
	w := &s.leaderWait
	switch {
	case s.isAbandoned():
	case w.total == 0 && !w.overdue:
		return false
	case s.pinned:
		if !s.member.confirms || s.member.stream.Confirm(s.member.notify) {
			return false
		}
	case !w.overdue && w.total <= s.srv.node.Settings.ElectionLimit() || !s.conn.hasEnded():
		return false
	default:
		s.srv.node.Log.Log(s.srv.node.Ctx, slog.LevelInfo-1, "a write was dropped, because its client has left while it waited",
			"addr", s.conn.remote)
	}
	w.dropped, s.closing = true, true
	return true
}

// beginProposal is beginRequest for a request that may forward writes. The caller has just called dropsWrite.
func (s *session) beginProposal() context.Context {
	w := &s.leaderWait
	if ctx := s.beginRequest(); w.proposal == nil || w.proposal.Context != ctx {
		w.proposal = &proposalContext{Context: ctx, session: s}
	}
	return w.proposal
}

// A proposalContext is the context of a session's request to core.Cluster.Forward.
type proposalContext struct {
	context.Context
	session *session
	mu      sync.Mutex // a request may go to several groups, each on a goroutine of its own
}

// Began returns when the request began.
func (c *proposalContext) Began() time.Time { return c.session.deadline.Began() }

// Withdrawn is dropsWrite for a frame that the cluster is about to send late, or again.
func (c *proposalContext) Withdrawn() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.session.noteDelay(c.Began())
	return c.session.dropsWrite()
}
