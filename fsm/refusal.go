package fsm

import "github.com/redraftdb/redraft/fsm/reply"

// A SlotRefuser is a reply.Sink that can tell a refusal from every reply. The machine refuses a command if it does not own the slot of
// one of the keys, or if the command writes and the slot is frozen. A refused command has had no effect, and may be sent to the owner.
type SlotRefuser interface {
	// RefuseSlot is called in place of the whole reply to an item, or to a blocking command that has waited.
	RefuseSlot()
}

// errSlotRefused is the refusal for a sink that is no SlotRefuser.
const errSlotRefused = "TRYAGAIN The slot is moving to another group"

// refuseSlot answers a command that is refused.
func refuseSlot(out reply.Sink) {
	if r, ok := out.(SlotRefuser); ok {
		r.RefuseSlot()
		return
	}
	out.Error(errSlotRefused)
}
