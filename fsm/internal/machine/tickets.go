package machine

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
)

// A TicketKeeper is the component that decides whether an item with a logitem.Ticket may run, and keeps its reply.
type TicketKeeper interface {
	// Refuses reports whether items with the ticket must be refused.
	Refuses(t logitem.Ticket) bool
	// Record returns the sink to use in place of out. pops is set if the command removes the data that it returns.
	Record(t logitem.Ticket, out reply.Sink, pops bool) Tap
	// Keep is called with that sink after the item has run.
	Keep(t logitem.Ticket, recorded Tap)
	// KeepNotRun records that a blocked command has stopped waiting without having had an effect.
	KeepNotRun(t logitem.Ticket)
}

// EndedUnserved must be called when the blocked command with an item stops waiting, unless it has been served.
func (m *Machine) EndedUnserved(item []byte) {
	if t := logitem.TicketOf(item); t.IsSet() && m.tickets != nil {
		m.tickets.KeepNotRun(t)
	}
}

// applyTicketed is like applyDecoded, but for an item with a ticket.
func (ctx *Context) applyTicketed(item *decodedItem, seed uint64, out reply.Sink) (completed bool) {
	keeper, t := ctx.Machine.tickets, item.header.Ticket
	isResumed := ctx.Waiting.Ready != nil // a blocked command keeps its place, whatever has become of other tickets
	if keeper == nil || (!isResumed && keeper.Refuses(t)) {
		ctx.Machine.entry.refusals.any = true // so the entry does not end early, and later items of the request cannot overtake this one
		RefuseSlot(out)
		return false
	}
	recorder := keeper.Record(t, out, pops(item.spec))
	completed = ctx.applyDecoded(item, seed, recorder)
	keeper.Keep(t, recorder)
	return completed
}

// pops reports whether a command removes the data that it returns, so that the reply is the only copy.
func pops(spec *command.Spec) bool {
	const flags = command.Access | command.Delete
	return spec.Is(command.Blocking) || (len(spec.Keys) > 0 && spec.Keys[0].Flags&flags == flags)
}
