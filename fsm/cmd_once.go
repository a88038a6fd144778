package fsm

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/once"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/lua"
	"github.com/redraftdb/redraft/fsm/reply"
)

// The item of RAFT ONCE has a Token, the client's protocol, and the item of a command, a script or a transaction. It always counts as a
// write that needs memory. When the leader refuses it, the client's node asks Recall whether it is a repetition.
const nameOnce = "redraft-once"

const (
	paramOnceKeep = "once-keep-seconds"
	auxTokens     = "redraft-tokens"

	// tokenSlack is the time in ms for which an expired token may stay in memory. So tokens cause about one entry a second at most.
	tokenSlack = 1000
)

func onceCommands() []*command.Spec {
	inner := func(args [][]byte) [][]byte { return args[3:] }
	return []*command.Spec{
		{Name: nameOnce, Usage: "token protocol item", Group: "server", Level: call.LevelOnce,
			Summary: "Apply an item unless its token was used", Flags: command.Write | command.Internal,
			Handler: handler(onceCommand), Hooks: internalHooks{check: checkOnce, items: inner, guarded: inner, hasToken: true,
				countsAs: command.Write | command.DenyOOM, carriesShortage: true}},
	}
}

// A Token identifies a write of RAFT ONCE by the client's token, the user and the commands.
type Token once.Token

// NewTokenFor returns the Token for a client's token, and the name and the acl.User.Identity of its user. Add must follow.
func NewTokenFor(name []byte, user string, identity uint64) Token {
	return Token(once.NewToken(name, user, identity))
}

// NewToken is NewTokenFor for a user with the identity 0, such as the default user.
func NewToken(name []byte, user string) Token { return NewTokenFor(name, user, 0) }

// ParseToken returns the Token whose bytes are b. ok is false if they are invalid.
func ParseToken(b []byte) (_ Token, ok bool) {
	if t, ok := once.ParseToken(b); ok {
		return Token(*t), true
	}
	return Token{}, false
}

// Add adds a command in the database db. EVAL counts as EVALSHA of the same script, because libraries switch between the two.
func (t *Token) Add(spec *command.Spec, db int, args [][]byte) {
	token := (*once.Token)(t)
	name := spec.FullName()
	rest := args[1:]
	switch {
	case spec.Script == command.BySource:
		name, rest = "script "+lua.Digest(args[1]), args[2:]
	case spec.Script == command.ByDigest:
		name, rest = "script "+string(bytes.ToLower(args[1])), args[2:]
	case spec.Parent() != nil:
		rest = args[2:]
	}
	token.AddCommand(db, name, rest)
	spec.EachKey(args, func(key []byte, channel bool) {
		if db == 0 || channel {
			token.AddKey(key)
		}
	})
}

// Slot returns the slot of the first key in database 0. Without such a key it returns command.Slots, and the token belongs to group 0.
func (t *Token) Slot() int { return (*once.Token)(t).Slot() }

// Draft returns the item that applies inner at most once, and answers with its first reply. resp3 says which protocol the client uses.
func (t *Token) Draft(resp3 bool, inner logitem.Draft) logitem.Draft {
	return logitem.Draft{Args: [][]byte{[]byte(nameOnce), t[:], {protocolByte(resp3)}}, Inner: []logitem.Draft{inner}}
}

// AppendItem appends the item of Draft to dst. following is for logitem.Header.
func (t *Token) AppendItem(dst []byte, following int, resp3 bool, inner []byte) []byte {
	return logitem.Header{Following: following}.Append(dst, [][]byte{[]byte(nameOnce), t[:], {protocolByte(resp3)}, inner})
}

func protocolByte(resp3 bool) byte {
	if resp3 {
		return '3'
	}
	return '2'
}

// RepliesDiffer reports whether each node has its own reply to a command on data. A transaction with a token must not contain it.
func RepliesDiffer(spec *command.Spec) bool {
	return spec.FullName() == "object|freq" || spec.FullName() == "object|idletime"
}

// unwrapOnce returns the item within one of RAFT ONCE. Any other item is returned as it is.
func unwrapOnce(item []byte) []byte {
	if string(logitem.Name(item)) == nameOnce {
		var room [4][]byte
		if _, args, _ := logitem.Read(item, room[:0]); len(args) == len(room) {
			return args[3]
		}
	}
	return item
}

// checkOnce is CheckItem for the arguments of the item.
func checkOnce(m *Machine, args [][]byte) error {
	if _, ok := once.ParseToken(args[1]); !ok {
		return fmt.Errorf("a token: %w", logitem.ErrFormat)
	}
	spec, inner, _, err := m.readItem(args[3], nil)
	switch {
	case err != nil:
		return err
	case spec.Name == nameScript || spec.Name == nameTransaction:
		return hooksOf(spec).check(m, inner)
	case spec.Is(command.Internal) || !spec.IsLogged():
		return errNested
	}
	return nil
}

// addToken adds the slot of a token, which changes even if the commands only read that slot.
func (f *footprint) addToken(b []byte) {
	if t, ok := once.ParseToken(b); ok && t.Slot() != once.NoSlot {
		f.addSlot(t.Slot(), true)
	} else {
		f.refused = f.refused || f.state.ownership.Group != 0
	}
}

// A firstRun is the sink and the context of the item that runs with a new token.
type firstRun struct {
	once.Recorder
	ctx         *commandContext // nil before the first token
	scriptWrote bool            // a script has called a command that writes
}

// clientOf returns the sink that gets what is written to out. It is reply.Discard on a node where nobody waits for the reply.
func clientOf(out reply.Sink) reply.Sink {
	if run, ok := out.(*firstRun); ok {
		return run.Out
	}
	return out
}

func onceCommand(ctx *commandContext) {
	m, st := ctx.machine, ctx.state
	token, ok := once.ParseToken(ctx.Args[1])
	if !ok || st.Level < call.LevelOnce { // the level reaches a data group after group 0
		refuseSlot(ctx.Out)
		return
	}
	if m.recall(token, ctx.Out, &ctx.Meter) {
		return
	}
	refusal := m.growth.tokenRefusal(st)
	if refusal != "" {
		ctx.Out.Error(refusal)
		return
	}
	run, item := &m.firstRun, ctx.Args[3]
	if run.ctx == nil {
		run.ctx = newContext(m)
	}
	run.Reset(ctx.Out, string(ctx.Args[2]) == "3")
	run.ctx.Budget, run.scriptWrote = ctx.Budget, false
	m.apply(run.ctx, item, uint64(ctx.Random), run)
	ctx.Budget = run.ctx.Budget
	if !run.wasRefused() {
		st.tokens.Expire(tokensExpired(st), 2) // so that tokens go faster than they come
		st.tokens.Add(token, st.Clock, run.Encoded())
		for _, s := range m.senders {
			s.tokens.Add(token, st.Clock, run.Encoded())
		}
	}
	run.ctx.end()
	run.Out = nil
}

// wasRefused reports whether the item has changed nothing, for a reason after which clients send it again. Then its token stays unused.
func (run *firstRun) wasRefused() bool {
	text := run.ErrorText()
	if text == nil {
		return run.IsNull() && run.ctx.Spec.Name == nameTransaction
	}
	refusals := []string{errNoScript, errNoFunction, errOOM, errReadOnly, errLoading}
	return !run.scriptWrote && slices.ContainsFunc(refusals, func(r string) bool { return bytes.HasPrefix(text, []byte(r)) })
}

// Recall answers for a token that was used: with the first reply, or with an error if the commands or the user differ. For an unused token
// it writes nothing, and returns false. The caller makes sure that the machine is current, and owns the token's slot.
func (m *Machine) Recall(t *Token, out reply.Sink) (answered bool) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.recall((*once.Token)(t), out, &call.Meter{})
}

// recall is Recall under the lock. It counts its work in meter.
func (m *Machine) recall(t *once.Token, out reply.Sink, meter *call.Meter) (answered bool) {
	encoded, use := m.state.tokens.Find(t, tokensExpired(m.state))
	meter.Overspend(int64(len(encoded) / call.BytesPerUnit))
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

// TokenBytes returns how many bytes of Machine.Used are tokens and their replies. It takes no lock.
func TokenBytes(m *Machine) int64 { return m.tokenBytes.Load() }

// tokensExpired returns the time up to which tokens have expired, in ms since the epoch.
func tokensExpired(st *state) int64 { return st.Clock - st.parameters.onceKeep }

// tokensDue returns when an entry must remove tokens, in ms since the epoch; 0 if there are none.
func tokensDue(st *state) int64 {
	if st.tokens.Len() == 0 {
		return 0
	}
	return st.tokens.Oldest() + st.parameters.onceKeep + tokenSlack
}
