package search

import (
	"errors"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/types/search/catalog"
	"github.com/redraftdb/redraft/fsm/internal/types/search/index"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
)

// defineFlags are the flags of the commands that change definitions or aliases.
const defineFlags = command.Write | command.AllGroups

func defineCommands() []*command.Spec {
	shared := command.Spread{Scope: command.ScopeShared}
	return []*command.Spec{
		{Name: "ft.create", Usage: "index:string [option [option ...]] SCHEMA field definition [definition ...]", Since: "8.0.0",
			Summary: "Create a search index over hashes or JSON documents", Complexity: "O(N) for N keys, in the background",
			Flags: defineFlags | command.DenyOOM, Spread: shared, Hooks: &call.IndexHooks{}, Handler: redefining(createCommand),
			Differs: "Queries wait until the existing keys are indexed. [Some options](search-queries.md) are refused."},
		{Name: "ft.alter", Usage: "index:string [SKIPINITIALSCAN] SCHEMA ADD field definition [definition ...]", Since: "8.0.0",
			Summary: "Add fields to a search index", Complexity: "O(N) for N keys, in the background",
			Flags: defineFlags | command.DenyOOM, Spread: shared, Hooks: &call.IndexHooks{}, Handler: redefining(alterCommand),
			Differs: "Queries wait until the existing keys are indexed."},
		{Name: "ft.dropindex", Usage: "index:string [DD]", Since: "8.0.0",
			Summary: "Delete a search index and, with DD, its keys", Complexity: "O(1), or O(N) for N deleted keys",
			Flags: defineFlags, Categories: command.CatDangerous, Spread: shared, Hooks: &call.IndexHooks{DeletesKeys: deletesKeys},
			Handler: call.Handler(dropCommand), Differs: "In a sharded cluster, DD is not atomic."},
		{Name: "ft._list", Since: "8.0.0", Summary: "List the search indexes", Complexity: "O(N) for N indexes",
			Flags: command.ReadOnly, Spread: shared, Handler: call.Handler(listCommand)},
	}
}

// redefining wraps the handler of a command that changes the catalog. The wrapper counts the work, and replies with an error in any group
// but group 0. The command can reach another group as part of a transaction or a script.
func redefining(handler call.Handler) call.Handler {
	return func(ctx *call.Context) {
		if machine.ContextOf(ctx).State.Ownership.Group != 0 {
			ctx.Out.Error(errIndexChangeWithKeys)
			return
		}
		ctx.Spend(int64(len(indexesFor(ctx).All()) + len(indexesFor(ctx).Aliases())))
		handler(ctx)
	}
}

// redefined finishes a command that has changed definitions or aliases: it starts building the indexes, and replies OK.
func redefined(ctx *call.Context) {
	outer := machine.ContextOf(ctx)
	outer.State.SharedChanged()
	BeginBuilding(outer)
	ctx.Result.Changes++
	ctx.Out.Status("OK")
}

// spendParsing counts the work of parsing args as an index definition and creating the index.
func spendParsing(ctx *call.Context, args [][]byte) {
	for _, arg := range args {
		ctx.Spend(call.WorkStore + int64(len(arg)))
	}
}

func createCommand(ctx *call.Context) {
	spendParsing(ctx, ctx.Args)
	indexes := indexesFor(ctx)
	def, err := schema.Parse(ctx.Args[1:])
	switch {
	case ctx.DBNumber != 0:
		ctx.Out.Error(errCreateDatabase)
	case indexes.Find(string(ctx.Args[1])) != nil:
		conflict(ctx, errExists)
	case err != nil:
		ctx.Out.Error(err.Error())
	case len(indexes.All()) >= catalog.MaxIndexes:
		ctx.Out.Error(errTooMany("indexes"))
	case permitted(ctx, def, command.Access):
		ctx.NeedRoom(def.Bytes() + index.EmptyBytes(def))
		indexes.Create(def)
		redefined(ctx)
	}
}

func alterCommand(ctx *call.Context) {
	x := lookup(ctx, ctx.Args[1], errUnknownIndex)
	if x == nil {
		return
	}
	spendParsing(ctx, slices.Concat(x.Definition().Args(), ctx.Args))
	def, err := x.Definition().Alter(ctx.Args[2:])
	switch {
	case errors.As(err, new(schema.DuplicateError)):
		conflict(ctx, err.Error())
	case err != nil:
		ctx.Out.Error(err.Error())
	default:
		ctx.NeedRoom(def.Bytes() + index.EmptyBytes(def))
		indexesFor(ctx).Alter(x, def, !command.IsWord(ctx.Args[2], "SKIPINITIALSCAN"))
		redefined(ctx)
	}
}

func listCommand(ctx *call.Context) {
	var names []string
	for _, x := range indexesFor(ctx).All() {
		names = append(names, x.Name())
	}
	answerNames(ctx, names)
}

func answerNames(ctx *call.Context, names []string) {
	for _, name := range names {
		ctx.Spend(call.WorkVisit + int64(len(name)/call.BytesPerUnit))
	}
	ctx.Out.Set(len(names))
	for _, name := range names {
		ctx.Out.Text(name)
	}
}
