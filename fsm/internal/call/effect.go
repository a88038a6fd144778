package call

import "github.com/redraftdb/redraft/fsm/command"

// Effects collects what a command does to each of its keys, for moves of slots (package move) and the change feed (package capture).
//
// An effect is a command that names one key. Running it on a copy of that key, with the same clock and parameters, gives exactly the same
// value as the original command did. A command with one key that draws no random number is its own effect. Other commands may state theirs
// with Context.Effect. A key that has changed without an effect is sent again in full, which is always correct, but slow for a large key.
type Effects struct {
	Wanted     bool // the machine collects effects; otherwise the handler need not prepare any
	Incomplete bool // the handler has changed more than its effects say
	Commands   Commands
	Clock      int64 // if not 0, the command has the same effect again only if it runs at this time, in ms since the epoch
}

// Effect adds an effect of the running command to ctx.Result.Effects. Call it only if ctx.Result.Effects.Wanted is set. A long argument
// must not change until the command has ended; see Commands.
func (ctx *Context) Effect(name string, args ...[]byte) {
	ctx.Result.Effects.Commands.Append(name, args...)
}

// HasEffects reports whether a command may change keys directly. Scripts and transactions do not: they only run other commands that do.
func HasEffects(spec *command.Spec) bool {
	return spec.HasKeys() && spec.Script == 0 && !spec.Is(command.Internal) && MayChange(spec)
}

// KeyOfEffect returns the key and the command spec of the effect args. ok is false unless the command names exactly one key and cannot
// access any other key.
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
