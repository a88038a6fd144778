package crossgroup

import (
	"github.com/redraftdb/redraft/fsm/internal/components/tickets"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
)

// A part is refused if its ticket (Head.Ticket) is void. Voiding does not affect a part that was already accepted. Its reply is kept when it
// ends, as an array like that of EXEC.

// HasTicket reports whether the part with a ticket is pending. The caller holds the lock.
func (c *CrossGroup) HasTicket(t logitem.Ticket) bool {
	s := c.section()
	for pending := range s.queue.Pending() {
		if s.parts[pending.ID].head.Ticket == t {
			return true
		}
	}
	return false
}

// beginRecording must be called before the first command of a part runs.
func (p *part) beginRecording(keeper *tickets.Tickets) {
	if t := p.head.Ticket; t.IsSet() {
		p.replies = keeper.Record(t, reply.Discard, p.pops()).(*tickets.Recorder)
		p.replies.Array(len(p.commands))
	}
}

// recording returns the sink to use in place of out for the part's next reply.
func (p *part) recording(out reply.Sink) reply.Sink {
	if p.replies == nil {
		return out
	}
	p.replies.Out = out
	return p.replies
}

// keepOutcome must be called when a part ends.
func (p *part) keepOutcome(keeper *tickets.Tickets, outcome Outcome) {
	switch t := p.head.Ticket; {
	case !t.IsSet() || outcome == Aborted:
	case outcome == Failed:
		null := keeper.Record(t, reply.Discard, false)
		null.NullArray()
		keeper.Keep(t, null)
	case outcome == Ran && p.replies != nil && !p.replies.Refused:
		keeper.Keep(t, p.replies)
	default: // it is broken, or this node has restored a snapshot since the part began to run
		keeper.KeepWithoutReply(t)
	}
}
