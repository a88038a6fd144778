package groups

import (
	"maps"
	"slices"
	"sync"

	"github.com/redraftdb/redraft/fsm/logitem"
)

// Blocked describes what a session waits for. Other goroutines use it to find the command among the blocked commands in the replicated
// state, and to end the wait.
type Blocked struct {
	Group   *Copy           // the copy in which the command waits; may be nil if Origin is nil
	Origin  *logitem.Origin // the command's ID in the replicated state; nil if the command waits only on this node
	End     chan Ending     // has a capacity of 1; nil if other goroutines cannot end the wait
	Timed   bool            // there is a timeout
	Relayed bool            // the command was relayed to a member of its group and waits there; the session forwards the Ending
}

// Ending is the reason why a session stops waiting.
type Ending byte

// The reasons.
const (
	EndDone    Ending = iota // the awaited event has happened
	EndTimeout               // the timeout has passed, or CLIENT UNBLOCK was called
	EndError                 // CLIENT UNBLOCK … ERROR
	EndLost                  // there has been no leader for longer than request-timeout
	EndGone                  // the client has disconnected, or is being disconnected
)

// Finish ends the wait, unless another goroutine has already done so. It does not block.
func (b *Blocked) Finish(why Ending) {
	select {
	case b.End <- why:
	default: // another goroutine has ended it
	}
}

// blockedList holds the commands of this node's sessions that wait in one copy.
type blockedList struct {
	mu      sync.Mutex
	waiting map[*Blocked]struct{}
}

// listFor returns the list to which a command belongs.
func (w *waiterState) listFor(b *Blocked) *blockedList {
	if b.Origin == nil {
		return &w.readers
	}
	return &w.blocked
}

// AddBlocked records that a session waits in the copy. Until RemoveBlocked, the copy ends the wait if it is without a leader for too long. If
// the command waits in the replicated state, it also does so when the node leaves the group.
func (g *Copy) AddBlocked(b *Blocked) {
	l := g.waiters.listFor(b)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.waiting == nil {
		l.waiting = map[*Blocked]struct{}{}
	}
	l.waiting[b] = struct{}{}
	if g.IsGone() && g.Ctx.Err() != nil { // RemoveGroup may already have ended the other waits
		b.Finish(EndLost)
	}
}

// RemoveBlocked undoes AddBlocked.
func (g *Copy) RemoveBlocked(b *Blocked) {
	l := g.waiters.listFor(b)
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.waiting, b)
}

// all returns the commands in no particular order.
func (l *blockedList) all() []*Blocked {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Collect(maps.Keys(l.waiting))
}

// endWaiting ends the wait of every session on this node whose command waits in the replicated state of the group.
func (g *Copy) endWaiting(why Ending) {
	for _, b := range g.waiters.blocked.all() {
		b.Finish(why)
	}
}
