// Package ownership is the state machine by which groups hand slots to each other. It knows nothing about keys.
//
// Each group has a State, which is changed only by the items in the entries of the group's own log. An attempt moves slots from a source
// group to a target group:
//
//  1. Source: Leave. It keeps serving the slots.
//  2. Target: Arrive, then Receive for each item with keys. It does not serve the slots yet.
//  3. Source: Freeze. It refuses writes to the slots, and the remaining keys are sent.
//  4. Source: Give, with a Receipt for everything that was sent. Now no group owns the slots.
//  5. Target: Take. It decides once, and repeats its answer from then on.
//  6. Source: Drop after Taken, or Retake after Refused.
//
// Before Give the source may Abort. Every step is harmless if it comes late or twice. No slot has two owners as long as the caller
// follows two rules: call Take only with the Receipt of an applied Give, and call Retake only if the target has refused or is gone forever.
// A group that clients may still reach calls Seal before it is removed, so that it cannot gain slots in the meantime.
package ownership

import (
	"cmp"
	"slices"

	"github.com/redraftdb/redraft/fsm/slots"
)

// An Attempt is a single attempt to move slots from the group From to the group To. From and Number identify it.
type Attempt struct {
	From, To int
	Number   uint64 // increases with each attempt of the source, starting at 1
	Slots    slots.Set
}

func (a *Attempt) valid() bool {
	return a.From >= 0 && a.To >= 0 && a.From != a.To && a.Number > 0 && !a.Slots.IsEmpty()
}

// A Receipt says what the target must have before it takes the slots.
type Receipt struct {
	Items  uint64 // the number of items with keys
	Digest uint64 // digest of these items, in order
	Keys   uint64 // the number of keys that the source has in the slots
	Clock  int64  // the source's clock at Give, in ms since the epoch
}

// A Stage says how far the source has progressed with its attempt.
type Stage uint8

// The stages. Their numbers are stored in snapshots.
const (
	None     Stage = iota // there is no attempt
	Leaving               // the source serves the slots
	Frozen                // it serves only reads
	Given                 // it does not own the slots, and keeps their keys
	Dropping              // it deletes their keys
)

// String returns the name of the stage in lower case.
func (s Stage) String() string {
	return [...]string{"none", "leaving", "frozen", "given", "dropping"}[s]
}

// An Arrival is what a target knows about the last attempt of one source.
type Arrival struct {
	Attempt
	Outcome Answer // Pending, Taken or Refused
	Items   uint64 // the number of items that were received
	Digest  uint64 // digest of these items
	Index   uint64 // index of the entry that took the slots; 0 for other outcomes
}

// State is the ownership of one group. Its methods change it in place. Equal states have equal encodings.
type State struct {
	Group       int
	Owned       slots.Set // frozen slots included
	Outgoing    Attempt   // the zero value in the stage None
	Stage       Stage
	Receipt     Receipt   // the receipt of Give; the zero value in earlier stages
	LastAttempt uint64    // the number of the newest attempt that has begun here
	Arrivals    []Arrival // one for each source that has made an attempt, sorted by source
	Leftover    slots.Set // slots that are not owned, and whose keys have yet to be deleted
	Sealed      bool      // the group owns no slots, has no attempt, and refuses all arrivals forever
}

// New returns the initial state of a group. Group 0 owns all slots, and the other groups own none.
func New(group int) *State {
	s := &State{Group: group}
	if group == 0 {
		s.Owned = slots.All()
	}
	return s
}

// Clone returns a copy that shares no memory with s.
func (s *State) Clone() *State {
	c := *s
	c.Arrivals = slices.Clone(s.Arrivals)
	return &c
}

// Equal reports whether two states are the same.
func (s *State) Equal(o *State) bool {
	return s.Group == o.Group && s.Owned == o.Owned && s.Outgoing == o.Outgoing && s.Stage == o.Stage && s.Receipt == o.Receipt &&
		s.LastAttempt == o.LastAttempt && s.Leftover == o.Leftover && s.Sealed == o.Sealed && slices.Equal(s.Arrivals, o.Arrivals)
}

// Whole reports whether this is group 0 with all slots and no attempt. Such a group refuses nothing.
func (s *State) Whole() bool { return s.Group == 0 && s.Stage == None && s.Owned == slots.All() }

// Writable returns the slots that are owned and not frozen.
func (s *State) Writable() slots.Set {
	if s.Stage == Frozen {
		return s.Owned.Minus(s.Outgoing.Slots)
	}
	return s.Owned
}

// Complete returns the slots for which the group has all keys: those that it owns, and those that it has given and not begun to drop.
func (s *State) Complete() slots.Set {
	if s.Stage == Given {
		return s.Owned.Union(s.Outgoing.Slots)
	}
	return s.Owned
}

// Serves reports whether a command may read the keys of a slot or, if write is set, change them.
func (s *State) Serves(slot int, write bool) bool {
	return s.Owned.Has(slot) && !(write && s.Stage == Frozen && s.Outgoing.Slots.Has(slot))
}

// Arriving returns the slots of the arrivals that are not decided yet.
func (s *State) Arriving() (set slots.Set) {
	for i := range s.Arrivals {
		if a := &s.Arrivals[i]; a.Outcome == Pending {
			set = set.Union(a.Slots)
		}
	}
	return set
}

// ArrivalFrom returns the Arrival for a source's last attempt, or nil if the source has made no attempt. The result points into s.
func (s *State) ArrivalFrom(source int) *Arrival {
	if i, found := s.search(source); found {
		return &s.Arrivals[i]
	}
	return nil
}

func (s *State) search(source int) (int, bool) {
	for i := range s.Arrivals {
		if c := cmp.Compare(s.Arrivals[i].From, source); c >= 0 {
			return i, c == 0
		}
	}
	return len(s.Arrivals), false
}

// Flush is called before all keys are deleted. It ends the outgoing attempt, unless that has reached Give, and refuses all pending
// arrivals. In the stage Given it returns false and changes nothing, because the target may still take the keys.
func (s *State) Flush() bool {
	switch s.Stage {
	case Given:
		return false
	case Leaving, Frozen:
		s.end()
	}
	for i := range s.Arrivals {
		s.cancel(&s.Arrivals[i])
	}
	return true
}

// Swept removes emptySlots, whose keys have all been deleted, from Leftover. The stage Dropping ends once all of the attempt's slots have
// been swept.
func (s *State) Swept(emptySlots slots.Set) {
	s.Leftover = s.Leftover.Minus(emptySlots)
	if s.Stage == Dropping && !overlap(s.Leftover, s.Outgoing.Slots) {
		s.end()
	}
}

func overlap(a, b slots.Set) bool { return !a.Intersect(b).IsEmpty() }
