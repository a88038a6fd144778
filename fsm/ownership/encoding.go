package ownership

import (
	"encoding/binary"
	"errors"
	"math"

	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/fsm/wire"
)

// docs/internals/formats/entry.md and snapshot.md describe the encodings in this file.

var errFormat = errors.New("it is not the ownership of slots in the form that this version writes")

func appendNumbers(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

func appendSet(b []byte, s slots.Set) []byte { return wire.AppendBytes(b, s.String()) }

func appendAttempt(b []byte, a Attempt) []byte {
	return appendSet(appendNumbers(b, uint64(a.From), uint64(a.To), a.Number), a.Slots)
}

func appendReceipt(b []byte, r Receipt) []byte {
	return appendNumbers(b, r.Items, r.Digest, r.Keys, uint64(r.Clock))
}

// EncodeStep encodes the argument of a step's log item. For a step without a receipt, pass the zero Receipt.
func EncodeStep(a Attempt, r Receipt) []byte { return appendReceipt(appendAttempt(nil, a), r) }

// DecodeStep reads what EncodeStep returned. ok is false if the input is damaged.
func DecodeStep(b []byte) (a Attempt, r Receipt, ok bool) {
	d := decoder{Reader: wire.NewReader(b)}
	a = d.attempt()
	r = d.receipt()
	return a, r, d.Done() && !d.invalid && a.valid()
}

// sealedStage is the stage that is encoded for a sealed group. The actual stage of such a group is always None.
const sealedStage = Dropping + 1

// Encode returns the state as snapshots store it.
func (s *State) Encode() []byte {
	stage := s.Stage
	if s.Sealed {
		stage = sealedStage
	}
	b := appendNumbers(nil, uint64(s.Group), uint64(stage), s.LastAttempt)
	b = appendSet(appendSet(b, s.Owned), s.Leftover)
	b = appendReceipt(appendAttempt(b, s.Outgoing), s.Receipt)
	for i := range s.Arrivals {
		a := &s.Arrivals[i]
		b = appendNumbers(appendAttempt(b, a.Attempt), uint64(a.Outcome), a.Items, a.Digest, a.Index)
	}
	return b
}

// Decode reads what Encode returned. It returns an error if the input is damaged.
func Decode(b []byte) (*State, error) {
	d := decoder{Reader: wire.NewReader(b)}
	s := &State{Group: d.group(), Stage: Stage(d.atMost(uint64(sealedStage))), LastAttempt: d.Uvarint(), Owned: d.set(),
		Leftover: d.set(), Outgoing: d.attempt(), Receipt: d.receipt()}
	if s.Stage == sealedStage {
		s.Stage = None
		s.Sealed = true
	}
	for previous := -1; d.Len() > 0; {
		a := Arrival{Attempt: d.attempt(), Outcome: Answer(d.atMost(uint64(Refused))),
			Items: d.Uvarint(), Digest: d.Uvarint(), Index: d.Uvarint()}
		if !a.valid() || a.From <= previous || a.Outcome == Invalid {
			return nil, errFormat
		}
		s.Arrivals = append(s.Arrivals, a)
		previous = a.From
	}
	stageFits := s.Outgoing.valid() == (s.Stage != None)
	sealedWithSlots := s.Sealed && !s.Owned.IsEmpty()
	if !d.Done() || d.invalid || !stageFits || overlap(s.Owned, s.Leftover) || sealedWithSlots {
		return nil, errFormat
	}
	return s, nil
}

// A decoder is a wire.Reader that also checks ranges.
type decoder struct {
	wire.Reader
	invalid bool
}

func (d *decoder) atMost(limit uint64) uint64 {
	n := d.Uvarint()
	d.invalid = d.invalid || n > limit
	return min(n, limit)
}

func (d *decoder) group() int { return int(d.atMost(math.MaxInt32)) }

func (d *decoder) set() slots.Set {
	s, err := slots.Parse(string(d.Bytes()))
	d.invalid = d.invalid || err != nil
	return s
}

func (d *decoder) attempt() Attempt {
	return Attempt{From: d.group(), To: d.group(), Number: d.Uvarint(), Slots: d.set()}
}

func (d *decoder) receipt() Receipt {
	return Receipt{Items: d.Uvarint(), Digest: d.Uvarint(), Keys: d.Uvarint(), Clock: int64(d.atMost(math.MaxInt64))}
}
