package call

import "github.com/redraftdb/redraft/fsm/logitem"

// Effects collects what a command does to each of its keys, while slots move to another group (package move).
//
// An effect is a command that names one key. Run on a copy of that key, with the same clock and parameters, it gives exactly the same value.
// A command with one key that draws no random number is its own effect. Other commands may state theirs with Context.Effect.
// A key that has changed without an effect is sent again as a whole, which is always right, but slow for a large key.
type Effects struct {
	Wanted     bool     // the machine collects effects; otherwise the handler need not prepare any
	Incomplete bool     // the handler has changed more than its effects say
	Items      [][]byte // the effects, in the encoding of package logitem
}

// Effect states an effect of the command. Call it only if ctx.Result.Effects.Wanted is set. It copies the arguments.
func (ctx *Context) Effect(name string, args ...[]byte) {
	ctx.Result.Effects.Items = append(ctx.Result.Effects.Items, logitem.Append(nil, 0, append([][]byte{[]byte(name)}, args...)))
}
