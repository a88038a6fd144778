package fsm

import (
	"encoding/binary"
	"math"

	"github.com/zeebo/xxh3"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/move"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/fsm/wire"
)

// The items of a move. Package ownership describes their order. Each answers with a status that ownership.ParseStatus reads, and is
// harmless if it comes late or twice.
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
			Handler: handler(do.handle), Hooks: internalHooks{unlimited: true}}
	}
	page := internalHooks{unlimited: true, bringsKeys: true, countsAs: command.Write | command.DenyOOM}
	return []*command.Spec{
		step(nameLeave, "Begin an attempt to move slots away", leaveStep),
		step(nameFreeze, "Refuse writes to the slots that leave", plainStep((*Ownership).Freeze)),
		step(nameAbort, "End an attempt and keep the slots", plainStep((*Ownership).Abort)),
		step(nameGive, "Give up the slots that leave", giveStep),
		step(nameDropSlots, "Delete keys of the slots that were given", dropStep),
		step(nameRetake, "Own the slots again that were given", plainStep((*Ownership).Retake)),
		step(nameArrive, "Prepare for the keys of slots that arrive", arriveStep),
		step(nameTake, "Own the slots that have arrived, or refuse them", takeStep),
		step(nameCancelArrival, "Refuse the slots that arrive", plainStep((*Ownership).CancelArrival)),
		{Name: nameFence, Usage: "step", Group: "server", Level: call.LevelGroups,
			Summary: "Refuse all attempts of a group that was abandoned",
			Flags:   flags, Handler: handler(fenceCommand), Hooks: internalHooks{unlimited: true}},
		{Name: nameMoveKeys, Usage: "head file access", Group: "server", Level: call.LevelGroups,
			Summary: "Store keys of slots that arrive",
			Flags:   flags, Handler: handler(moveKeysCommand), Hooks: page},
		{Name: nameMoveRecords, Usage: "head file access records", Group: "server", Level: call.LevelSizes,
			Summary: "Store keys, pieces of keys and effects of slots that arrive",
			Flags:   flags, Handler: handler(moveKeysCommand), Hooks: page},
		{Name: nameMoveTokens, Usage: "head file access records tokens", Group: "server", Level: call.LevelOnce,
			Summary: "Store keys, records and tokens of slots that arrive",
			Flags:   flags, Handler: handler(moveKeysCommand), Hooks: page},
		{Name: nameSeal, Group: "server", Level: call.LevelGroups, Summary: "Refuse all slots for ever", Flags: flags,
			Handler: handler(sealCommand), Hooks: internalHooks{unlimited: true}},
	}
}

func stepItem(name string, a Attempt, r Receipt) []byte {
	return item(name, string(ownership.EncodeStep(a, r)))
}

// Leave returns the item for ownership.State.Leave. It also answers Refused while the cluster follows another server.
func Leave(a Attempt) []byte { return stepItem(nameLeave, a, Receipt{}) }

// Freeze returns the item for ownership.State.Freeze. It ends the blocking commands that wait for the slots with a refusal.
func Freeze(a Attempt) []byte { return stepItem(nameFreeze, a, Receipt{}) }

// Abort returns the item for ownership.State.Abort.
func Abort(a Attempt) []byte { return stepItem(nameAbort, a, Receipt{}) }

// Give returns the item for ownership.State.Give. r is that of the Sender, after its Next has returned nil in the stage Frozen. The
// item adds the number of keys and the clock. The complete receipt for Take is Ownership.Receipt from then on.
func Give(a Attempt, r Receipt) []byte { return stepItem(nameGive, a, r) }

// Drop returns the item for ownership.State.Drop. It deletes some keys, and answers Pending if more are left. Every later entry
// deletes some, too, so the attempt ends even if the item is not repeated. After that end it answers Outdated.
func Drop(a Attempt) []byte { return stepItem(nameDropSlots, a, Receipt{}) }

// Retake returns the item for ownership.State.Retake.
func Retake(a Attempt) []byte { return stepItem(nameRetake, a, Receipt{}) }

// Arrive returns the item for ownership.State.Arrive. It also answers Busy until a data group has the shared state.
func Arrive(a Attempt) []byte { return stepItem(nameArrive, a, Receipt{}) }

// Take returns the item for ownership.State.Take. If it takes the slots, it moves the machine's clock up to that of the receipt.
func Take(a Attempt, r Receipt) []byte { return stepItem(nameTake, a, r) }

// CancelArrival returns the item for ownership.State.CancelArrival.
func CancelArrival(a Attempt) []byte { return stepItem(nameCancelArrival, a, Receipt{}) }

// Seal returns the item for ownership.State.Seal.
func Seal() []byte { return item(nameSeal) }

func sealCommand(ctx *commandContext) {
	answer := ownership.Invalid
	ctx.machine.changeOwnership(func(o *Ownership) { answer = o.Seal() })
	ctx.Out.Status(answer.String())
}

// A moveStep applies one of the items that have an attempt as their argument.
type moveStep func(m *Machine, a Attempt, r Receipt) ownership.Answer

func (do moveStep) handle(ctx *commandContext) {
	st := ctx.state
	answer, index := ownership.Invalid, uint64(0)
	a, r, ok := ownership.DecodeStep(ctx.Args[1])
	if ok && st.Level >= call.LevelGroups {
		answer = do(ctx.machine, a, r)
	}
	if answer == ownership.Taken {
		index = st.ownership.ArrivalFrom(a.From).Index
	}
	ctx.Out.Status(answer.Status(index))
}

// plainStep returns a step that concerns nothing but the ownership.
func plainStep(change func(*Ownership, Attempt) ownership.Answer) moveStep {
	return func(m *Machine, a Attempt, _ Receipt) (answer ownership.Answer) {
		m.changeOwnership(func(o *Ownership) { answer = change(o, a) })
		return answer
	}
}

func leaveStep(m *Machine, a Attempt, r Receipt) ownership.Answer {
	if m.state.source.Following() {
		return ownership.Refused
	}
	return plainStep((*Ownership).Leave)(m, a, r)
}

func giveStep(m *Machine, a Attempt, r Receipt) (answer ownership.Answer) {
	r.Keys, r.Clock = m.state.keysIn(a.Slots), m.state.Clock
	m.changeOwnership(func(o *Ownership) { answer = o.Give(a, r) })
	return answer
}

func dropStep(m *Machine, a Attempt, r Receipt) ownership.Answer {
	if answer := plainStep((*Ownership).Drop)(m, a, r); answer != ownership.OK {
		return answer
	}
	m.worked += sweepPerEntry * call.WorkStore
	m.sweep()
	if m.state.ownership.Stage == ownership.Dropping {
		return ownership.Pending
	}
	return ownership.OK
}

func arriveStep(m *Machine, a Attempt, r Receipt) ownership.Answer {
	if m.state.ownership.Group != 0 && m.state.shared.version == 0 {
		return ownership.Busy
	}
	return plainStep((*Ownership).Arrive)(m, a, r)
}

func takeStep(m *Machine, a Attempt, r Receipt) (answer ownership.Answer) {
	st := m.state
	owned := st.ownership.Owned
	m.changeOwnership(func(o *Ownership) { answer = o.Take(a, r, st.keysIn(a.Slots), st.index) })
	if st.ownership.Owned == owned {
		return answer
	}
	st.Clock = max(st.Clock, r.Clock) // otherwise a key that has expired at the source could appear again
	st.updateAccessTime()
	m.slotsGained(a)
	return answer
}

// keysItem returns the item that carries a page, and the receipt that includes it. sent is the receipt of the items before.
func keysItem(a *Attempt, sent Receipt, file, access, records, tokens []byte) ([]byte, Receipt) {
	args := [][]byte{[]byte(nameMoveKeys), nil, file, access}
	if len(tokens) > 0 {
		args = [][]byte{[]byte(nameMoveTokens), nil, file, access, records, tokens}
	} else if len(records) > 0 {
		args = [][]byte{[]byte(nameMoveRecords), nil, file, access, records}
	}
	next := Receipt{Items: sent.Items + 1, Digest: digestPage(sent.Digest, args[2:])}
	for _, n := range []uint64{uint64(a.From), a.Number, next.Items, sent.Digest, next.Digest} {
		args[1] = binary.AppendUvarint(args[1], n)
	}
	return logitem.Append(make([]byte, 0, logitem.Size(args)), 0, args), next
}

// digestPage adds the arguments of an item after its head to a digest.
func digestPage(digest uint64, page [][]byte) uint64 {
	for _, b := range page {
		digest = xxh3.HashSeed(b, digest)
	}
	return digest
}

func moveKeysCommand(ctx *commandContext) {
	head, page := wire.NewReader(ctx.Args[1]), ctx.Args[2:]
	source := head.Uvarint()
	number := head.Uvarint()
	sequence := head.Uvarint()
	before := head.Uvarint()
	after := head.Uvarint()
	answer := ownership.Invalid
	switch {
	case len(page) > 2 && ctx.state.Level < ctx.Spec.Level: // the level has reached the source first
		answer = ownership.Busy
	case head.Done() && source <= math.MaxInt32 && digestPage(before, page) == after:
		ctx.machine.changeOwnership(func(o *Ownership) {
			var fresh bool
			answer, fresh = o.Receive(int(source), number, sequence, before, after)
			if a := o.ArrivalFrom(int(source)); fresh && !ctx.loadPage(page, &a.Slots) {
				answer = o.CancelArrival(a.Attempt)
			}
		})
	}
	ctx.Out.Status(answer.Status(0))
}

// loadPage stores the tokens and the whole keys of a page, and then applies its records. It returns false if something is damaged.
func (ctx *commandContext) loadPage(page [][]byte, arriving *slots.Set) bool {
	st := ctx.state
	file := page[0]
	access := page[1]
	hasRecords := len(page) > 2
	if tokens := optionalArg(page, 3); tokens != nil {
		ctx.Overspend(int64(len(tokens)))
		if st.tokens.Load(tokens, arriving) != nil {
			return false
		}
	}
	if len(file) > 0 || !hasRecords {
		options := keyspace.ReadOptions{Limits: st.parameters.data.Limits, Modules: ModuleCodecs(st.Level)}
		keys, err := st.Databases[0].LoadBatch(file, access, arriving, options, st.indexes.KeyChanged)
		ctx.Overspend(int64(keys) * call.WorkStore)
		if err != nil || !hasRecords {
			return err == nil
		}
	}
	target := move.Target{DB: st.Databases[0], Slots: arriving, Commands: ctx.machine.table, Level: st.Level, Codecs: ModuleCodecs(st.Level),
		Changed: st.indexes.KeyChanged}
	work, ok := target.Load(page[2])
	ctx.Overspend(work)
	return ok
}
