package crossgroup

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/blocked"
	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/fsm/internal/agreement"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/components/feed"
	"github.com/redraftdb/redraft/fsm/internal/components/messages"
	"github.com/redraftdb/redraft/fsm/internal/components/tickets"
	"github.com/redraftdb/redraft/fsm/internal/components/transactions"
	"github.com/redraftdb/redraft/fsm/internal/components/waiting"
	"github.com/redraftdb/redraft/fsm/internal/headroom"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/reply"
)

// advance runs the parts that have become ready in this entry.
func (c *CrossGroup) advance() {
	st := c.machine.State()
	q := c.section().queue
	c.wakeIfShared()
	if q.Changed() {
		c.ran = false
		q.Advance(host{c, feed.Of(c.machine), tickets.Of(c.machine)}, st.Clock)
		c.section().publishHolds(st)
		c.ctx.End()
	}
	c.news.Messages = q.TakePosted()
}

// host implements agreement.Host.
type host struct {
	*CrossGroup
	feed    *feed.Feed
	tickets *tickets.Tickets
}

// Check implements agreement.Host.
func (h host) Check(t *agreement.Transaction) bool {
	st := h.machine.State()
	p := h.section().parts[t.ID]
	p.clock = st.Clock
	if !p.isIndependent() {
		h.feed.TransactionPlaced(changefeed.Transaction(t.ID))
	}
	return transactions.StillUnchanged(st, p.watched) && !p.tokenIsUsed(h.machine) && !p.leavesIndexes(h.machine)
}

// Run implements agreement.Host.
func (h host) Run(t *agreement.Transaction) agreement.Progress {
	if t.Failed() {
		return agreement.Done
	}
	m := h.machine
	r := runner{host: h, transaction: t, part: h.section().parts[t.ID], now: m.State().Clock}
	if h.holdsBack(r.part) {
		return agreement.Paused
	}
	if r.awaitsWrites() || r.awaitsIndexes() {
		return agreement.Waiting
	}
	if r.part.awaitsPerformance() {
		if r.mustPause() {
			return agreement.Paused
		}
		decided := r.rehearse()
		if !decided {
			return agreement.Waiting
		}
	}
	if !r.part.isIndependent() {
		h.feed.BeginPart(changefeed.Transaction(t.ID))
	}
	progress := r.run()
	h.feed.LeavePart()
	if progress != agreement.Done {
		m.BetweenItems()
	}
	return progress
}

// End implements agreement.Host.
func (h host) End(t *agreement.Transaction, how agreement.Ending) {
	m, s := h.machine, h.section()
	p := s.parts[t.ID]
	s.remove(t.ID)
	if how != agreement.Finished {
		s.noteDropped(t)
	}
	outcome := Unknown
	switch {
	case how == agreement.Broken:
		h.noteBroken()
	case how == agreement.Aborted:
		outcome = Aborted
	case t.Failed():
		outcome = Failed
	default:
		outcome = Ran
	}
	if outcome == Ran && !p.isIndependent() {
		h.feed.PartEnded(changefeed.Transaction(t.ID), t.Groups)
	}
	if p.publishing.hasUnpublished() {
		messages.Of(m).Lose()
	}
	p.keepOutcome(h.tickets, outcome)
	if outcome == Ran {
		p.mark(m, messages.MarkEnd)
		h.counts.finished.Add(1)
	} else {
		h.counts.aborted.Add(1)
	}
	if w := h.waiters[t.ID]; w != nil {
		h.wake(w, outcome)
	} else {
		h.news.Ended = true
	}
	if m.State().Blocked.Len() > 0 {
		h.signalKeys(t)
	}
	m.BetweenItems()
}

// noteBroken records that a transaction may have been applied in part.
func (c *CrossGroup) noteBroken() {
	c.section().broken++
	c.news.Broken++
	c.counts.lastBroken = c.machine.State().Clock
	feed.Of(c.machine).TransactionBroken()
}

// signalKeys lets the clients that are blocked on the keys of a transaction be served, because it no longer pins them.
func (h host) signalKeys(t *agreement.Transaction) {
	w := waiting.Of(h.machine)
	wholeSlots := false
	for i := range t.Holds {
		wholeSlots = wholeSlots || t.Holds[i].Keys == nil
		for _, key := range t.Holds[i].Keys {
			w.Signal(blocked.Key{Name: string(key)})
		}
	}
	if wholeSlots {
		w.SignalSlots(t.HasSlot)
	}
}

// A runner runs the commands of a part, as far as it can in one entry.
type runner struct {
	host
	transaction *agreement.Transaction
	part        *part
	now         int64 // the entry's clock
	pass        *pass // nil unless the part is rehearsed, and its commands are running

	holds othersHolds // state.State.Holds points to it while a command runs
}

func (r *runner) run() agreement.Progress {
	m, p := r.machine, r.part
	if !p.waiting && r.mustPause() {
		return agreement.Paused
	}
	r.start()
	if p.next == 0 && !p.waiting {
		p.mark(m, messages.MarkBegin)
	}
	if p.awaitsPerformance() {
		r.perform()
	}
	for p.next < len(p.commands) {
		if (p.waiting && !r.hasMessages(p.head.step(p.next))) || r.awaitsTurnToLend() || r.awaitsEvictions() {
			m.EndUnit()
			return agreement.Waiting
		}
		m.Prefetch(p.commands, p.next)
		r.runCommand()
		if p.isIndependent() && p.next < len(p.commands) {
			m.EndUnit()
			if p.head.Bundle {
				m.BetweenItems()
			}
			p.budget = m.State().LongItemWork(len(p.item))
			if r.mustPause() {
				return agreement.Paused
			}
		}
	}
	m.EndUnit()
	r.confirmWrites()
	done := r.publish()
	if !done {
		return agreement.Waiting
	}
	if len(p.head.Once.Token) > 0 {
		return r.recordReplies()
	}
	return agreement.Done
}

// start must be called before a command of the part runs.
func (r *runner) start() {
	if p := r.part; !p.started {
		p.started = true
		p.beginRecording(r.tickets)
		p.budget = r.machine.State().LongItemWork(len(p.item))
	}
}

// mustPause reports whether the entry has done enough. Each entry runs at least one command, so that other items cannot starve the parts.
func (r *runner) mustPause() bool {
	entry := r.machine.Entry()
	return r.ran && (entry.Work >= r.machine.State().EntryWork() || entry.Overdrawn)
}

// others returns the groups of a step, without this one.
func (r *runner) others(s *Step) []int {
	return slices.DeleteFunc(slices.Clone(s.Groups), func(group int) bool { return group == r.machine.Group() })
}

// hasMessages reports whether everything that a waiting step needs has arrived.
func (r *runner) hasMessages(s *Step) bool { return r.hasData(r.senders(s)) }

// senders returns the groups that a step waits for.
func (r *runner) senders(s *Step) []int {
	if s.Kind == Borrowed && !r.borrows(s) {
		return s.Groups[:1]
	}
	return r.others(s)
}

// runCommand runs the next command, or the next phase of it, with the limits that the part was proposed with.
//
// A part of a transaction that spans groups runs at the time at which it was placed. Its keys have not been deleted since, even if they
// have expired. So whatever its checks and claims have found still holds.
func (r *runner) runCommand() {
	m, p := r.machine, r.part
	st, entry := m.State(), m.Entry()
	r.ran = true
	if !p.isIndependent() {
		st.Clock = p.clock
	}
	r.holds = othersHolds{r.section(), r.transaction, p.head.Slots != nil, r.isRehearsedScript()}
	st.Holds = &r.holds
	entry.Author = p.author
	entry.Growth = headroom.Growth{Limit: p.limit, TokenLimit: p.tokenLimit, Share: p.share}
	entry.Shortage = p.shortage
	r.ctx.Budget = p.budget

	overdraft := st.Overdraft
	step := p.head.step(p.next)
	begins := step != nil && step.Kind != Split && !p.waiting
	r.gather(func() {
		if begins {
			r.machine.RunPending(reply.Discard, func() { p.waiting = r.begin(step) })
		}
		if !begins || !p.waiting {
			r.answer(r.replySink())
		}
	})

	if p.head.Bundle {
		r.section().overdraft += st.Overdraft - overdraft
	}
	entry.Work += p.budget - r.ctx.Budget
	p.budget = max(0, r.ctx.Budget)
	entry.Author = nil
	st.Holds = r.section()
	st.Clock = r.now
}

// begin sends the messages with which a step begins, and reports whether the step must then wait for others.
func (r *runner) begin(s *Step) (waits bool) {
	switch {
	case s.Kind == Claimed:
		r.sendClaim(s)
		return true
	case r.borrows(s):
		return true
	}
	return r.lend(s)
}

// answer completes the next command, and writes its reply.
func (r *runner) answer(out reply.Sink) {
	p := r.part
	complete := func() {
		if len(p.head.Once.Token) > 0 {
			r.record(p.recording(out), r.complete)
		} else {
			r.complete(p.recording(out))
		}
	}
	refused := r.machine.RunPending(out, func() { r.machine.RunDated(p.commands[p.next], complete) })
	p.stopped = p.stopped || (refused && p.isAlone())
	p.waiting = false
	p.claim = nil
	p.next++
	if w := r.waiters[r.transaction.ID]; w != nil && !r.isRehearsing() {
		w.answered++
	}
}

func (r *runner) complete(out reply.Sink) {
	p := r.part
	switch s := p.head.step(p.next); {
	case r.pass != nil && r.pass.failure != "":
		out.Error(r.pass.failure)
	case p.stopped:
		machine.RefuseSlot(out)
	case s == nil && p.cancelled:
		out.Error(Cancelled)
	case r.lacksMemory():
		out.Error(headroom.ErrOOM)
	case r.hasFurtherSlots():
		out.Error(SlotsArrived)
	case p.writesAllKeys(r.machine):
		r.applyToAllKeys(out)
	case r.isExempt(s):
		r.withoutLimits(func() { r.apply(p.commands[p.next], out) })
	case s == nil:
		r.apply(p.commands[p.next], out)
	case s.Kind == Split:
		r.applyPiece(out)
	case s.Kind == Claimed:
		r.applyClaimed(s, out)
	case r.borrows(s):
		r.runBorrowed(s, out)
	default:
		if p.waiting {
			r.applyChanges(r.take(s.Groups[0]))
		}
		out.Status(Elsewhere)
	}
}

func (r *runner) apply(item []byte, out reply.Sink) {
	seed := r.machine.Entry().Seed
	if r.pass != nil {
		seed = r.pass.seed
	}
	r.ctx.Apply(item, machine.ItemSeed(seed^r.transaction.ID.Serial, r.part.next), out)
}

// applyPiece runs this group's share of a command. A write must not fail for lack of work or memory, because the other groups have run
// theirs. Its cost is bounded by its arguments, or has been checked by its claim.
func (r *runner) applyPiece(out reply.Sink) {
	item := r.part.commands[r.part.next]
	if spec, _, _ := commandIn(r.machine, item); spec.IsRead() {
		r.apply(item, out)
		return
	}
	r.withoutLimits(func() { r.apply(item, out) })
}

// withoutLimits calls run, whose commands then cannot fail for lack of work or memory. Their work counts only toward the entry's limit.
func (r *runner) withoutLimits(run func()) {
	entry := r.machine.Entry()
	budget, growth, firstGrowth := r.ctx.Budget, entry.Growth, entry.FirstGrowth
	r.ctx.Budget = call.UnboundedWork
	entry.Growth = headroom.Growth{}
	entry.FirstGrowth = headroom.Growth{}
	run()
	entry.Work += call.UnboundedWork - r.ctx.Budget
	r.ctx.Budget = budget
	entry.Growth = growth
	entry.FirstGrowth = firstGrowth
}

// othersHolds are the holds that concern the commands of a running transaction: those on the keys that it does not hold itself.
type othersHolds struct {
	*section
	running      *agreement.Transaction
	keepsToSlots bool // it is a command on all keys, which uses no slot that it does not hold
	confined     bool // all keys that it does not hold itself count as held
}

// HoldsKey implements state.Holds.
func (o othersHolds) HoldsKey(slot uint16, key []byte, write bool) bool {
	return !o.running.HasKey(slot, key) && (o.confined || o.section.HoldsKey(slot, key, write))
}

// HoldsSlot implements state.Holds.
func (o othersHolds) HoldsSlot(slot uint16) bool {
	return !o.keepsToSlots && !o.running.HasSlot(slot) && (o.confined || o.section.HoldsSlot(slot))
}
