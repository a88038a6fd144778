package ownership

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/slots"
)

// Leave begins an attempt on the source. It replaces an earlier attempt that has not reached Give. The answer is Busy while an earlier
// attempt is in the stage Given or Dropping, and Refused if the group does not own all of the slots.
func (s *State) Leave(a Attempt) Answer {
	switch {
	case !a.valid() || a.From != s.Group:
		return Invalid
	case s.at(a, Leaving, Frozen):
		return OK
	case a.Number <= s.LastAttempt:
		return Outdated
	case s.Stage >= Given:
		return Busy
	case !a.Slots.Minus(s.Owned).IsEmpty():
		return Refused
	}
	s.Outgoing = a
	s.Stage = Leaving
	s.LastAttempt = a.Number
	return OK
}

// Freeze makes the source refuse writes to the slots.
func (s *State) Freeze(a Attempt) Answer {
	if !s.at(a, Leaving, Frozen) {
		return Outdated
	}
	s.Stage = Frozen
	return OK
}

// Abort ends an attempt that has not reached Give. The answer is Refused after Give, and Outdated if the attempt has ended.
func (s *State) Abort(a Attempt) Answer {
	switch {
	case s.at(a, Given, Dropping):
		return Refused
	case !s.at(a, Leaving, Frozen):
		return Outdated
	}
	s.end()
	return OK
}

// Give ends the source's ownership of the slots. The answer is Refused if they are not frozen yet. If Give is repeated, the receipt of the
// first call is kept.
func (s *State) Give(a Attempt, r Receipt) Answer {
	switch {
	case s.at(a, Given, Dropping):
		return OK
	case s.at(a, Leaving):
		return Refused
	case !s.at(a, Frozen):
		return Outdated
	}
	s.Stage = Given
	s.Receipt = r
	s.Owned = s.Owned.Minus(a.Slots)
	return OK
}

// Drop adds the slots that were given away to Leftover. The attempt ends when Swept has been called for all of them.
func (s *State) Drop(a Attempt) Answer {
	switch {
	case s.at(a, Given):
		s.Stage = Dropping
		s.Leftover = s.Leftover.Union(a.Slots)
	case s.at(a, Leaving, Frozen):
		return Refused
	case !s.at(a, Dropping):
		return Outdated
	}
	return OK
}

// Retake returns the slots that were given away to the source, and ends the attempt.
func (s *State) Retake(a Attempt) Answer {
	switch {
	case s.at(a, Leaving, Frozen, Dropping):
		return Refused
	case !s.at(a, Given):
		return Outdated
	}
	s.Owned = s.Owned.Union(a.Slots)
	s.end()
	return OK
}

// at reports whether a is the outgoing attempt and has one of the given stages.
func (s *State) at(a Attempt, stages ...Stage) bool {
	return slices.Contains(stages, s.Stage) && s.Outgoing == a
}

func (s *State) end() {
	s.Outgoing = Attempt{}
	s.Stage = None
	s.Receipt = Receipt{}
}

// Arrive prepares the target for the keys of an attempt. It cancels any other pending arrival that comes from the same source or includes
// one of the slots. The answer is Busy while the slots still have keys here. It is Refused if the group owns one of the slots, has refused
// the attempt, or is sealed.
func (s *State) Arrive(a Attempt) Answer {
	last, problem := s.incoming(a)
	switch {
	case problem != OK:
		return problem
	case last != nil && last.Outcome == Pending:
		return OK
	case last != nil && last.Outcome == Taken:
		return Outdated
	case last != nil || overlap(a.Slots, s.Owned) || s.Sealed:
		return Refused
	case overlap(a.Slots, s.Outgoing.Slots):
		return Busy
	}
	for i := range s.Arrivals {
		if other := &s.Arrivals[i]; other.From == a.From || overlap(other.Slots, a.Slots) {
			s.cancel(other)
		}
	}
	if overlap(a.Slots, s.Leftover) {
		return Busy
	}
	s.record(a, Pending)
	return OK
}

// Receive records that an item with keys has arrived. sequence is the item's position in the attempt, starting at 1. oldDigest and
// newDigest are the attempt's digests before and after the item. fresh is set if the caller must store the keys; it is not set for an item
// that was received before. The answer is Refused if the arrival was cancelled, or if the item does not directly follow the last item that
// was received.
func (s *State) Receive(source int, number, sequence, oldDigest, newDigest uint64) (answer Answer, fresh bool) {
	last := s.ArrivalFrom(source)
	switch {
	case last == nil || last.Number < number:
		return Refused, false
	case last.Number > number || last.Outcome == Taken:
		return Outdated, false
	case last.Outcome == Refused:
		return Refused, false
	case sequence <= last.Items:
		return OK, false
	case sequence != last.Items+1 || oldDigest != last.Digest:
		return Refused, false
	}
	last.Items = sequence
	last.Digest = newDigest
	return OK, true
}

// Take decides an attempt: Taken if everything that the receipt describes has arrived, otherwise Refused. keyCount is the number of keys
// that the target has in the slots, and index is the index of the log entry that is being applied. A later call gets the same answer, or
// Outdated after a newer attempt.
func (s *State) Take(a Attempt, r Receipt, keyCount, index uint64) Answer {
	last, problem := s.incoming(a)
	pending := problem == OK && last != nil && last.Outcome == Pending
	if pending && last.Items == r.Items && last.Digest == r.Digest && keyCount == r.Keys {
		last.Outcome = Taken
		last.Index = index
		s.Owned = s.Owned.Union(a.Slots)
	}
	return s.CancelArrival(a) // answers Taken if the slots were taken, and otherwise refuses the attempt
}

// CancelArrival refuses an attempt forever, even one that has not arrived yet. The answer is Refused, or Taken if the group has already
// taken the slots.
func (s *State) CancelArrival(a Attempt) Answer {
	last, problem := s.incoming(a)
	switch {
	case problem != OK:
		return problem
	case last == nil:
		s.record(a, Refused)
		return Refused
	}
	s.cancel(last)
	return last.Outcome
}

// Seal makes a data group refuse all slots forever, including those that are arriving. The answer is Refused if it owns a slot,
// and Busy while it has an outgoing attempt, because it may retake the slots of that attempt.
func (s *State) Seal() Answer {
	switch {
	case s.Group == 0:
		return Invalid
	case !s.Owned.IsEmpty():
		return Refused
	case s.Stage != None:
		return Busy
	}
	for i := range s.Arrivals {
		s.cancel(&s.Arrivals[i])
	}
	s.Sealed = true
	return OK
}

// Fenced is greater than the number of any attempt that a source makes itself. Higher numbers are for attempts that are made on behalf of
// an abandoned source, to salvage its keys.
const Fenced = 1 << 62

// Fence refuses the pending arrival of a source, and all of its attempts with numbers up to Fenced. It returns the source's last arrival.
// knownAttempt is the number of the source's last attempt in the cluster map. If the group has taken a later attempt, Fence returns that
// arrival and changes nothing.
func (s *State) Fence(source int, knownAttempt uint64) Arrival {
	last := s.ArrivalFrom(source)
	switch {
	case last != nil && last.Outcome == Taken && last.Number > knownAttempt:
	case last != nil && last.Number >= Fenced:
		s.cancel(last)
	default:
		s.record(Attempt{From: source, To: s.Group, Number: Fenced, Slots: slots.All()}, Refused)
	}
	return *s.ArrivalFrom(source)
}

// incoming returns the arrival of an attempt, or nil if the attempt is new to the target. problem is OK, Invalid or Outdated.
func (s *State) incoming(a Attempt) (last *Arrival, problem Answer) {
	last = s.ArrivalFrom(a.From)
	switch {
	case !a.valid() || a.To != s.Group:
		return nil, Invalid
	case last == nil || last.Number < a.Number:
		return nil, OK
	case last.Attempt != a: // an older attempt, or a different one with the same number
		return nil, Outdated
	}
	return last, OK
}

// record stores an attempt as the last one of its source.
func (s *State) record(a Attempt, outcome Answer) {
	i, found := s.search(a.From)
	if found {
		s.cancel(&s.Arrivals[i])
	} else {
		s.Arrivals = slices.Insert(s.Arrivals, i, Arrival{})
	}
	s.Arrivals[i] = Arrival{Attempt: a, Outcome: outcome}
}

// cancel refuses an arrival if it is pending.
func (s *State) cancel(a *Arrival) {
	if a.Outcome == Pending {
		a.Outcome = Refused
		s.Leftover = s.Leftover.Union(a.Slots)
	}
}
