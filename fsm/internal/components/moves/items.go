package moves

import (
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/ownership"
)

// This file makes the items for the steps of a move. Each answers with a status that ownership.ParseStatus reads, and is harmless if it
// comes late or twice.

func stepItem(name string, a ownership.Attempt, r ownership.Receipt) []byte {
	return machine.Item(name, string(ownership.EncodeStep(a, r)))
}

// Leave returns the item for ownership.State.Leave. It also answers Refused while the cluster follows another server.
func Leave(a ownership.Attempt) []byte { return stepItem(nameLeave, a, ownership.Receipt{}) }

// Freeze returns the item for ownership.State.Freeze. Blocking commands that are waiting for keys in the slots are refused.
func Freeze(a ownership.Attempt) []byte { return stepItem(nameFreeze, a, ownership.Receipt{}) }

// Abort returns the item for ownership.State.Abort.
func Abort(a ownership.Attempt) []byte { return stepItem(nameAbort, a, ownership.Receipt{}) }

// Give returns the item for ownership.State.Give. r is the Sender's receipt after Next has returned nil in the stage Frozen. The
// item adds the number of keys and the clock. After that, ownership.State.Receipt holds the complete receipt for Take.
func Give(a ownership.Attempt, r ownership.Receipt) []byte { return stepItem(nameGive, a, r) }

// Drop returns the item for ownership.State.Drop. It deletes some keys, and answers Pending if more are left. Every later entry
// deletes some, too, so the attempt ends even if the item is not repeated. Once the attempt has ended, it answers Outdated.
func Drop(a ownership.Attempt) []byte { return stepItem(nameDropSlots, a, ownership.Receipt{}) }

// Retake returns the item for ownership.State.Retake.
func Retake(a ownership.Attempt) []byte { return stepItem(nameRetake, a, ownership.Receipt{}) }

// Arrive returns the item for ownership.State.Arrive. In a data group, it also answers Busy until the group has received the shared state.
func Arrive(a ownership.Attempt) []byte { return stepItem(nameArrive, a, ownership.Receipt{}) }

// Take returns the item for ownership.State.Take. If it takes the slots, it moves the machine's clock forward to r.Clock.
func Take(a ownership.Attempt, r ownership.Receipt) []byte { return stepItem(nameTake, a, r) }

// CancelArrival returns the item for ownership.State.CancelArrival.
func CancelArrival(a ownership.Attempt) []byte {
	return stepItem(nameCancelArrival, a, ownership.Receipt{})
}

// Seal returns the item for ownership.State.Seal.
func Seal() []byte { return machine.Item(nameSeal) }
