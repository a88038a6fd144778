package moves

import (
	"fmt"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/slots"
)

// This file has what is needed to move slots out of a group that has lost its majority. Package mover describes the steps.

const nameFence = "redraft-move-fence"

// Fence returns the item for ownership.State.Fence, which the target group applies. knownAttempt is the number of the source's last attempt
// in the cluster map. ParseFenced parses the item's reply.
func Fence(source, target int, knownAttempt uint64) []byte {
	return stepItem(nameFence, ownership.Attempt{From: source, To: target, Number: knownAttempt + 1, Slots: slots.All()}, ownership.Receipt{})
}

func fenceCommand(ctx *machine.Context) {
	a, _, ok := ownership.DecodeStep(ctx.Args[1])
	if !ok || ctx.State.Level < call.LevelGroups || a.To != ctx.State.Ownership.Group {
		ctx.Out.Status(ownership.Invalid.String())
		return
	}
	var last ownership.Arrival
	ctx.Machine.ChangeOwnership(func(o *ownership.State) { last = o.Fence(a.From, a.Number-1) })
	ctx.Out.Status(fmt.Sprintf("%v %d %d %s", last.Outcome, last.Number, last.Index, last.Slots.String()))
}

// ParseFenced parses the reply to the item that Fence returns. From and To are not set in the result. If status is not such a reply, the
// outcome is Invalid.
func ParseFenced(status string) (last ownership.Arrival) {
	var outcome, set string
	_, err := fmt.Sscan(status, &outcome, &last.Number, &last.Index, &set)
	if err == nil {
		last.Slots, err = slots.Parse(set)
	}
	if err == nil {
		last.Outcome, _ = ownership.ParseStatus(outcome + " 0")
	}
	return last
}

// SendSalvaged is like Send, but for a machine that no longer belongs to a group, and to which nothing will be applied. It replaces the
// machine's ownership with one in which the attempt is frozen. totals holds the number of keys and the clock, for the receipt.
func SendSalvaged(m *machine.Machine, a ownership.Attempt) (s *Sender, totals ownership.Receipt, err error) {
	m.Lock()
	st := m.State()
	st.SetOwnership(&ownership.State{Group: a.From, Owned: a.Slots, Outgoing: a, Stage: ownership.Frozen, LastAttempt: a.Number})
	totals = ownership.Receipt{Keys: st.KeysIn(a.Slots), Clock: st.Clock}
	m.Unlock()
	s, err = Send(m, a)
	return s, totals, err
}
