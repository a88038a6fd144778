package search

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/search/catalog"
)

// maxAliasLen limits the length of an alias, in bytes, because each change to the shared state copies all aliases to all groups.
const maxAliasLen = 4096

func aliasCommands() []*command.Spec {
	shared := command.Spread{Scope: command.ScopeShared}
	hooks := &call.IndexHooks{}
	return []*command.Spec{
		{Name: "ft.aliasadd", Usage: "alias index:string", Since: "8.0.0", Summary: "Give a search index another name", Complexity: "O(1)",
			Flags: defineFlags | command.DenyOOM, Spread: shared, Hooks: hooks, Handler: redefining(aliasAddCommand),
			Categories: onlyInSearch},
		{Name: "ft.aliasupdate", Usage: "alias index:string", Since: "8.0.0", Complexity: "O(1)",
			Summary: "Give a search index another name, and take it from the index that has it",
			Flags:   defineFlags | command.DenyOOM, Spread: shared, Hooks: hooks, Handler: redefining(aliasUpdateCommand),
			Categories: onlyInSearch},
		{Name: "ft.aliasdel", Usage: "alias", Since: "8.0.0", Summary: "Delete an alias of a search index", Complexity: "O(1)",
			Flags: defineFlags, Spread: shared, Hooks: hooks, Handler: redefining(aliasDelCommand), Categories: onlyInSearch},
		{Name: "ft.aliaslist", Usage: "index:string", Since: "8.10.0", Summary: "List the aliases of a search index",
			Complexity: "O(N) for N aliases", Flags: command.ReadOnly, Spread: shared, Hooks: hooks, Handler: call.Handler(aliasListCommand),
			Categories: onlyInSearch},
	}
}

func aliasAddCommand(ctx *call.Context) {
	if indexesFor(ctx).Aliased(string(ctx.Args[1])) != nil {
		conflict(ctx, errAliasExists)
		return
	}
	aliasUpdateCommand(ctx)
}

func aliasUpdateCommand(ctx *call.Context) {
	indexes := indexesFor(ctx)
	alias := string(ctx.Args[1])
	old := indexes.Aliased(alias)
	x := indexes.Named(string(ctx.Args[2]))
	switch {
	case x == nil:
		conflict(ctx, errAliasUnknownIndex)
	case indexes.Named(alias) != nil:
		conflict(ctx, errAliasIsIndex)
	case len(alias) > maxAliasLen:
		ctx.OverLimit(errLongAlias())
	case old == nil && len(indexes.Aliases()) >= catalog.MaxIndexes:
		ctx.OverLimit(errTooMany("aliases"))
	case old != nil && !permitted(ctx, old.Definition(), command.Access):
	// permitted has replied with the error.
	case permitted(ctx, x.Definition(), command.Access):
		ctx.NeedRoom(int64(len(alias)))
		indexes.SetAlias(alias, x)
		redefined(ctx)
		ctx.Out.Status("OK")
	}
}

func aliasDelCommand(ctx *call.Context) {
	indexes := indexesFor(ctx)
	alias := string(ctx.Args[1])
	if x := indexes.Aliased(alias); x == nil {
		conflict(ctx, errNoAlias)
	} else if permitted(ctx, x.Definition(), command.Access) {
		indexes.DeleteAlias(alias)
		redefined(ctx)
		ctx.Out.Status("OK")
	}
}

func aliasListCommand(ctx *call.Context) {
	indexes := indexesFor(ctx)
	name := string(ctx.Args[1])
	x := indexes.Named(name)
	if x == nil {
		ctx.Out.Error(errAliasUnknownIndex)
		return
	}
	if !permitted(ctx, x.Definition(), command.Access) {
		return
	}
	ctx.Spend(int64(len(indexes.Aliases())))
	var names []string
	for _, a := range indexes.Aliases() {
		if a.Index == name {
			names = append(names, a.Name)
		}
	}
	answerNames(ctx, names)
}
