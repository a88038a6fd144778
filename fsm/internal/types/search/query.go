package search

import (
	"cmp"
	"encoding/binary"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/types/search/catalog"
	"github.com/redraftdb/redraft/fsm/internal/types/search/request"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/slots"
)

func queryCommands() []*command.Spec {
	const usage = "index:string query [option [option ...]]"
	shared := command.Spread{Scope: command.ScopeShared}
	unknown := func([]byte) string { return errUnknownIndex }
	return []*command.Spec{
		reader{Command: request.Search, missing: errNoIndex}.declare(command.Spec{Name: "ft.search", Usage: usage,
			Summary: "Return the documents that match a query", Complexity: "O(N) for N matching documents",
			Differs: "Documents that rank equally are ordered by their keys."}),
		reader{Command: request.Aggregate, missing: errNoIndex, cursor: request.CursorOf}.declare(command.Spec{Name: "ft.aggregate",
			Usage: usage, Summary: "Group, transform and sort the documents that match a query", Complexity: "O(N) for N matching documents"}),
		reader{Command: request.Hybrid, missing: errNoIndex}.declare(command.Spec{Name: "ft.hybrid", Since: "8.4.0",
			Usage:   "index:string [2] SEARCH query option [option ...]",
			Summary: "Combine the rankings of a text query and a vector query", Complexity: "O(N) for N matching documents"}),
		reader{Command: request.Profile, missing: errNoIndex}.declare(command.Spec{Name: "ft.profile",
			Usage:   "index:string <SEARCH | AGGREGATE | HYBRID> [LIMITED] QUERY query [option [option ...]]",
			Summary: "Run a query, and report what each group has done for it", Complexity: "O(N) for N matching documents",
			Differs: "It reports matches, rows and work instead of times and iterators."}),
		reader{Command: request.SpellCheck, missing: errNoIndex}.declare(command.Spec{Name: "ft.spellcheck", Usage: usage,
			Summary: "Suggest words for those of a query that no document has", Complexity: "O(N + M) for N words and M documents with similar ones",
			Categories: onlyInSearch}),
		reader{Command: request.MGet, missing: unknown}.declare(command.Spec{Name: "ft.mget", Usage: "index:string document [document ...]",
			Summary: "Return documents if a search index has them", Complexity: "O(N) for N documents"}),
		reader{Command: request.TagValues, missing: unknown}.declare(command.Spec{Name: "ft.tagvals", Usage: "index:string field",
			Summary: "Return the values of a TAG field", Complexity: "O(N) for N values", Categories: command.CatSlow | command.CatDangerous}),
		reader{Command: request.Info, missing: unknown, whileBuilding: true}.declare(command.Spec{Name: "ft.info", Usage: "index:string",
			Summary: "Describe a search index", Complexity: "O(N) for N documents", Categories: onlyInSearch}),
		{Name: "ft.explain", Usage: usage, Since: "8.0.0", Summary: "Show how a query is parsed", Complexity: "O(1)",
			Flags: command.ReadOnly, Spread: shared, Hooks: &call.IndexHooks{}, Handler: onDefinition(request.Explain),
			Categories: onlyInSearch},
		{Name: "ft.explaincli", Usage: usage, Since: "8.0.0", Summary: "Show how a query is parsed, line by line", Complexity: "O(1)",
			Flags: command.ReadOnly, Spread: shared, Hooks: &call.IndexHooks{}, Handler: onDefinition(request.ExplainCLI),
			Categories: onlyInSearch},
	}
}

// onDefinition returns the handler of a command that needs only the definition of an index.
func onDefinition(answer func(*call.Context, request.Target)) call.Handler {
	return func(ctx *call.Context) {
		if x := lookup(ctx, ctx.Args[1], errNoIndex(ctx.Args[1])); x != nil {
			answer(ctx, targetOf(ctx, x))
		}
	}
}

func targetOf(ctx *call.Context, x *catalog.Index) request.Target {
	return request.Target{Index: x.Index, Progress: x.Progress(ctx.DB), Dictionaries: indexesFor(ctx).Dictionaries(),
		Settings: requestSettings(ctx), Patterns: patternLimits(ctx)}
}

// A reader is a command that reads the documents of an index.
type reader struct {
	request.Command
	missing       func(name []byte) string // returns the error for an unknown index
	cursor        call.CursorOption        // nil if the command has no cursor option
	whileBuilding bool                     // the command may run while the index is still being built
}

// declare returns s with the fields filled in that all reader commands have in common.
func (r reader) declare(s command.Spec) *command.Spec {
	s.Since = cmp.Or(s.Since, "8.0.0")
	s.Flags = command.ReadOnly
	s.Handler = call.Handler(r.handle)
	s.Spread = command.Spread{Scope: command.ScopeAllKeys, Join: command.JoinByCommand}
	s.Hooks = &call.IndexHooks{AllKeys: call.InDatabase0, Merge: r.merge, NextRound: nextRound, Cursor: r.cursor}
	return &s
}

func (r reader) handle(ctx *call.Context) {
	x := lookup(ctx, ctx.Args[1], r.missing(ctx.Args[1]))
	if x == nil {
		return
	}
	target := targetOf(ctx, x)
	switch {
	case x.Building() && !r.whileBuilding:
		ctx.OverLimit(errBuilding(ctx))
	case isNested(ctx) && r.cursor != nil && target.Settings.WantsCursor(ctx.Args):
		ctx.OverLimit(errNestedCursor)
	case isPartial(ctx):
		out := ctx.Out
		defer func() { ctx.Out = out }()
		ctx.Out = revisionSink{out, x.Revision()}
		r.Partial(ctx, target)
	case !ctx.State.Guarded || machine.ContextOf(ctx).State.Ownership.Owned == slots.All():
		r.Answer(ctx, target)
	case ctx.Scripted:
		ctx.OverLimit(errScriptSpread)
	default:
		ctx.Out.Error(ErrChanging) // the client's node does not know yet that the cluster is sharded
	}
}

// A revisionSink puts the revision of an index in front of a partial result. Groups learn of a new definition or alias at different
// moments, and the results of different indexes must not be merged.
type revisionSink struct {
	reply.Sink
	revision uint64
}

// Bulk writes the revision and the partial result as one bulk string.
func (s revisionSink) Bulk(result []byte) {
	s.Sink.Bulk(append(binary.AppendUvarint(nil, s.revision), result...))
}

// cutRevisions returns partial results without their revisions. ok is false if those differ.
func cutRevisions(results [][]byte) (rest [][]byte, ok bool) {
	firstRevision, _ := binary.Uvarint(results[0])
	for _, result := range results {
		revision, n := binary.Uvarint(result)
		if n <= 0 || revision != firstRevision {
			return nil, false
		}
		rest = append(rest, result[n:])
	}
	return rest, true
}

// nextRound is the call.IndexHooks.NextRound of all readers.
func nextRound(args, results [][]byte) (next [][]byte, problem string) {
	results, ok := cutRevisions(results)
	if !ok {
		return nil, ErrChanging
	}
	next, err := request.NextRound(args, results)
	if err != nil {
		return nil, err.Error()
	}
	return next, ""
}

// merge combines the groups' partial results into one reply, provided that all have the same revision. It is the command's
// call.IndexHooks.Merge.
func (r reader) merge(args, results [][]byte, out reply.Sink, work int64) {
	results, ok := cutRevisions(results)
	if !ok {
		out.Error(ErrChanging)
		return
	}
	m := call.Meter{Budget: work}
	defer func() {
		if m.Stopped == call.NotStopped {
			return
		}
		_ = recover() // the meter panics when the budget or the memory runs out
		if m.Stopped == call.NoRoom {
			out.Error(machine.ErrReadMemory)
		} else {
			out.Error(errMergeWork)
		}
	}()
	r.Merge(args, results, out, mergeMeter{&m, call.ReserveFor(out)})
}

// A mergeMeter limits the memory of a merge as well as its work.
type mergeMeter struct {
	*call.Meter
	reserve func(bytes, allocated int64) bool
}

// GrowWorkingMemory is like the method of call.Context.
func (m mergeMeter) GrowWorkingMemory(from, to int64) {
	if to>>20 > from>>20 && !m.reserve(2*to, from) {
		m.StopForMemory()
	}
}

// KeepReply does nothing, because the buffer of the reply asks for its own memory.
func (mergeMeter) KeepReply(int64) {}
