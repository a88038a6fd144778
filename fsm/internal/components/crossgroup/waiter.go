package crossgroup

import (
	"maps"
	"slices"

	"github.com/redraftdb/redraft/fsm/reply"
)

// A Waiter is a client of this node that waits for a part to run. The machine may write to Out between the calls of Await and Leave.
type Waiter struct {
	ID   ID
	Out  reply.Sink // gets one reply for each command of the part
	Wake func()     // called once, under the machine's lock, when there is an Outcome

	outcome  Outcome
	index    uint64 // of the entry with the part; 0 if it is not known yet
	answered int    // how many replies Out has got
}

// An Outcome says what has become of a part.
type Outcome uint8

// The outcomes.
const (
	Unknown Outcome = iota // it is still pending, or this node cannot tell
	Ran                    // the Waiter has all its replies
	Failed                 // the transaction has no effect, because a watched key has changed or its token has been used
	Aborted                // the transaction has no effect, and may be tried again
)

// Await registers a waiter. It must be called before the part is proposed.
func (c *CrossGroup) Await(w *Waiter) {
	c.machine.Lock()
	defer c.machine.Unlock()
	c.waiters[w.ID] = w
}

// Accepted records that the waiter's part is in the entry at index, which this node may not have applied yet.
func (c *CrossGroup) Accepted(w *Waiter, index uint64) {
	c.machine.Lock()
	defer c.machine.Unlock()
	w.index = index
	c.wakeIfMissed(w)
}

// Leave removes a waiter, and returns what is known about its part.
func (c *CrossGroup) Leave(w *Waiter) Outcome {
	c.machine.Lock()
	defer c.machine.Unlock()
	if c.waiters[w.ID] == w {
		delete(c.waiters, w.ID)
	}
	return w.outcome
}

// CommandsLeft returns how many commands have yet to run in the waiter's part, and in the pending parts before it. It returns 0 if the part
// is not pending.
func (c *CrossGroup) CommandsLeft(w *Waiter) (n int) {
	c.machine.RLock()
	defer c.machine.RUnlock()
	s := c.section()
	for t := range s.queue.Pending() {
		p := s.parts[t.ID]
		n += len(p.commands) - p.next
		if t.ID == w.ID {
			return n
		}
	}
	return 0
}

// proposed is called when the current entry has accepted a part.
func (c *CrossGroup) proposed(id ID) {
	if w := c.waiters[id]; w != nil {
		w.index = c.machine.State().Index
	}
}

func (c *CrossGroup) wake(w *Waiter, outcome Outcome) {
	delete(c.waiters, w.ID)
	w.outcome = outcome
	w.Wake()
}

// wakeIfMissed gives up on a waiter if this node has received a snapshot instead of the entries in which commands of its part have run.
func (c *CrossGroup) wakeIfMissed(w *Waiter) {
	if c.waiters[w.ID] != w {
		return
	}
	p := c.section().parts[w.ID]
	hasEnded := p == nil && w.index != 0 && w.index <= c.machine.State().Index
	if hasEnded || (p != nil && p.next != w.answered) {
		c.wake(w, Unknown)
	}
}

func (c *CrossGroup) replaced() {
	c.scratch = nil // the seed may have changed
	c.news.Messages = true
	c.queried.wholesale = true
	for _, id := range slices.SortedFunc(maps.Keys(c.waiters), ID.Compare) {
		c.wakeIfMissed(c.waiters[id])
	}
}

// sink returns the sink for the replies of a part. It discards them if no client of this node waits for them.
func (c *CrossGroup) sink(id ID) reply.Sink {
	if w := c.waiters[id]; w != nil {
		return w.Out
	}
	return reply.Discard
}
