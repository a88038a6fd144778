package search

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
)

// deleteCommands declares FT.DEL. As with DEL, the key determines routing and permissions. The named index only has to exist.
func deleteCommands() []*command.Spec {
	return []*command.Spec{{Name: "ft.del", Usage: "index:string key [DD]", Since: "8.0.0", Complexity: "O(N) for N elements of the key",
		Summary: "Delete a key, and so remove it from all search indexes", Flags: command.Write,
		Keys: command.KeyAt(2, command.RM|command.Delete), Handler: call.Handler(deleteCommand),
		Replicate: call.Replicator((*call.Context).SendOwnKey)}}
}

func deleteCommand(ctx *call.Context) {
	options := ctx.Args[3:]
	if lacksOption(options) && ctx.State.Level >= call.LevelProduction {
		options = nil
	}
	switch {
	case len(options) > 0 && !hasOption(options, "DD"):
		ctx.Out.Error(errArgument)
	case indexesFor(ctx).Find(string(ctx.Args[1])) == nil:
		ctx.Out.Error(errUnknownIndex)
	case ctx.DBNumber != 0:
		ctx.OverLimit(errDatabase)
	default:
		_, found := ctx.LookupWrite(ctx.Args[2])
		if !found {
			ctx.Out.Int(0)
			return
		}
		deleteKeys(ctx, []string{string(ctx.Args[2])})
		ctx.Out.Int(1)
	}
}
