package crossgroup

import (
	"github.com/redraftdb/redraft/fsm/internal/agreement"
	"github.com/redraftdb/redraft/fsm/internal/components/messages"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/state"
)

// A transaction that subscribes (Head.Mark) conflicts with everything that may publish to it, in any group. So it has a part in each group,
// which holds off PUBLISH, scripts and other transactions. With Head.GetsEvents, it holds off all writes. What a group publishes before its
// part's first mark then precedes the transaction, and what it publishes after the second mark follows it.

// holdsOfSubscriber returns what a part with Head.Mark holds besides its keys.
func (p *parsed) holdsOfSubscriber() []agreement.Hold {
	barrier := agreement.Hold{Slot: agreement.Barrier}
	if p.head.GetsEvents {
		barrier.Use = agreement.Writes
	}
	return []agreement.Hold{p.holdOutsideSlots(state.OtherDatabases), p.holdOutsideSlots(state.Messages), barrier}
}

// mark publishes a mark, if the part has Head.Mark.
func (p *parsed) mark(m *machine.Machine, message string) {
	if p.head.Mark != 0 {
		messages.Of(m).Mark(p.head.Mark, message)
	}
}
