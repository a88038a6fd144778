package waiting

import (
	"github.com/redraftdb/redraft/fsm/blocked"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
)

// HasTicket reports whether the command with a ticket is blocked. The caller holds the lock.
func (w *Waiting) HasTicket(t logitem.Ticket) bool { return w.withTicket(t) != nil }

// EndTicket ends the wait of the command with a ticket, as a timeout would. The caller holds the write lock.
func (w *Waiting) EndTicket(t logitem.Ticket) {
	if c := w.withTicket(t); c != nil {
		w.end(c, reply.Sink.NullArray)
	}
}

func (w *Waiting) withTicket(t logitem.Ticket) (found *blocked.Command) {
	w.blocked().Each(func(c *blocked.Command) bool {
		if logitem.TicketOf(c.Item) == t {
			found = c
		}
		return found == nil
	})
	return found
}
