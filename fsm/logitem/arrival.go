package logitem

import (
	"encoding/binary"
	"math"

	"github.com/redraftdb/redraft/fsm/wire"
)

// An Arrival is what the client's node knows about when it received a command. The zero value means that it has nothing to add to the time
// at which the leader received the command.
type Arrival struct {
	// Waited is how long the command has waited for earlier requests of its connection, in ms.
	Waited uint32
	// Estimate is the time of the arrival, in ms since the epoch, or 0. Unlike Waited, it accounts for delays on the way to the leader. But
	// it may be too early, so it only dates samples (command.DatesSamples), and never moves the clock or begins a TTL.
	Estimate int64
	// Mark is a random number if the command is in a transaction that subscribes, and otherwise 0. With it, the machine tells the client's
	// node where the transaction is among the messages.
	Mark uint64

	// The remaining fields say what has preceded the command in other groups.

	// After is a time that a script has got, in µs since the epoch, or 0. The scripts from this item on get later times.
	After int64
	// Causes names entries whose messages a subscriber must get before those of this item and all later ones. The machine only passes it on.
	Causes string
}

// The flags that are added to Waited in the encoding.
const (
	hasPredecessors = 1 << (32 + iota) // After and Causes follow
	hasMark                            // Mark follows
)

// Predecessors returns a with only After and Causes.
func (a Arrival) Predecessors() Arrival { return Arrival{After: a.After, Causes: a.Causes} }

// IsSet reports whether a says anything.
func (a Arrival) IsSet() bool {
	return a.Waited != 0 || a.Estimate != 0 || a.Mark != 0 || a.After != 0 || a.Causes != "" // unlike a != Arrival{}, this makes no call
}

// Append appends the encoding of a to dst: Waited and Estimate, as two numbers, then After and Causes if one of them is set, and then Mark if
// it is set.
func (a Arrival) Append(dst []byte) []byte {
	first := uint64(a.Waited)
	if a.Predecessors().IsSet() {
		first |= hasPredecessors
	}
	if a.Mark != 0 {
		first |= hasMark
	}
	dst = binary.AppendUvarint(binary.AppendUvarint(dst, first), uint64(a.Estimate))
	if first&hasPredecessors != 0 {
		dst = wire.AppendBytes(binary.AppendUvarint(dst, uint64(a.After)), a.Causes)
	}
	if first&hasMark != 0 {
		dst = binary.LittleEndian.AppendUint64(dst, a.Mark)
	}
	return dst
}

// ReadArrival reads what Append wrote. It returns the zero value if a number is out of range.
func ReadArrival(r *wire.Reader) Arrival {
	first := r.Uvarint()
	estimate := r.Uvarint()
	if first >= 2*hasMark || estimate > math.MaxInt64 {
		return Arrival{}
	}
	a := Arrival{Waited: uint32(first), Estimate: int64(estimate)}
	if first&hasPredecessors != 0 {
		a.After = int64(r.Uvarint())
		a.Causes = string(r.Bytes())
		if a.After < 0 || !a.Predecessors().IsSet() {
			return Arrival{}
		}
	}
	if first&hasMark != 0 {
		a.Mark = r.Uint64()
		if a.Mark == 0 {
			return Arrival{}
		}
	}
	return a
}

// ArrivalOf returns the arrival of a valid item.
func ArrivalOf(item []byte) Arrival {
	r := wire.NewReader(item)
	dbAndFlags := r.Uvarint()
	if dbAndFlags&flagArrival == 0 {
		return Arrival{}
	}
	return ReadArrival(&r)
}

// AppendArrived appends a copy of item to dst, with Header.Arrival set to a. item must be valid.
func AppendArrived(dst, item []byte, a Arrival) []byte {
	r := wire.NewReader(item)
	var h Header
	numArgs := h.read(&r)
	h.Arrival = a
	return append(h.appendHeader(dst, numArgs), item[len(item)-r.Len():]...)
}
