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
	Group   *Copy           // the group in whose replicated state the command waits; nil if Origin is nil
	Origin  *logitem.Origin // the command's ID in that state; nil if the command waits only on this node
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

// blockedList holds the commands of this node's sessions that wait in the replicated state of one group.
type blockedList struct {
	mu      sync.Mutex
	waiting map[*Blocked]struct{}
}

// AddBlocked records that a session waits for a command in the replicated state of the group. b.Origin must not be nil. Until
// RemoveBlocked, the copy ends the wait if the node leaves the group, or is without a leader for too long.
func (g *Copy) AddBlocked(b *Blocked) {
	g.waiters.blocked.mu.Lock()
	defer g.waiters.blocked.mu.Unlock()
	if g.waiters.blocked.waiting == nil {
		g.waiters.blocked.waiting = map[*Blocked]struct{}{}
	}
	g.waiters.blocked.waiting[b] = struct{}{}
	if g.IsGone() && g.Ctx.Err() != nil { // RemoveGroup may already have ended the other waits
		b.Finish(EndLost)
	}
}

// RemoveBlocked undoes AddBlocked.
func (g *Copy) RemoveBlocked(b *Blocked) {
	g.waiters.blocked.mu.Lock()
	defer g.waiters.blocked.mu.Unlock()
	delete(g.waiters.blocked.waiting, b)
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
