// Package crossgroup runs this group's parts of the transactions that span several groups. Package agreement decides when each part runs,
// and docs/internals/decisions/cross-group-transactions.md describes the whole protocol.
//
//  1. The client's node, or a member that it relays to, registers a [Waiter] and proposes the part (cmd_part.go). The part's keys are now
//     held: the machine refuses other commands on them (state.Holds).
//  2. The leaders of the groups exchange messages (cmd_messages.go).
//  3. After the items of each entry, the parts that are ready run, one command after the other (run.go). A command on keys of several
//     groups may wait for messages (claim.go, borrow.go).
//  4. The node that has the Waiter passes the replies on. The other nodes discard them, unless the part has a ticket (ticket.go).
//
// A part that is alone, without other participants, is how ordinary items wait for a held key. Parts also carry the commands
// of a pipeline (bundle.go), and commands on all keys (allkeys.go, indexes.go). publish.go and subscribe.go order a transaction among
// messages. cut.go and settle.go are for backups, and history.go and salvage.go for groups that have lost data.
package crossgroup

import (
	"sync/atomic"

	"github.com/redraftdb/redraft/fsm/internal/agreement"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/ownership"
)

// Component declares the component.
func Component() machine.Component {
	return machine.Component{
		Name:     "crossgroup",
		Commands: commands,
		Section: state.Section{
			New:          func(*state.State) any { return newSection() },
			Fields:       []state.Field{{Name: fieldName, Load: load}},
			Freeze:       freeze,
			Loaded:       adoptRules,
			Bytes:        func(st *state.State) int64 { return sectionOf(st).bytes() },
			PassingBytes: func(st *state.State) int64 { return sectionOf(st).partBytes },
		},
		Attach: func(m *machine.Machine) machine.Instance {
			c := &CrossGroup{machine: m, ctx: m.NewContext(), waiters: map[ID]*Waiter{}}
			c.ctx.Access.Nested = true
			return c
		},
	}
}

// An ID identifies a transaction.
type ID = agreement.ID

// CrossGroup is the component's instance.
type CrossGroup struct {
	machine *machine.Machine
	ctx     *machine.Context   // runs the commands of parts
	scratch *keyspace.Database // has the copies for a borrowed command, and is empty otherwise; may be nil
	ran     bool               // a command of a part has run in the current entry

	sharedVersion uint64 // of the shared state when the current entry began

	holdsBackFlushes bool
	settles          bool // the machine belongs to no node, so it gets no shared state

	waiters map[ID]*Waiter
	notify  func(News) // see OnNews; may be nil
	news    News       // of the current entry
	counts  counts

	queried queried
}

// counts are what this node has seen since it started, including entries that it has applied again.
type counts struct {
	finished, aborted atomic.Uint64
	lastBroken        int64 // see Status.LastBroken; guarded by the machine's lock
}

// Of returns m's CrossGroup component.
func Of(m *machine.Machine) *CrossGroup { return machine.Find[*CrossGroup](m) }

// Hooks implements machine.Instance.
func (c *CrossGroup) Hooks() machine.Hooks {
	return machine.Hooks{
		NewTerm:    c.newTerm,
		BeginEntry: c.beginEntry,
		Due:        c.due,
		Expire:     func() { c.section().queue.Expire(c.machine.State().Clock) },
		AfterItems: c.advance,
		Published:  c.published,
		Drain:      c.drain,
		Unfinished: c.unfinished,
		CheckState: c.checkState,
		Replaced:   c.replaced,

		DatabasesChanged: c.databasesChanged,
		Publish:          c.publishQueried,
	}
}

func (c *CrossGroup) section() *section { return sectionOf(c.machine.State()) }

func (c *CrossGroup) newTerm() {
	c.cancelPops()
	c.beginGap()
}

func (c *CrossGroup) beginEntry() {
	c.sharedVersion = c.machine.State().Shared.Version
	c.endGap()
}

func (c *CrossGroup) due() int64 {
	q := c.section().queue
	if q.Len() > 0 && q.Changed() { // an entry has left work for the next one
		return max(1, c.machine.State().Clock)
	}
	return q.Due()
}

// drain implements machine.Hooks.Drain. If a transaction is stuck, waiting for it would only keep other transactions out of the slots.
func (c *CrossGroup) drain(a ownership.Attempt) (drained bool) {
	s, now := c.section(), c.machine.State().Clock
	drained, stuck := true, false
	for t := range s.queue.Pending() {
		if holdsAnyOf(t.Holds, &a.Slots) {
			drained = false
			stuck = stuck || t.IsStuck(now)
		}
	}
	s.draining = 0
	if !drained && !stuck {
		s.draining = a.Number
	}
	return drained
}

func (c *CrossGroup) unfinished() bool {
	q := c.section().queue
	return q.Len() > 0 || q.MessageBytes() > 0
}

// News says what an entry has done that the group's leader must act on.
type News struct {
	Messages  bool // the outboxes have messages, which may be new
	Ended     bool // a part has ended whose client is not waiting at this node
	Broken    int  // how many transactions were dropped that may have run in other groups
	Overdrawn bool // a bundle waits for the item of Readmit

	Resumed    bool // the entry is the first after a change of term, so the other groups need a Comparison
	RolledBack bool // another group has lost a state on which this one depends. That counts in Broken too
}

// OnNews sets the function that is called, under the machine's lock, after each entry that has news.
func (c *CrossGroup) OnNews(notify func(News)) {
	c.machine.Lock()
	defer c.machine.Unlock()
	c.notify = notify
}

func (c *CrossGroup) published() {
	news := c.news
	c.news = News{}
	if news != (News{}) && c.notify != nil {
		c.notify(news)
	}
}

// Status has the figures of a group's transactions.
type Status struct {
	Pending int
	Oldest  int64  // the group's clock when the oldest pending transaction was logged, in ms since the epoch; 0 if there is none
	Age     int64  // how far the group's clock has advanced since then, in ms
	Awaited []int  // the groups from which that transaction needs a message
	Broken  uint64 // how many transactions the group has dropped that may have run in other groups

	// How many parts this node has seen finish and abort since it started.
	Finished, Aborted uint64
	// LastBroken is the group's clock when this node last saw Broken increase, or 0 if it has not since it started.
	LastBroken int64
}

// Status returns the current figures.
func (c *CrossGroup) Status() Status {
	c.machine.RLock()
	defer c.machine.RUnlock()
	s := c.section()
	status := Status{Pending: s.queue.Len(), Broken: s.broken, Finished: c.counts.finished.Load(), Aborted: c.counts.aborted.Load()}
	status.LastBroken = c.counts.lastBroken
	if t := s.queue.Oldest(); t != nil {
		status.Oldest = t.Since()
		status.Age = max(0, c.machine.State().Clock-t.Since())
		status.Awaited = t.Awaited()
	}
	return status
}
