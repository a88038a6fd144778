package tokens

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/components/scripting"
	"github.com/redraftdb/redraft/fsm/internal/components/source"
	"github.com/redraftdb/redraft/fsm/internal/components/transactions"
	"github.com/redraftdb/redraft/fsm/internal/headroom"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/once"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
)

// The arguments of the item are a Token, the client's protocol, and the item of a command, a script or a transaction. It always counts as a
// write that needs memory. When the leader refuses it, the client's node asks Recall whether it is a retry.
const nameOnce = "redraft-once"

// Errors of RAFT ONCE.
const (
	errTokenUsed    = "TOKENUSED the token was used for another command, or by another user; this command was not applied"
	errReplyNotKept = "APPLIED the command was applied earlier; its reply was longer than 1 MiB, and was not kept"
)

func commands() []*command.Spec {
	inner := func(args [][]byte) [][]byte { return args[3:] }
	return []*command.Spec{
		{Name: nameOnce, Usage: "token protocol item", Group: "server", Level: call.LevelOnce,
			Summary: "Apply an item unless its token was used", Flags: command.Write | command.Internal,
			Handler: machine.Handler(onceCommand),
			Hooks: machine.ItemHooks{Check: checkOnce, Items: inner, Guarded: inner, Footprint: addToken,
				CountsAs: command.Write | command.DenyOOM, CarriesShortage: true}},
	}
}

// RepliesDiffer reports whether the reply to a command, such as OBJECT FREQ, differs between nodes. A transaction with a token must not
// contain it.
func RepliesDiffer(spec *command.Spec) bool {
	return spec.FullName() == "object|freq" || spec.FullName() == "object|idletime"
}

// HasToken reports whether an item is a write with a token.
func HasToken(item []byte) bool { return string(logitem.Name(item)) == nameOnce }

// Unwrap returns the item that a token wraps. It returns any other item as it is.
func Unwrap(item []byte) []byte {
	if !HasToken(item) {
		return item
	}
	var room [4][]byte // the name, the token, the protocol and the wrapped item
	_, args, _ := logitem.Read(item, room[:0])
	if len(args) != len(room) {
		return item
	}
	return args[3]
}

// prefetchKey implements machine.Hooks.PrefetchKey. It returns the first key of the item that a token wraps. It runs for every item, so
// it starts with a cheap check: whether the first argument has the length of a Token.
func prefetchKey(item, first []byte) []byte {
	if len(first) != len(Token{}) {
		return first
	}
	return logitem.FirstKey(Unwrap(item))
}

func checkOnce(m *machine.Machine, args [][]byte) error {
	if _, ok := once.ParseToken(args[1]); !ok {
		return fmt.Errorf("a token: %w", logitem.ErrFormat)
	}
	spec, inner, _, err := m.ReadItem(args[3], nil)
	if err != nil {
		return err
	}
	hooks := machine.ItemHooksOf(spec)
	switch {
	case hooks.Script || spec.Name == transactions.ItemName:
		return hooks.Check(m, inner)
	case spec.Is(command.Internal) || !spec.IsLogged():
		return machine.ErrNested
	}
	return nil
}

// addToken adds the slot of the token, which changes even if the commands only read that slot.
func addToken(f *machine.Footprint, args [][]byte) {
	t, ok := once.ParseToken(args[1])
	if ok && t.Slot() != once.NoSlot {
		f.AddSlot(t.Slot(), true)
	} else if f.State.Ownership.Group != 0 {
		f.Refused = true
	}
}

func onceCommand(ctx *machine.Context) {
	token, ok := once.ParseToken(ctx.Args[1])
	if !ok || ctx.State.Level < call.LevelOnce { // the level reaches a data group after group 0
		machine.RefuseSlot(ctx.Out)
		return
	}
	answered := recall(ctx.State, token, ctx.Out, &ctx.Meter)
	if answered {
		return
	}
	if refusal := refusalOfNewToken(ctx); refusal != "" {
		ctx.Out.Error(refusal)
		return
	}
	Of(ctx.Machine).runFirst(ctx, token)
}

// refusalOfNewToken returns the error for a new token if there is no room for more, or an empty string. A command that has run must keep its
// reply. So the check comes first, and one reply may exceed the limits.
func refusalOfNewToken(ctx *machine.Context) string {
	if ctx.State.Level < call.LevelProduction {
		return ""
	}
	g := &ctx.Machine.Entry().Growth
	if size := storeOf(ctx.State).Bytes(); g.TokenLimit != 0 && size > g.TokenLimit {
		return fmt.Sprintf("%s Reason: the tokens of RAFT ONCE take %d bytes of memory, and there is room for %d",
			headroom.ErrOOM, size, g.TokenLimit)
	}
	g.Measure(ctx.State)
	if !g.Add(0) {
		return g.Refusal()
	}
	return ""
}

// A firstRun is the sink and the context of the item that runs with a new token.
type firstRun struct {
	once.Recorder
	ctx *machine.Context // nil before the first token
}

// Client implements machine.Keeper.
func (run *firstRun) Client() reply.Sink { return run.Out }

// runFirst runs the item of a new token, and stores its reply.
func (t *Tokens) runFirst(ctx *machine.Context, token *once.Token) {
	run := &t.run
	if run.ctx == nil {
		run.ctx = t.machine.NewContext()
	}
	run.Reset(ctx.Out, string(ctx.Args[2]) == "3")
	entry := t.machine.Entry()
	entry.ScriptWrote = false
	run.ctx.Budget = ctx.Budget
	run.ctx.Apply(ctx.Args[3], uint64(ctx.Random), run)
	ctx.Budget = run.ctx.Budget
	if !run.wasRefused(entry.ScriptWrote) {
		t.removeExpired(2) // two for each new token, so that tokens are removed faster than they are added
		t.store().Add(token, ctx.State.Clock, run.Encoded())
		for _, o := range t.outboxes {
			o.Add(token, ctx.State.Clock, run.Encoded())
		}
	}
	run.ctx.End()
	run.Out = nil
}

// wasRefused reports whether the item has changed nothing, for a reason after which clients send it again. Its token then stays unused.
func (run *firstRun) wasRefused(scriptWrote bool) bool {
	text := run.ErrorText()
	if text == nil {
		return run.IsNull() && run.ctx.Spec.Name == transactions.ItemName // a watched key has changed
	}
	refusals := []string{scripting.ErrNoScript, scripting.ErrNoFunction, headroom.ErrOOM, source.ErrReadOnly, source.ErrLoading}
	return !scriptWrote && slices.ContainsFunc(refusals, func(r string) bool { return bytes.HasPrefix(text, []byte(r)) })
}

// Recall answers for a token that was used: with the first reply, or with an error if the commands or the user differ. For an unused token
// it writes nothing, and returns false. The caller makes sure that the machine is current, and owns the token's slot.
func Recall(m *machine.Machine, t *Token, out reply.Sink) (answered bool) {
	m.RLock()
	defer m.RUnlock()
	return recall(m.State(), (*once.Token)(t), out, &call.Meter{})
}

// recall is Recall under the lock. It counts its work in meter.
func recall(st *state.State, t *once.Token, out reply.Sink, meter *call.Meter) (answered bool) {
	encoded, use := storeOf(st).Find(t, expiredUpTo(st))
	meter.SpendUnchecked(int64(len(encoded) / call.BytesPerUnit))
	switch {
	case use == once.Unused:
		return false
	case use == once.ForOthers:
		out.Error(errTokenUsed)
	case len(encoded) == 0:
		out.Error(errReplyNotKept)
	case out != reply.Discard:
		once.Replay(encoded, out)
	}
	return true
}
