package hotspots

import (
	"sync/atomic"

	"github.com/redraftdb/redraft/fsm/slots"
)

// Slots adds up the cost of commands for each hash slot. The zero value is off.
type Slots struct {
	table atomic.Pointer[slotTable] // nil while it is off
}

type slotTable [slots.Count]struct{ nanos, in, out atomic.Int64 }

// On reports whether Add has to be called.
func (s *Slots) On() bool { return s.table.Load() != nil }

// Switch turns counting on or off. Turning it off drops the counts.
func (s *Slots) Switch(on bool) {
	if on {
		s.table.CompareAndSwap(nil, new(slotTable))
	} else {
		s.table.Store(nil)
	}
}

// Reset sets all counts to 0.
func (s *Slots) Reset() {
	if old := s.table.Load(); old != nil {
		s.table.CompareAndSwap(old, new(slotTable))
	}
}

// Add counts a command. It ignores a negative slot, which stands for no slot or several slots.
func (s *Slots) Add(slot int, c Cost) {
	if t := s.table.Load(); t != nil && slot >= 0 {
		t[slot].nanos.Add(c.Nanos)
		t[slot].in.Add(c.In)
		t[slot].out.Add(c.Out)
	}
}

// Of returns the sum for a slot.
func (s *Slots) Of(slot int) Cost {
	t := s.table.Load()
	if t == nil {
		return Cost{}
	}
	return Cost{t[slot].nanos.Load(), t[slot].in.Load(), t[slot].out.Load()}
}
