package session

import (
	"time"

	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/internal/router"
)

// This file ends sessions without losing an element. A blocking pop is served by whichever entry comes first, so closing its connection does
// not stop it. Instead, dismiss ends the wait through the log. The client gets the element if there is one, and is disconnected then.
//
// The session sets lifecycle.popping first, and then looks at lifecycle.ended. dismiss does the opposite. So one of the two notices the other.

// dismiss ends a session without blocking. From now on, the client gets no message, and no command starts. Any goroutine may call it.
func (s *session) dismiss() {
	wasEnded := s.life.ended.Swap(true)
	switch {
	case !s.life.popping.Load():
		s.killSoon()
	case !wasEnded:
		s.endWait()
		time.AfterFunc(s.node.Settings.RequestTimeout(), s.kill) // the group may have no leader, or the client may not read
	}
}

// endWait ends the session's wait as a timeout would, if it is waiting. It does not block.
//
// It ends each wait only once. A relayed command tells its member, and then waits again for the answer. Ending that too would make it spin.
func (s *session) endWait() {
	b := s.client.Blocked.Load()
	if b == nil {
		return
	}
	previous := s.life.endedWait.Swap(b)
	switch {
	case previous == b:
	case b.Origin == nil:
		b.Finish(groups.EndTimeout)
	default:
		b.Group.EndInLog(*b.Origin)
	}
}

// beginPop must be called before a blocking command starts. It returns false if the command must not start.
func (s *session) beginPop(e *commands.Info) bool {
	if e.Route == commands.AsBlockingWrite {
		s.life.popping.Store(true)
	}
	return !s.life.ended.Load()
}

// dropTimeout removes the null with which endWait has answered a call, because the command's timeout has not passed.
func (s *session) dropTimeout(call *router.Call) {
	isDismissed := s.life.popping.Load() && s.life.ended.Load()
	isPop := call.Info != nil && call.Route == commands.AsBlockingWrite
	if isDismissed && isPop && output.IsNull(s.out.Buf[s.out.Mark:]) {
		s.out.Truncate(s.out.Mark)
	}
}

// endPop is called when the replies of a batch have been sent.
func (s *session) endPop() {
	if s.life.popping.Load() {
		s.life.popping.Store(false)
		s.life.closing = s.life.closing || s.life.ended.Load()
	}
}

// dismissTimeout is how long CLIENT KILL waits for blocking pops to end.
const dismissTimeout = time.Second

// awaitDismissed disconnects sessions that were dismissed. It waits for their blocking pops, so that they do not get what the caller pushes
// next. caller is nil if it is a client of another node.
func awaitDismissed(caller *session, others []*session) {
	giveUpAt := time.Now().Add(dismissTimeout)
	for _, other := range others {
		for other.life.popping.Load() && !other.life.killed.Load() && time.Now().Before(giveUpAt) {
			if caller != nil {
				caller.turnLock.handOff()
			}
			time.Sleep(time.Millisecond)
		}
		other.kill()
	}
}
