package groups

import (
	"maps"
	"slices"
	"sync"

	"github.com/redraftdb/redraft/fsm/logitem"
)

// Blocked describes what a session waits for. Other goroutines use it to find the command among the blocked commands in the
// replicated state, and to end the waiting.
type Blocked struct {
	Group   *Copy           // in whose replicated state the command waits; nil without origin
	Origin  *logitem.Origin // the ID of the command there; nil if it waits on this node only
	End     chan Ending     // has a capacity of 1; nil if other goroutines cannot end the waiting
	Timed   bool            // there is a timeout
	Relayed bool            // the command waits at a member of its group, to which the session passes on an ending
}

// Ending is the reason why a session stops waiting.
type Ending byte

// The reasons.
const (
	EndDone    Ending = iota // what it waited for has happened
	EndTimeout               // the timeout has passed, or CLIENT UNBLOCK was called
	EndError                 // CLIENT UNBLOCK … ERROR
	EndLost                  // there has been no leader for longer than request-timeout
	EndGone                  // the client has disconnected, or is being disconnected
)

// Finish ends the waiting, unless another goroutine has done so. It does not wait.
func (b *Blocked) Finish(why Ending) {
	select {
	case b.End <- why:
	default: // another goroutine has ended it
	}
}

// blockedList has the commands of this node's sessions that wait in the replicated state of one group.
type blockedList struct {
	mu      sync.Mutex
	waiting map[*Blocked]struct{}
}

// AddBlocked records that a session waits for a command in the replicated state of the group. b must have an origin. Until RemoveBlocked,
// the copy ends the waiting if the node leaves the group, or knows no leader for too long.
func (g *Copy) AddBlocked(b *Blocked) {
	g.waiters.blocked.mu.Lock()
	defer g.waiters.blocked.mu.Unlock()
	if g.waiters.blocked.waiting == nil {
		g.waiters.blocked.waiting = map[*Blocked]struct{}{}
	}
	g.waiters.blocked.waiting[b] = struct{}{}
	if g.IsGone() && g.Ctx.Err() != nil { // RemoveGroup may have ended the others already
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

// endWaiting ends the waiting of all sessions of this node whose commands wait in the replicated state of the group.
func (g *Copy) endWaiting(why Ending) {
	for _, b := range g.waiters.blocked.all() {
		b.Finish(why)
	}
}
