package call

import "github.com/redraftdb/redraft/fsm/command"

// Effects collects what a command does to each of its keys, for moves of slots (package move) and the change feed (package capture).
//
// An effect is a command that names one key. Run on a copy of that key, with the same clock and parameters, it gives exactly the same value.
// A command with one key that draws no random number is its own effect. Other commands may state theirs with Context.Effect.
// A key that has changed without an effect is sent again as a whole, which is always right, but slow for a large key.
type Effects struct {
	Wanted     bool // the machine collects effects; otherwise the handler need not prepare any
	Incomplete bool // the handler has changed more than its effects say
	Commands   Commands
}

// Effect states an effect of the command. Call it only if ctx.Result.Effects.Wanted is set. A long argument must not change until
// the command has ended; see Commands.
func (ctx *Context) Effect(name string, args ...[]byte) {
	ctx.Result.Effects.Commands.Append(name, args...)
}

// HasEffects reports whether a command works on keys itself. Others, such as scripts and transactions, only run commands that do.
func HasEffects(spec *command.Spec) bool {
	return spec.HasKeys() && spec.Script == 0 && !spec.Is(command.Internal) && MayChange(spec)
}

// KeyOfEffect returns the key of an effect, and its command. ok is false unless the command names one key and can reach no other.
func KeyOfEffect(table *command.Table, args [][]byte) (key []byte, spec *command.Spec, ok bool) {
	if len(args) == 0 {
		return nil, nil, false
	}
	spec, found := table.Lookup(args)
	if found != command.Found || !spec.Accepts(len(args)) || len(spec.Keys) != 1 || !HasEffects(spec) {
		return nil, nil, false
	}
	keyCount := 0
	spec.EachKey(args, func(name []byte, channel bool) {
		key = name
		ok = !channel
		keyCount++
	})
	return key, spec, ok && keyCount == 1
}
