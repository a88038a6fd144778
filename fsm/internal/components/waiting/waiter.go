package waiting

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/blocked"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
)

// A Waiter is a client of this node that waits for the answer to a blocking command. The machine may write the answer to Out
// between the calls of Await and Leave.
type Waiter struct {
	Origin logitem.Origin
	Out    reply.Sink
	Wake   func() // called once, under the machine's lock, after the answer has been written or Lost has been set
	// Lost is set if there will be no answer, because an entry has ended the wait, or because this node cannot know the answer. It
	// may be read after Leave.
	Lost bool
	// TimedOut is the command's timeout in ms if the command has timed out by the clock of the log, and 0 otherwise. It may be read
	// after Leave.
	TimedOut int64

	timeout  int64  // of the command, in ms; 0 for none
	index    uint64 // of the command's entry; 0 if it is not known yet
	blocked  bool   // the command is in call.State.Blocked
	answered bool
}

// Await registers a waiter. It must be called before the command is proposed.
func (w *Waiting) Await(waiter *Waiter) {
	w.machine.Lock()
	defer w.machine.Unlock()
	w.waiters.add(waiter)
}

// Sent records that the waiter's command is part of the entry at index, which this node may not have applied yet.
func (w *Waiting) Sent(waiter *Waiter, index uint64) {
	w.machine.Lock()
	defer w.machine.Unlock()
	waiter.index = index
	w.waiters.failMissed(waiter, w.machine.State().Index)
}

// Leave removes a waiter, and reports whether the reply has been written.
func (w *Waiting) Leave(waiter *Waiter) (answered bool) {
	w.machine.Lock()
	defer w.machine.Unlock()
	w.waiters.remove(waiter)
	return waiter.answered
}

// OnAway sets the function that is called when the commands of this node's clients are no longer served. They are served again after
// NodeReturned. The function is called under the machine's lock. It must be set before the first Await.
func (w *Waiting) OnAway(f func()) { w.waiters.away = f }

// OnUnawaited sets the function that is called when a command begins to wait and has no Waiter on this node: its client is on another node,
// or has left. The function is called under the machine's lock.
func (w *Waiting) OnUnawaited(f func(logitem.Origin)) { w.waiters.unawaited = f }

// waiters are the registered waiters of this node.
type waiters struct {
	all      []*Waiter
	byOrigin map[logitem.Origin]*Waiter
	// See OnAway and OnUnawaited.
	away      func()
	unawaited func(logitem.Origin)
}

// checkAway calls the OnAway function if this node has waiting clients and is marked as away.
func (l *waiters) checkAway(commands *blocked.Commands) {
	if len(l.all) > 0 && l.away != nil && commands.IsAway(l.all[0].Origin.Node, l.all[0].Origin.Incarnation) {
		l.away()
	}
}

func (l *waiters) add(w *Waiter) {
	if l.byOrigin == nil {
		l.byOrigin = map[logitem.Origin]*Waiter{}
	}
	l.byOrigin[w.Origin] = w
	l.all = append(l.all, w)
}

func (l *waiters) remove(w *Waiter) {
	if i := slices.Index(l.all, w); i >= 0 {
		l.all = slices.Delete(l.all, i, i+1)
		delete(l.byOrigin, w.Origin)
	}
}

// sink returns the sink for the answer to an origin. It discards the answer if the client is not on this node.
func (l *waiters) sink(o logitem.Origin) reply.Sink {
	if w := l.byOrigin[o]; w != nil {
		return w.Out
	}
	return reply.Discard
}

// began records that a command has begun to wait. now is the current time in ms.
func (l *waiters) began(c *blocked.Command, now int64) {
	w := l.byOrigin[c.Origin]
	if w == nil {
		if l.unawaited != nil {
			l.unawaited(c.Origin)
		}
		return
	}
	w.blocked = true
	if c.Deadline != 0 {
		w.timeout = c.Deadline - now
	}
}

// answered wakes the waiter of an origin, if there is one, after its answer has been written.
func (l *waiters) answered(o logitem.Origin) {
	if w := l.byOrigin[o]; w != nil {
		l.wake(w)
	}
}

func (l *waiters) wake(w *Waiter) {
	l.remove(w)
	w.answered = true
	w.Wake()
}

// lost wakes the waiter of an origin, if there is one, because there will be no answer.
func (l *waiters) lost(o logitem.Origin) {
	if w := l.byOrigin[o]; w != nil {
		l.giveUp(w)
	}
}

func (l *waiters) giveUp(w *Waiter) {
	l.remove(w)
	w.Lost = true
	w.Wake()
}

// failMissed gives up on a waiter if this node has missed the answer: it has received a snapshot instead of the entry
// in which the command was answered. appliedIndex is the index of the last entry that the state contains.
func (l *waiters) failMissed(w *Waiter, appliedIndex uint64) {
	if w.index != 0 && w.index <= appliedIndex && !w.blocked && !w.answered && !w.Lost {
		l.giveUp(w)
	}
}

// restored updates the waiters after a snapshot has replaced the state. next is the new state.
func (l *waiters) restored(next *state.State) {
	for _, w := range slices.Clone(l.all) {
		wasBlocked := w.blocked
		w.blocked = next.Blocked.Of(w.Origin) != nil
		if wasBlocked && !w.blocked {
			w.index = next.Index
		}
		l.failMissed(w, next.Index)
	}
	l.checkAway(next.Blocked)
}
