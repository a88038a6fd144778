package keys

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
)

func memoryCommands() []*command.Spec {
	return []*command.Spec{
		{Name: "memory", Group: "server", Since: "4.0.0", Summary: "A container for commands about memory", Sub: []*command.Spec{
			{Name: "usage", Usage: "key [SAMPLES count]", Since: "4.0.0", Complexity: "O(1), O(N) for a large value of N segments",
				Summary: "Return the approximate memory of a key and its value, in bytes", Flags: command.ReadOnly,
				Keys: command.KeyAt(2, command.RO), Handler: call.Handler(memoryUsageCommand),
				Differs: "The size is counted rather than sampled. It reflects redraft's own memory layout, and is the same on all nodes."},
			command.HelpSub("4.0.0", call.Handler(call.Help)),
		}},
	}
}

// memoryUsageCommand counts the memory exactly, so the number of samples does not matter.
func memoryUsageCommand(ctx *call.Context) {
	for i := 3; i < len(ctx.Args); i += 2 {
		if !command.IsWord(ctx.Args[i], "SAMPLES") || i+1 == len(ctx.Args) {
			ctx.Out.Error(call.ErrSyntax)
			return
		}
		n, ok := ctx.Integer(ctx.Args[i+1])
		if !ok {
			return
		}
		if n < 0 {
			ctx.Out.Error(call.ErrSyntax)
			return
		}
	}
	ref, found := ctx.Peek(ctx.DB, ctx.Args[2])
	if !found {
		ctx.Out.Null()
		return
	}
	ctx.Out.Int(ctx.DB.Size(ref))
}
