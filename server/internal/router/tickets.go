package router

import (
	"math/rand/v2"
	"slices"
	"sync/atomic"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// This file gives relayed calls their tickets. With them, recover.go finds the replies if the member fails.

// ticketBytes is an upper bound on the bytes that a ticket adds to an item.
const ticketBytes = 24

// ticketNumbers hands out the numbers of a node's tickets. Any goroutine may use it.
type ticketNumbers struct{ last atomic.Uint64 }

// start picks the first number. It leaves enough room that the numbers never wrap around to 0.
func (n *ticketNumbers) start() { n.last.Store(rand.Uint64N(0xff << 56)) }

// newTicket returns the first of count tickets with consecutive numbers. They are for calls that are about to be sent to a group.
func (c *Client) newTicket(group, count int) logitem.Ticket {
	last := c.router.tickets.last.Add(uint64(count))
	return logitem.Ticket{Number: last - uint64(count) + 1, Since: c.router.groups.Committed(group), RESP3: c.Out.RESP3()}
}

// issuer returns the logitem.Ticket.Issuer for a blocking command.
func (c *Client) issuer() logitem.Process {
	if !c.node.Machine.HasLevel(fsm.LevelDefaults) {
		return logitem.Process{}
	}
	return c.node.Process()
}

// issueTickets must be called before each attempt to relay calls to a group. It gives tickets to all of them, or to none. It returns the
// first ticket, or the zero Ticket if the calls get none. A transaction's part has its ticket in its head instead.
func (c *Client) issueTickets(group int, calls []*Call) (first logitem.Ticket) {
	if calls[0].part != nil { // its head has the ticket
		return first
	}
	isUseful := slices.ContainsFunc(calls, (*Call).Writes) && !slices.ContainsFunc(calls, (*Call).proposesOwnItems)
	if !isUseful || !c.node.Machine.HasLevel(fsm.LevelProduction) {
		return first
	}
	first = c.newTicket(group, len(calls))
	if calls[0].isBlocking() { // it has a request to itself
		first.Issuer = c.issuer()
	}
	for i, call := range calls {
		call.ticket = first
		call.ticket.Number += uint64(i)
	}
	return first
}

// proposesOwnItems reports whether a call may write in a way that its ticket would not cover, as MIGRATE does.
func (c *Call) proposesOwnItems() bool {
	return c.kind == taskKind && c.has(writes) && !c.is(command.Blocking)
}

// takeBackTickets must be called after an attempt to relay calls. The next attempt may be in this node's copy, which would refuse a ticket
// that has become void.
func takeBackTickets(calls []*Call) {
	for _, call := range calls {
		if call.state != lost && call.part == nil {
			call.ticket = logitem.Ticket{}
		}
	}
}
