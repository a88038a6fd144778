package server

import (
	"context"
	"math"
	"math/rand/v2"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/relay"
)

// blockingWrite returns the handler of a blocking command that may wait in the replicated state, such as BLPOP.
func blockingWrite(e *commands.Info) handler {
	return func(s *session, args [][]byte, out reply.Sink) {
		if text := s.refusesWrite(e, args); text != "" {
			out.Error(text)
			return
		}
		s.block(args)
	}
}

// block proposes a blocking command and waits for the reply. The machine of this node writes it, whichever node leads: when it
// applies the command, or later, when there is an element for the client, the timeout passes, or the command is unblocked. If the
// waiting ends without a reply, block closes the connection: client libraries connect again and go on, while an error would end
// many applications.
func (s *session) block(args [][]byte) {
	// A client that had to wait may have disconnected. Its buffered commands can span many batches, so nothing ever clears delayed.
	if s.srv.node.Stopping.Load() || s.delayed && s.conn.ReadAhead() {
		s.hangUp()
		return
	}
	m := s.group.Machine
	s.request++
	answer := s.newOutput(nil)
	done := make(chan struct{})
	w := &fsm.Waiter{
		Origin: s.srv.node.Origin(s.id, s.request),
		Out:    answer,
		Wake:   func() { s.outbox.Fence(); close(done) },
	}
	m.Await(w)
	began := time.Now()
	_, text := s.proposeItem(fsm.Blocking(w.Origin, s.db, args))
	if text == "" {
		m.Sent(w, s.lastWrite().index)
		s.awaitAnswer(w, done)
	}
	answered := m.Leave(w)
	if early := time.Duration(w.TimedOut)*time.Millisecond - time.Since(began); early > 0 {
		// The command has timed out early, because a new leader's clock is ahead. Wait for the rest of the timeout.
		s.wait(&groups.Blocked{End: make(chan groups.Ending, 1)}, early, nil, nil)
	}
	switch {
	case answered:
		s.appendPushes()
		s.out.Append(answer)
	case text != "" && text != errs.Uncertain:
		s.out.Error(text)
	default:
		if !w.Lost {
			s.group.EndInLog(w.Origin)
		}
		s.hangUp()
	}
}

// awaitAnswer waits for the reply to a blocking command, until it is certain that there is none, or until the waiting ends for another
// reason.
func (s *session) awaitAnswer(w *fsm.Waiter, done <-chan struct{}) {
	select {
	case <-done:
	default:
		s.wait(&groups.Blocked{Group: s.group, Origin: &w.Origin, End: make(chan groups.Ending, 1)}, math.MaxInt64, done, nil)
	}
}

// wait sends the replies so far. Then it waits until done is closed, poll returns true, limit has
// passed, another goroutine ends b, or the client disconnects. In the last case it ends the session.
// done and poll may be nil.
func (s *session) wait(b *groups.Blocked, limit time.Duration, done <-chan struct{}, poll func() bool) (why groups.Ending) {
	s.flush()
	s.outbox.Release()
	defer s.outbox.Hold()
	started := time.Now()
	defer func() { s.waited += time.Since(started) }()
	ctx := s.deadline.Begin(limit)
	defer s.deadline.End()
	arrivals := s.events.Arrivals()
	b.Timed = limit < math.MaxInt64
	if b.Group != nil {
		b.Group.AddBlocked(b)
		defer b.Group.RemoveBlocked(b)
	}
	s.blocked.Store(b)
	defer func() {
		s.blocked.Store(nil)
		if why == groups.EndGone {
			s.hangUp() // the client no longer counts as blocked when it sees this
		}
	}()
	if s.pinned {
		s.member.notify(relay.AppendWaiting(nil))
	} else {
		s.srv.blocked.Add(1)
		defer s.srv.blocked.Add(-1)
	}
	var again <-chan time.Time
	if poll != nil {
		ticker := time.NewTicker(waitPoll)
		defer ticker.Stop()
		again = ticker.C
	}
	for {
		select {
		case <-done:
			return groups.EndDone
		case <-again:
			if poll() {
				return groups.EndDone
			}
		case why := <-b.End:
			return why
		case <-arrivals:
			if s.conn.ReadAhead() {
				return groups.EndGone
			}
		case <-ctx.Done():
			if ctx.Err() == context.Canceled {
				return groups.EndGone
			}
			return groups.EndTimeout
		}
	}
}

// deadlines returns how many sessions wait with a timeout on this node only.
func (c *clients) deadlines() int {
	n := 0
	for _, ss := range c.sessions.all() {
		if b := ss.blocked.Load(); b != nil && b.Timed {
			n++
		}
	}
	return n
}

// wantsToWait reports whether XREAD has its option BLOCK.
func wantsToWait(args [][]byte) bool {
	for _, a := range args[1:] {
		switch {
		case command.IsWord(a, "BLOCK"):
			return true
		case command.IsWord(a, "STREAMS"):
			return false
		}
	}
	return false
}

// blockingRead is the handler of a blocking read, such as XREAD BLOCK. It waits on this node only.
func blockingRead(s *session, args [][]byte, out reply.Sink) {
	if text := s.untimed(func() string { return s.awaitLevelAndACL(false) }); text != "" {
		out.Error(text)
		return
	}
	m := s.group.Machine
	answer, done := s.newOutput(nil), make(chan struct{})
	s.pushesInserted = false
	t := &fsm.Tail{Call: fsm.Call{Spec: s.lastEntry.Spec, DB: s.db, Args: args, Out: answer, Then: s.afterRead(s.remembers())},
		Wake: func() { s.outbox.Fence(); close(done) }}
	ms, waits := m.Follow(t, s.group.ClockLag(), rand.Uint64())
	if !waits && t.Call.Refused {
		s.out.RefuseSlot()
		return
	}
	if !waits {
		s.out.Append(answer)
		return
	}
	if s.group.Use.Closed.Load() { // since the command began
		m.RefuseTails()
	}
	limit := time.Duration(math.MaxInt64)
	if ms > 0 && ms < math.MaxInt64/int64(time.Millisecond) {
		limit = time.Duration(ms) * time.Millisecond
	}
	why := s.wait(&groups.Blocked{End: make(chan groups.Ending, 1)}, limit, done, nil)
	switch answered := m.Unfollow(t); {
	case t.Call.Refused:
		s.repeatWith = t.Call.Args // without $, so that no entry is missed
		s.out.RefuseSlot()
	case answered:
		s.appendPushes()
		s.out.Append(answer)
	case why == groups.EndError:
		out.Error(errs.Unblocked)
	default:
		out.NullArray()
	}
}
