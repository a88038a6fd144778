// Package search implements the FT commands: secondary indexes over hashes and JSON documents.
//
// An index is part of the replicated state. The entry that changes a key also updates the indexes, so a search is a read like any other.
// The main packages below this one are, from the bottom up:
//
//	text, vector          words and stems; nearest neighbors
//	shape, lexicon        polygons; synonyms and dictionaries
//	expr, schema, query   the languages of APPLY, FT.CREATE and queries
//	index                 one index: tracks changes to keys, and finds the documents that match a query
//	pipeline, highlight   the stages of aggregations; highlighting and summarizing of text fields
//	request               sorts, loads and aggregates the documents, and writes the replies
//	catalog               all indexes of a machine
//
// docs/internals/decisions/search.md explains the reasons for this design.
package search

import (
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/types/search/catalog"
	"github.com/redraftdb/redraft/fsm/internal/types/search/foreign"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
)

// onlyInSearch is the Categories of a command that Redis lists only in @search, although it reads or writes.
const onlyInSearch = command.CatOnly

// replicated arranges for the writes among specs to be sent to Redis replicas with their original arguments, and returns specs. It skips
// those that already say what to send.
func replicated(specs []*command.Spec) []*command.Spec {
	for _, s := range specs {
		if s.IsWrite() && s.Replicate == nil {
			s.Replicate = call.Replicator(func(ctx *call.Context) { send(ctx, ctx.Spec.Name, ctx.Args[1:]...) })
		}
	}
	return specs
}

// send sends a command to the Redis replicas. It wraps the command in a PING, which Redis ignores and redraft unwraps.
func send(ctx *call.Context, name string, args ...[]byte) {
	ctx.Send("PING", foreign.Wrap(name, args...))
}

// indexesFor returns the indexes of the state that a command runs on.
func indexesFor(ctx *call.Context) *catalog.Catalog { return indexesOf(machine.ContextOf(ctx).State) }

// isPartial reports whether the command is one group's share of a client's command.
func isPartial(ctx *call.Context) bool { return machine.ContextOf(ctx).Partial }

// isNested reports whether the command is part of a client's transaction or script.
func isNested(ctx *call.Context) bool {
	isShare := isPartial(ctx) && ctx.State.Level >= call.LevelDefaults
	return ctx.Scripted || (ctx.Access.Nested && !isShare)
}

// lookup returns the index that has the given name or alias. It replies with an error and returns nil if the index does not exist (the
// error is then errNotFound), if the database is not 0, or if the user may not read the index's keys.
func lookup(ctx *call.Context, name []byte, errNotFound string) *catalog.Index {
	x := indexesFor(ctx).Find(string(name))
	switch {
	case x == nil:
		conflict(ctx, errNotFound)
	case ctx.DBNumber != 0:
		ctx.OverLimit(errDatabase)
	case permitted(ctx, x.Definition(), command.Access):
		x.NoteUse()
		return x
	}
	return nil
}

// permitted reports whether the user has the given access to every key that the index could contain. If not, it replies with an error.
func permitted(ctx *call.Context, def *schema.Definition, access command.KeyFlags) bool {
	prefixes := def.Prefixes
	if len(prefixes) == 0 {
		prefixes = []string{""}
	}
	ok := allowsPrefixes(machine.ContextOf(ctx), prefixes, access)
	if !ok {
		ctx.Out.Error(errRights)
	}
	return ok
}

// conflict replies with an error saying that a name is taken or unknown. A command from another server's replication stream gets OK
// instead, because RediSearch replicates conditional forms ("if not exists", "if exists"), and because an index that cannot be built
// here may have been skipped.
func conflict(ctx *call.Context, problem string) {
	if ctx.State.Foreign {
		ctx.Out.Status("OK")
	} else {
		ctx.Out.Error(problem)
	}
}

// allowsPrefixes reports whether the user may run the command on all keys with these prefixes. A log item that names no user is always
// allowed, because it comes from a node or from another server.
func allowsPrefixes(ctx *machine.Context, prefixes []string, access command.KeyFlags) bool {
	if ctx.State.Foreign {
		return true
	}
	u := ctx.State.Users.Named(ctx.User)
	if u == nil {
		return ctx.User == ""
	}
	left := acl.Budget(ctx.Budget)
	membership := acl.Listed
	if ctx.Writing && ctx.State.Level < call.LevelDefaults {
		membership = acl.Implied
	}
	allowed := u.AllowsPrefixes(ctx.Spec, ctx.Args, prefixes, access, membership, &left)
	ctx.Spend(ctx.Budget - int64(left))
	return allowed
}
