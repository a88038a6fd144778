package search

import (
	"errors"
	"math"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/types/search/catalog"
	"github.com/redraftdb/redraft/fsm/internal/types/search/index"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
)

// defineFlags are the flags of the commands that change definitions or aliases.
const defineFlags = command.Write | command.AllGroups

func defineCommands() []*command.Spec {
	shared := command.Spread{Scope: command.ScopeShared}
	return []*command.Spec{
		{Name: "ft.create", Usage: "index:string [option [option ...]] SCHEMA field definition [definition ...]", Since: "8.0.0",
			Summary: "Create a search index over hashes or JSON documents", Complexity: "O(N) for N keys, in the background",
			Flags: defineFlags | command.DenyOOM, Spread: shared, Hooks: &call.IndexHooks{}, Handler: redefining(createCommand),
			Replicate:  call.Replicator(replicateCreate),
			Differs:    "Queries wait until the existing keys are indexed. More characters [separate words](search-text.md#words).",
			Categories: onlyInSearch},
		{Name: "ft.alter", Usage: "index:string [SKIPINITIALSCAN] SCHEMA ADD field definition [definition ...]", Since: "8.0.0",
			Summary: "Add fields to a search index", Complexity: "O(N) for N keys, in the background",
			Flags: defineFlags | command.DenyOOM, Spread: shared, Hooks: &call.IndexHooks{}, Handler: redefining(alterCommand),
			Differs: "Queries wait until the existing keys are indexed.", Categories: onlyInSearch},
		{Name: "ft._list", Since: "8.0.0", Summary: "List the search indexes", Complexity: "O(N) for N indexes",
			Flags: command.ReadOnly, Spread: shared, Handler: call.Handler(listCommand),
			Categories: command.CatOnly | command.CatAdmin | command.CatSlow},
	}
}

// redefining wraps the handler of a command that changes the catalog. The wrapper counts the work, and replies with an error in any group
// but group 0. The command can reach another group as part of a transaction or a script.
func redefining(handler call.Handler) call.Handler {
	return func(ctx *call.Context) {
		if machine.ContextOf(ctx).State.Ownership.Group != 0 {
			ctx.OverLimit(errIndexChangeWithKeys)
			return
		}
		ctx.Spend(int64(len(indexesFor(ctx).All()) + len(indexesFor(ctx).Aliases())))
		Of(machine.ContextOf(ctx).Machine).savepoint.changing()
		handler(ctx)
	}
}

// redefined finishes a command that has changed definitions or aliases: it starts building the indexes.
func redefined(ctx *call.Context) {
	outer := machine.ContextOf(ctx)
	outer.State.SharedChanged()
	BeginBuilding(outer)
	ctx.Result.Changes++
}

// spendParsing counts the work of parsing args as an index definition and creating the index.
func spendParsing(ctx *call.Context, args [][]byte) {
	for _, arg := range args {
		ctx.Spend(call.WorkStore + int64(len(arg)))
	}
}

// defaultsFor returns what a new definition takes from the cluster. An index of another server keeps that server's rules.
func defaultsFor(ctx *call.Context) schema.Defaults {
	d := schema.Defaults{Analysis: schema.RedisAnalysis(), Basic: ctx.State.Level < call.LevelProduction}
	d.LooseNaN = ctx.State.Level < call.LevelDefaults
	if !d.Basic && !ctx.State.Foreign {
		values := &machine.ContextOf(ctx).State.Settings
		d.Analysis = schema.Analysis{
			Tokenizer:   text.UnicodeTokenizer,
			MinStemmed:  int(min(values.Int(paramMinStem), math.MaxInt32)),
			MinPhonetic: int(min(values.Int(paramMinPhonetic), math.MaxInt32)),
			ValueGap:    int(min(values.Int(paramValueGap), schema.MaxValueGap)),
		}
	}
	return d
}

// replicateCreate sends FT.CREATE to the replicas. If the index has other rules than Redis, it spells out the definition, because a replica
// does not apply this cluster's defaults.
func replicateCreate(ctx *call.Context) {
	args := ctx.Args[1:]
	if x := indexesFor(ctx).Named(string(args[0])); x != nil && x.Definition().HasOwnRules() {
		args = x.Definition().Args()
	}
	send(ctx, ctx.Spec.Name, args...)
}

func createCommand(ctx *call.Context) {
	spendParsing(ctx, ctx.Args)
	indexes := indexesFor(ctx)
	defaults := defaultsFor(ctx)
	def, err := schema.Create(ctx.Args[1:], defaults)
	if err == nil && def.Condition != nil && !defaults.LooseNaN && !ctx.State.Foreign {
		def.StrictNaN = true
	}
	switch {
	case ctx.DBNumber != 0:
		ctx.Out.Error(errCreateDatabase)
	case indexes.Find(string(ctx.Args[1])) != nil:
		conflict(ctx, errExists)
	case err != nil:
		ctx.Fail(err.Error(), schema.OwnCode)
	case len(indexes.All()) >= catalog.MaxIndexes:
		ctx.OverLimit(errTooMany("indexes"))
	case def.MaxIdle > 0 && !permitted(ctx, def, command.Delete): // the index will delete its keys
	case permitted(ctx, def, command.Access):
		ctx.NeedRoom(def.Bytes() + index.EmptyBytes(def))
		indexes.Create(def, ctx.Now)
		redefined(ctx)
		ctx.Out.Status("OK")
	}
}

func alterCommand(ctx *call.Context) {
	x := lookup(ctx, ctx.Args[1], errUnknownIndex)
	if x == nil {
		return
	}
	spendParsing(ctx, slices.Concat(x.Definition().Args(), ctx.Args))
	def, err := x.Definition().Alter(ctx.Args[2:], defaultsFor(ctx))
	switch {
	case errors.As(err, new(schema.DuplicateError)):
		conflict(ctx, err.Error())
	case err != nil:
		ctx.Fail(err.Error(), schema.OwnCode)
	default:
		ctx.NeedRoom(def.Bytes() + index.EmptyBytes(def))
		indexesFor(ctx).Alter(x, def, !command.IsWord(ctx.Args[2], "SKIPINITIALSCAN"))
		redefined(ctx)
		ctx.Out.Status("OK")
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
