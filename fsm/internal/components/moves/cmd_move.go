package moves

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/ownership"
)

const (
	nameLeave         = "redraft-move-leave"
	nameFreeze        = "redraft-move-freeze"
	nameAbort         = "redraft-move-abort"
	nameGive          = "redraft-move-give"
	nameDropSlots     = "redraft-move-drop"
	nameRetake        = "redraft-move-retake"
	nameArrive        = "redraft-move-arrive"
	nameTake          = "redraft-move-take"
	nameCancelArrival = "redraft-move-cancel"
	nameMoveKeys      = "redraft-move-keys"
	nameMoveRecords   = "redraft-move-records"
	nameMoveTokens    = "redraft-move-tokens"
	nameSeal          = "redraft-move-seal"
)

func moveCommands() []*command.Spec {
	const flags = command.Write | command.Internal
	step := func(name, summary string, do moveStep) *command.Spec {
		return &command.Spec{Name: name, Usage: "step", Group: "server", Level: call.LevelGroups, Summary: summary, Flags: flags,
			Handler: machine.Handler(do.handle), Hooks: machine.ItemHooks{Unlimited: true}}
	}
	pageHooks := machine.ItemHooks{Unlimited: true, BringsKeys: true, CountsAs: command.Write | command.DenyOOM}
	return []*command.Spec{
		step(nameLeave, "Begin an attempt to move slots away", leaveStep),
		step(nameFreeze, "Refuse writes to the slots that leave", freezeStep),
		step(nameAbort, "End an attempt and keep the slots", plainStep((*ownership.State).Abort)),
		step(nameGive, "Give up the slots that leave", giveStep),
		step(nameDropSlots, "Delete keys of the slots that were given", dropStep),
		step(nameRetake, "Own the slots again that were given", plainStep((*ownership.State).Retake)),
		step(nameArrive, "Prepare for the keys of slots that arrive", arriveStep),
		step(nameTake, "Own the slots that have arrived, or refuse them", takeStep),
		step(nameCancelArrival, "Refuse the slots that arrive", plainStep((*ownership.State).CancelArrival)),
		{Name: nameFence, Usage: "step", Group: "server", Level: call.LevelGroups,
			Summary: "Refuse all attempts of a group that was abandoned",
			Flags:   flags, Handler: machine.Handler(fenceCommand), Hooks: machine.ItemHooks{Unlimited: true}},
		{Name: nameMoveKeys, Usage: "head file access", Group: "server", Level: call.LevelGroups,
			Summary: "Store keys of slots that arrive",
			Flags:   flags, Handler: machine.Handler(moveKeysCommand), Hooks: pageHooks},
		{Name: nameMoveRecords, Usage: "head file access records", Group: "server", Level: call.LevelSizes,
			Summary: "Store keys, pieces of keys and effects of slots that arrive",
			Flags:   flags, Handler: machine.Handler(moveKeysCommand), Hooks: pageHooks},
		{Name: nameMoveTokens, Usage: "head file access records tokens", Group: "server", Level: call.LevelOnce,
			Summary: "Store keys, records and tokens of slots that arrive",
			Flags:   flags, Handler: machine.Handler(moveKeysCommand), Hooks: pageHooks},
		{Name: nameSeal, Group: "server", Level: call.LevelGroups, Summary: "Refuse all slots for ever", Flags: flags,
			Handler: machine.Handler(sealCommand), Hooks: machine.ItemHooks{Unlimited: true}},
	}
}

func sealCommand(ctx *machine.Context) {
	answer := ownership.Busy
	if ctx.State.Ownership.Sealed || !ctx.Machine.HasUnfinished() {
		ctx.Machine.ChangeOwnership(func(o *ownership.State) { answer = o.Seal() })
	}
	ctx.Out.Status(answer.String())
}

// A moveStep applies one of the items that have an attempt as their argument.
type moveStep func(m *machine.Machine, a ownership.Attempt, r ownership.Receipt) ownership.Answer

func (do moveStep) handle(ctx *machine.Context) {
	st := ctx.State
	answer, index := ownership.Invalid, uint64(0)
	a, r, ok := ownership.DecodeStep(ctx.Args[1])
	if ok && st.Level >= call.LevelGroups {
		answer = do(ctx.Machine, a, r)
	}
	if answer == ownership.Taken {
		index = st.Ownership.ArrivalFrom(a.From).Index
	}
	ctx.Out.Status(answer.Status(index))
}

// plainStep returns a step that changes only the ownership state.
func plainStep(change func(*ownership.State, ownership.Attempt) ownership.Answer) moveStep {
	return func(m *machine.Machine, a ownership.Attempt, _ ownership.Receipt) (answer ownership.Answer) {
		m.ChangeOwnership(func(o *ownership.State) { answer = change(o, a) })
		return answer
	}
}

func leaveStep(m *machine.Machine, a ownership.Attempt, r ownership.Receipt) ownership.Answer {
	if m.State().Following() {
		return ownership.Refused
	}
	return plainStep((*ownership.State).Leave)(m, a, r)
}

func freezeStep(m *machine.Machine, a ownership.Attempt, r ownership.Receipt) ownership.Answer {
	if o := m.State().Ownership; o.Stage == ownership.Leaving && o.Outgoing == a && !m.Drain(a) {
		return ownership.Busy
	}
	return plainStep((*ownership.State).Freeze)(m, a, r)
}

func giveStep(m *machine.Machine, a ownership.Attempt, r ownership.Receipt) (answer ownership.Answer) {
	m.State().PassLastTime()
	r.Keys, r.Clock = m.State().KeysIn(a.Slots), m.State().Clock
	m.ChangeOwnership(func(o *ownership.State) { answer = o.Give(a, r) })
	return answer
}

func dropStep(m *machine.Machine, a ownership.Attempt, r ownership.Receipt) ownership.Answer {
	if answer := plainStep((*ownership.State).Drop)(m, a, r); answer != ownership.OK {
		return answer
	}
	m.Entry().Work += machine.SweepPerEntry * call.WorkStore
	m.Sweep()
	if m.State().Ownership.Stage == ownership.Dropping {
		return ownership.Pending
	}
	return ownership.OK
}

func arriveStep(m *machine.Machine, a ownership.Attempt, r ownership.Receipt) ownership.Answer {
	if m.State().Ownership.Group != 0 && m.State().Shared.Version == 0 {
		return ownership.Busy
	}
	return plainStep((*ownership.State).Arrive)(m, a, r)
}

func takeStep(m *machine.Machine, a ownership.Attempt, r ownership.Receipt) (answer ownership.Answer) {
	st := m.State()
	owned := st.Ownership.Owned
	m.ChangeOwnership(func(o *ownership.State) { answer = o.Take(a, r, st.KeysIn(a.Slots), st.Index) })
	if st.Ownership.Owned == owned {
		return answer
	}
	st.Clock = max(st.Clock, r.Clock) // otherwise a key that has expired at the source could appear again
	st.UpdateAccessTime()
	m.SlotsGained(a)
	return answer
}
