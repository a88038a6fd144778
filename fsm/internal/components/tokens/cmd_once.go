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

// nameOnce is the name of the item of RAFT ONCE. Its arguments are a Token, the client's protocol version, and the wrapped item: a command,
// a script or a transaction. It always counts as a write that needs memory. If the leader refuses the item, the client's node calls Recall
// to find out whether the write is a retry that already has a reply.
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
			Hooks: machine.ItemHooks{Check: checkOnce, Items: inner, Guarded: inner,
				Footprint: func(_ *machine.Machine, f *machine.Footprint, args [][]byte) { AddToken(f, args[1]) },
				CountsAs:  command.Write | command.DenyOOM, CarriesShortage: true}},
	}
}

// RepliesDiffer reports whether the reply to a command differs between nodes, as it does for OBJECT FREQ. A transaction with a token must
// not contain such a command.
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
func prefetchKey(item, firstArg []byte) []byte {
	if len(firstArg) != len(Token{}) {
		return firstArg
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

// AddToken adds a token to f as if it were a key that is written, because it is stored in its slot even if the commands only read.
func AddToken(f *machine.Footprint, token []byte) {
	t, ok := once.ParseToken(token)
	if ok && t.Slot() != once.NoSlot {
		f.AddKeys(machine.KeyUse{Slot: uint16(t.Slot()), Key: t.AsKey(), Writes: true, Watches: true})
	} else if f.State.Ownership.Group != 0 {
		f.Refused = true
	}
}

func onceCommand(ctx *machine.Context) {
	token, ok := once.ParseToken(ctx.Args[1])
	if !ok || ctx.State.Level < call.LevelOnce { // a data group reaches the level later than group 0 does
		machine.RefuseSlot(ctx.Out)
		return
	}
	answered := recall(ctx.State, token, ctx.Out, &ctx.Meter)
	if answered {
		return
	}
	if refusal := RefusalOfNewToken(ctx); refusal != "" {
		ctx.Out.Error(refusal)
		return
	}
	Of(ctx.Machine).runFirst(ctx, token)
}

// RefusalOfNewToken returns the error for a new token if there is no room for it, and otherwise an empty string. Once a command has run,
// its reply must be stored. So the check happens before the command runs, and a single reply may exceed the limits.
func RefusalOfNewToken(ctx *machine.Context) string {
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

// A firstRun holds the reply sink and the context for running an item whose token is new.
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
	if !run.wasRefused(ctx.State.Level, entry.ScriptWrote) {
		t.add(token, run.Encoded())
	}
	run.ctx.End()
	run.Out = nil
}

func (t *Tokens) add(token *once.Token, encodedReply []byte) {
	now := t.machine.State().Clock
	t.removeExpired(2) // two for each new token, so that tokens are removed faster than they are added
	t.store().Add(token, now, encodedReply)
	for _, o := range t.outboxes {
		o.Add(token, now, encodedReply)
	}
}

// IsUsed reports whether a valid token has been used, for any commands.
func IsUsed(st *state.State, token []byte) bool {
	t, _ := once.ParseToken(token)
	_, use := storeOf(st).Find(t, expiredUpTo(st))
	return use != once.Unused
}

// Keep stores a valid token with its reply, unless the token has been used. An empty reply stands for one that is too long to keep.
func (t *Tokens) Keep(token, encodedReply []byte) {
	if parsed, _ := once.ParseToken(token); !IsUsed(t.machine.State(), token) {
		t.add(parsed, encodedReply)
	}
}

// wasRefused reports whether the item was refused without changing anything, in a way that clients respond to by retrying. Its token then
// stays unused, so that the retry can run.
func (run *firstRun) wasRefused(level uint64, scriptWrote bool) bool {
	text := run.ErrorText()
	if text == nil {
		return run.IsNull() && run.ctx.Spec.Name == transactions.ItemName // a watched key has changed
	}
	if level >= call.LevelDefaults {
		text = bytes.TrimPrefix(text, []byte(transactions.ErrAborted))
	}
	return IsRefusal(text, scriptWrote)
}

// IsRefusal reports whether the error of a command leaves its token unused.
func IsRefusal(text []byte, scriptWrote bool) bool {
	refusals := []string{scripting.ErrNoScript, scripting.ErrNoFunction, headroom.ErrOOM, source.ErrReadOnly, source.ErrLoading}
	return !scriptWrote && slices.ContainsFunc(refusals, func(r string) bool { return bytes.HasPrefix(text, []byte(r)) })
}

// Recall looks up a token. If the token has been used, Recall writes the stored reply to out. It writes an error instead if the commands or
// the user differ, or if the reply was too long to keep. For an unused token it writes nothing, and returns false. The caller must make
// sure that the machine is up to date and that its group owns the token's slot. If a pending transaction holds the token, the answer is a
// refusal.
func Recall(m *machine.Machine, t *Token, out reply.Sink) (answered bool) {
	m.RLock()
	defer m.RUnlock()
	if holds := m.State().Holds; holds != nil && holds.HoldsKey(uint16(t.Slot()), (*once.Token)(t).AsKey(), false) {
		machine.RefuseSlot(out)
		return true
	}
	return recall(m.State(), (*once.Token)(t), out, &call.Meter{})
}

// recall is like Recall, but the caller holds the lock. It counts its work in meter.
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
