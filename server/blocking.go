package server

import (
	"context"
	"math"
	"math/rand/v2"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/relay"
)

// blockedState describes what a session waits for. Other goroutines use it to find the command among the blocked commands in the
// replicated state, and to end the waiting.
type blockedState struct {
	group   *group          // in whose replicated state the command waits; nil without origin
	origin  *logitem.Origin // the ID of the command there; nil if it waits on this node only
	end     chan ending     // has a capacity of 1; nil if other goroutines cannot end the waiting
	timed   bool            // there is a timeout
	relayed bool            // the command waits at a member of its group, to which the session passes on an ending
}

// ending is the reason why a session stops waiting.
type ending byte

const (
	endDone    ending = iota // what it waited for has happened
	endTimeout               // the timeout has passed, or CLIENT UNBLOCK was called
	endError                 // CLIENT UNBLOCK … ERROR
	endLost                  // there has been no leader for longer than request-timeout
	endGone                  // the client has disconnected, or is being disconnected
)

func (b *blockedState) finish(why ending) {
	select {
	case b.end <- why:
	default: // another goroutine has ended it
	}
}

// blockingWrite returns the handler of a blocking command that may wait in the replicated state, such as BLPOP.
func blockingWrite(e *commandInfo) handler {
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
	if s.srv.stopping.Load() || s.delayed && s.conn.ReadAhead() {
		s.hangUp()
		return
	}
	m := s.group.machine
	s.request++
	answer := s.newOutput(nil)
	done := make(chan struct{})
	w := &fsm.Waiter{
		Origin: s.srv.origin(s.id, s.request),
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
		s.wait(&blockedState{end: make(chan ending, 1)}, early, nil, nil)
	}
	switch {
	case answered:
		s.appendPushes()
		s.out.append(answer)
	case text != "" && text != errUncertain:
		s.out.Error(text)
	default:
		if !w.Lost {
			s.group.endInLog(w.Origin)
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
		s.wait(&blockedState{group: s.group, origin: &w.Origin, end: make(chan ending, 1)}, math.MaxInt64, done, nil)
	}
}

// wait sends the replies so far. Then it waits until done is closed, poll returns true, limit has
// passed, another goroutine ends b, or the client disconnects. In the last case it ends the session.
// done and poll may be nil.
func (s *session) wait(b *blockedState, limit time.Duration, done <-chan struct{}, poll func() bool) (why ending) {
	s.flush()
	s.outbox.Release()
	defer s.outbox.Hold()
	started := time.Now()
	defer func() { s.waited += time.Since(started) }()
	ctx := s.deadline.Begin(limit)
	defer s.deadline.End()
	arrivals := s.events.Arrivals()
	b.timed = limit < math.MaxInt64
	s.blocked.Store(b)
	defer func() {
		s.blocked.Store(nil)
		if why == endGone {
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
			return endDone
		case <-again:
			if poll() {
				return endDone
			}
		case why := <-b.end:
			return why
		case <-arrivals:
			if s.conn.ReadAhead() {
				return endGone
			}
		case <-ctx.Done():
			if ctx.Err() == context.Canceled {
				return endGone
			}
			return endTimeout
		}
	}
}

// deadlines returns how many sessions wait with a timeout on this node only.
func (c *clients) deadlines() int {
	n := 0
	for _, ss := range c.sessions.all() {
		if b := ss.blocked.Load(); b != nil && b.timed {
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
	m := s.group.machine
	answer, done := s.newOutput(nil), make(chan struct{})
	s.pushesInserted = false
	t := &fsm.Tail{Call: fsm.Call{Spec: s.lastEntry.spec, DB: s.db, Args: args, Out: answer, Then: s.afterRead(s.remembers())},
		Wake: func() { s.outbox.Fence(); close(done) }}
	ms, waits := m.Follow(t, s.group.clockLag(), rand.Uint64())
	if !waits && t.Call.Refused {
		s.out.RefuseSlot()
		return
	}
	if !waits {
		s.out.append(answer)
		return
	}
	if s.group.use.closed.Load() { // since the command began
		m.RefuseTails()
	}
	limit := time.Duration(math.MaxInt64)
	if ms > 0 && ms < math.MaxInt64/int64(time.Millisecond) {
		limit = time.Duration(ms) * time.Millisecond
	}
	why := s.wait(&blockedState{end: make(chan ending, 1)}, limit, done, nil)
	switch answered := m.Unfollow(t); {
	case t.Call.Refused:
		s.repeatWith = t.Call.Args // without $, so that no entry is missed
		s.out.RefuseSlot()
	case answered:
		s.appendPushes()
		s.out.append(answer)
	case why == endError:
		out.Error(errUnblocked)
	default:
		out.NullArray()
	}
}
