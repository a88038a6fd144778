package crossgroup

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/agreement"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/components/tickets"
	"github.com/redraftdb/redraft/fsm/internal/components/tokens"
	"github.com/redraftdb/redraft/fsm/internal/components/transactions"
	"github.com/redraftdb/redraft/fsm/internal/headroom"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// namePart is the name of the item that proposes a part. Its arguments are a Head, the watched keys as returned by
// transactions.Transactions.Vouch, and an item for each command.
const namePart = "redraft-propose-part"

const firstCommandArg = 3

func commands() []*command.Spec {
	part := &command.Spec{Name: namePart, Usage: "head watched [item [item ...]]", Group: "transactions", Level: call.LevelProduction,
		Summary: "Hold keys for a part of a transaction, and run it when its turn comes", Flags: command.Write | command.Internal,
		Handler: machine.Handler(partCommand),
		Hooks: machine.ItemHooks{Check: checkPart, Items: func(args [][]byte) [][]byte { return args[firstCommandArg:] },
			CarriesShortage: true, Unlimited: true}}
	return append(messageCommands(), part, readmitSpec())
}

// DraftPart returns the item that proposes a part. head is the result of Head.Append. author may be nil.
//
// The item answers OK if the part is accepted, and the replies to its commands then go to its Waiter. It answers with a null array if a
// watched key has changed already, with an error if there is no room for its token, and with a refusal if it should be tried again.
func DraftPart(author *logitem.Origin, head, watched []byte, commands []logitem.Draft) logitem.Draft {
	return logitem.Draft{Header: logitem.Header{Author: author}, Args: [][]byte{[]byte(namePart), head, watched}, Inner: commands}
}

// parsed is the content of a part's item.
type parsed struct {
	author   *logitem.Origin
	head     Head
	watched  []byte
	commands [][]byte
}

func (p *parsed) parse(item []byte) error {
	h, args, err := logitem.Read(item, nil)
	if err != nil || len(args) < firstCommandArg {
		return logitem.ErrFormat
	}
	p.author = h.Author
	return p.parseArgs(args)
}

func (p *parsed) parseArgs(args [][]byte) (err error) {
	p.watched = args[2]
	p.commands = args[firstCommandArg:]
	p.head, err = ReadHead(args[1])
	return err
}

// isAlone reports whether the part has no other participants.
func (p *parsed) isAlone() bool { return len(p.head.Groups) == 1 }

// level returns the feature level that the part needs.
func (p *parsed) level() uint64 {
	if p.head.Bundle || p.head.Slots != nil || p.head.Rehearsed || p.head.Mark != 0 || p.head.Order != nil {
		return call.LevelDefaults
	}
	return call.LevelProduction
}

func checkPart(m *machine.Machine, args [][]byte) error {
	var p parsed
	if err := p.parseArgs(args); err != nil {
		return err
	}
	return p.check(m, m.Group())
}

// check returns an error unless the part can run in a group.
func (p *parsed) check(m *machine.Machine, group int) error {
	h := &p.head
	if !slices.Contains(h.Groups, group) || (h.Slots != nil && len(p.commands) != 1) || !p.hasValidOrder(group) {
		return agreement.ErrFormat
	}
	if len(h.Once.Token) > 0 {
		if _, ok := tokens.ParseToken(h.Once.Token); !ok || !slices.Contains(h.Groups, h.Once.Home) {
			return agreement.ErrFormat
		}
	}
	if err := transactions.CheckWatched(m, p.watched); err != nil {
		return err
	}
	if err := p.checkCommands(m); err != nil {
		return err
	}
	for i := range h.Steps {
		s := &h.Steps[i]
		inOrder := s.Command < len(p.commands) && (i == 0 || h.Steps[i-1].Command < s.Command)
		if !inOrder || !p.isValid(m, s, group) {
			return agreement.ErrFormat
		}
	}
	return nil
}

func (p *parsed) checkCommands(m *machine.Machine) error {
	if !p.isIndependent() {
		return transactions.CheckCommands(m, p.commands)
	}
	var room [][]byte
	for _, item := range p.commands {
		spec, args, _, err := m.ReadItem(item, room[:0])
		if err != nil {
			return err
		}
		room = args
		if !MayWait(spec) {
			return machine.ErrNested
		}
		if check := machine.ItemHooksOf(spec).Check; check != nil {
			if err := check(m, args); err != nil {
				return err
			}
		}
	}
	return nil
}

// MayWait reports whether an item may be a command of a bundle, or of a part without other participants: it is a client's command, or wraps some.
func MayWait(spec *command.Spec) bool {
	h := machine.ItemHooksOf(spec)
	return !spec.Is(command.Internal) || (spec.Name != namePart && (h.Items != nil || h.Guarded != nil))
}

func (p *parsed) isValid(m *machine.Machine, s *Step, group int) bool {
	isStranger := func(g int) bool { return !slices.Contains(p.head.Groups, g) }
	if !isSet(s.Groups) || !slices.Contains(s.Groups, group) || slices.ContainsFunc(s.Groups, isStranger) {
		return false
	}
	spec, args, h := commandIn(m, p.commands[s.Command])
	switch s.Kind {
	case Split:
		return true
	case Claimed:
		keys, _ := spec.AppendKeys(nil, args)
		return call.GroupHooksOf(spec).Decides != nil && len(keys) == len(s.Keys) && len(keys) > 0
	case Borrowed:
		return h.DB == 0 && !slices.ContainsFunc(s.Keys, func(arg int) bool { return arg >= len(args) })
	}
	return false
}

// clientItem returns the item of the client's command, given a valid item of a part. The two differ for a script.
func clientItem(m *machine.Machine, item []byte) []byte {
	spec, args, _, _ := m.ReadItem(item, nil)
	if hooks := machine.ItemHooksOf(spec); hooks.Script {
		return hooks.Guarded(args)[0]
	}
	return item
}

// commandIn decodes the result of clientItem.
func commandIn(m *machine.Machine, item []byte) (*command.Spec, [][]byte, logitem.Header) {
	spec, args, h, _ := m.ReadItem(clientItem(m, item), nil)
	return spec, args, h
}

func partCommand(ctx *machine.Context) {
	m, st := ctx.Machine, ctx.State
	s := sectionOf(st)
	p := &part{item: bigcopy.Clone(ctx.Waiting.Item)}
	if p.parse(p.item) != nil || st.Level < p.level() { // a data group reaches the level later than group 0 does
		machine.RefuseSlot(ctx.Out)
		return
	}
	if p.head.Ticket.IsSet() && tickets.Of(m).Refuses(p.head.Ticket) {
		machine.RefuseSlot(ctx.Out)
		return
	}
	holds, served := p.holds(m)
	ctx.Spend(call.WorkStore * int64(len(holds)))
	if !served || s.isDraining(st.Ownership, holds) || p.readsTooMuch(m, holds) {
		machine.RefuseSlot(ctx.Out)
		return
	}
	if !transactions.Unchanged(ctx, p.watched) {
		ctx.Out.NullArray()
		return
	}
	entry := m.Entry()
	if len(p.head.Once.Token) > 0 && entry.Shortage != headroom.NoShortage { // as for any token; its reply must not be such an error
		ctx.Out.Error(entry.Shortage.Refusal(&entry.Growth))
		return
	}
	if problem := p.refusalOfLongWrites(m); problem != "" {
		ctx.Out.Error(problem)
		return
	}
	if p.keepsToken(m) {
		if problem := tokens.RefusalOfNewToken(ctx); problem != "" {
			ctx.Out.Error(problem)
			return
		}
	}
	accepted := s.queue.Propose(agreement.Part{ID: p.head.ID, Groups: p.head.Groups, Grace: p.head.Grace, Holds: holds}, m.Group(), st.Clock)
	if !accepted {
		machine.RefuseSlot(ctx.Out)
		return
	}
	p.takeLimits(entry)
	if inFlight := s.queue.MessageBytes(); inFlight >= largeLoanBytes && st.Level >= call.LevelDefaults && p.runsBorrowed(m.Group()) {
		p.promised = inFlight
	}
	s.add(p.head.ID, p)
	s.publishHolds(st)
	Of(m).proposed(p.head.ID)
	ctx.Out.Status("OK")
}

// takeLimits gives the part the limits with which the leader has proposed the current item.
func (p *part) takeLimits(entry *machine.Entry) {
	p.limit = entry.Growth.Limit
	p.tokenLimit = entry.Growth.TokenLimit
	p.share = entry.Growth.Share
	p.shortage = entry.Shortage
}

// isDraining reports whether a slot of the holds is about to be frozen.
func (s *section) isDraining(o *ownership.State, holds []agreement.Hold) bool {
	if o.Stage != ownership.Leaving || o.Outgoing.Number != s.draining {
		return false
	}
	return holdsAnyOf(holds, &o.Outgoing.Slots)
}

func holdsAnyOf(holds []agreement.Hold, set *slots.Set) bool {
	return slices.ContainsFunc(holds, func(h agreement.Hold) bool { return h.Slot < command.Slots && set.Has(int(h.Slot)) })
}

// holdOutsideSlots returns the hold on state.OtherDatabases or state.Messages. Only a transaction with other participants keeps commands from
// using them. A part that is alone merely waits for that. Otherwise each command that waits would make the next one wait, without end.
func (p *parsed) holdOutsideSlots(what uint16) agreement.Hold {
	h := agreement.Hold{Slot: what, Keys: [][]byte{{}}}
	if !p.isAlone() {
		h.Use = agreement.Writes
	}
	return h
}

// holds returns what the part must hold, and whether the group serves all that until the part has run.
func (p *parsed) holds(m *machine.Machine) (holds []agreement.Hold, served bool) {
	if p.head.Slots != nil {
		return p.holdsOnAllKeys(m)
	}
	st := m.State()
	uses := make([]machine.KeyUse, 0, len(p.commands))
	f := machine.Footprint{State: st, Writing: true, Unheld: true, Collect: func(u machine.KeyUse) { uses = append(uses, u) }}
	transactions.AddWatched(&f, p.watched)
	if p.keepsToken(m) {
		tokens.AddToken(&f, p.head.Once.Token)
	}
	for i, item := range p.commands {
		if s := p.head.step(i); s == nil || s.Kind != Borrowed {
			f.AddItem(m, item)
			continue
		}
		spec, args, _ := commandIn(m, item)
		for _, key := range ownKeys(spec, args, p.head.step(i)) {
			f.AddKeys(machine.KeyUse{Slot: command.Slot(key.name), Key: key.name, Writes: key.written})
		}
	}
	// A frozen slot may still be read, but it will be given away without waiting for its readers.
	frozen := func(u machine.KeyUse) bool { return !st.Ownership.Serves(int(u.Slot), true) }
	if f.Refused || slices.ContainsFunc(uses, frozen) {
		return nil, false
	}
	holds = holdsFor(uses)
	if p.head.Mark != 0 {
		return append(holds, p.holdsOfSubscriber()...), true
	}
	if f.OtherDatabases && st.Level >= call.LevelDefaults {
		holds = append(holds, p.holdOutsideSlots(state.OtherDatabases))
	}
	// In a data group, only a transaction that subscribes holds the messages. Any other hold is enough to wait for that.
	if f.Publishes && (m.Group() == 0 || len(holds) == 0) && p.isIndependent() && st.Level >= call.LevelDefaults {
		holds = append(holds, p.holdOutsideSlots(state.Messages))
	}
	return holds, true
}

func useOf(u *machine.KeyUse) (use agreement.Use) {
	if u.Writes {
		use |= agreement.Writes
	}
	if u.Watches {
		use |= agreement.Watches
	}
	return use
}

// holdsFor groups the uses of keys by slot and by kind.
func holdsFor(uses []machine.KeyUse) (holds []agreement.Hold) {
	slices.SortFunc(uses, func(a, b machine.KeyUse) int {
		if a.Slot != b.Slot {
			return cmp.Compare(a.Slot, b.Slot)
		}
		return cmp.Or(cmp.Compare(useOf(&a), useOf(&b)), bytes.Compare(a.Key, b.Key))
	})
	holds = make([]agreement.Hold, 0, len(uses))
	keys := make([][]byte, 0, len(uses)) // all holds share it
	for len(uses) > 0 {
		h := agreement.Hold{Slot: uses[0].Slot, Use: useOf(&uses[0])}
		first, wholeSlot := len(keys), false
		for ; len(uses) > 0 && uses[0].Slot == h.Slot && useOf(&uses[0]) == h.Use; uses = uses[1:] {
			wholeSlot = wholeSlot || uses[0].WholeSlot
			if len(keys) == first || !bytes.Equal(keys[len(keys)-1], uses[0].Key) {
				keys = append(keys, uses[0].Key)
			}
		}
		if !wholeSlot {
			h.Keys = keys[first:]
		}
		holds = append(holds, h)
	}
	return holds
}
