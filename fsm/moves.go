package fsm

import (
	"github.com/redraftdb/redraft/fsm/internal/components/moves"
	"github.com/redraftdb/redraft/fsm/ownership"
)

// The types of package ownership that the machine's methods use.
type (
	// Ownership is the state of a machine's slots.
	Ownership = ownership.State
	// An Attempt is a single attempt to move slots from one group (the source) to another (the target).
	Attempt = ownership.Attempt
	// A Receipt says what the target must have received before it takes the slots.
	Receipt = ownership.Receipt
)

// Ownership returns the state of the machine's slots, which the caller must not change.
func (m *Machine) Ownership() *Ownership { return m.core().Ownership() }

// MovingOut reports whether the machine is sending slots to another group, or deleting their keys afterwards. It takes no lock.
func (m *Machine) MovingOut() bool { return m.Ownership().Stage != ownership.None }

// OnOwnership sets the function that is called after each change of the ownership, under the machine's lock.
func (m *Machine) OnOwnership(f func(*Ownership)) { m.core().OnOwnership(f) }

// AutoBalance returns the value of cluster-auto-balance.
func (m *Machine) AutoBalance() bool { return moves.AutoBalance(m.core().Settings()) }

// MoveRate returns the value of cluster-move-rate, in bytes per second; 0 for no limit.
func (m *Machine) MoveRate() int64 { return moves.Rate(m.core().Settings()) }

// Leave returns the item with which the source begins an attempt to move slots; see ownership.State.Leave.
func Leave(a Attempt) []byte { return moves.Leave(a) }

// Freeze returns the item after which the source refuses writes to the leaving slots; see ownership.State.Freeze.
func Freeze(a Attempt) []byte { return moves.Freeze(a) }

// Abort returns the item with which the source ends an attempt and keeps the slots; see ownership.State.Abort.
func Abort(a Attempt) []byte { return moves.Abort(a) }

// Give returns the item with which the source gives up the slots; see ownership.State.Give. r comes from Sender.Receipt.
func Give(a Attempt, r Receipt) []byte { return moves.Give(a, r) }

// Drop returns the item with which the source deletes the keys of the slots that it has given up; see ownership.State.Drop.
func Drop(a Attempt) []byte { return moves.Drop(a) }

// Retake returns the item with which the source takes back slots that the target has refused; see ownership.State.Retake.
func Retake(a Attempt) []byte { return moves.Retake(a) }

// Arrive returns the item that prepares the target for the keys of an attempt; see ownership.State.Arrive.
func Arrive(a Attempt) []byte { return moves.Arrive(a) }

// Take returns the item with which the target takes over the slots, or refuses them; see ownership.State.Take.
func Take(a Attempt, r Receipt) []byte { return moves.Take(a, r) }

// CancelArrival returns the item with which the target refuses an attempt; see ownership.State.CancelArrival.
func CancelArrival(a Attempt) []byte { return moves.CancelArrival(a) }

// Seal returns the item with which a data group that owns no slots stops accepting them for good; see ownership.State.Seal.
func Seal() []byte { return moves.Seal() }

// Fence returns the item after which the target group rejects all attempts from an abandoned source; see ownership.State.Fence. lastAttempt
// is the number of the source's last attempt in the cluster map.
func Fence(source, target int, lastAttempt uint64) []byte {
	return moves.Fence(source, target, lastAttempt)
}

// ParseFenced parses the reply to the item that Fence returns.
func ParseFenced(status string) (last ownership.Arrival) { return moves.ParseFenced(status) }

// A Sender makes the items that copy the keys and tokens of an attempt to the target.
type Sender = moves.Sender

// ErrAttemptEnded is returned by Send and Sender.Next if the attempt has ended on this node, or if the Sender was closed.
var ErrAttemptEnded = moves.ErrAttemptEnded

// Send returns a Sender for an attempt whose Leave item this machine has applied. The caller must close it.
func (m *Machine) Send(a Attempt) (*Sender, error) { return moves.Send(m.core(), a) }

// SendSalvaged is like Send, but for a machine that no longer belongs to a group, and will apply no more entries. Only the key count and
// the clock are set in receipt.
func (m *Machine) SendSalvaged(a Attempt) (s *Sender, receipt Receipt, err error) {
	return moves.SendSalvaged(m.core(), a)
}
