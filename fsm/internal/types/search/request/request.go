// Package request implements the commands that read an index, such as FT.SEARCH, FT.AGGREGATE and FT.INFO.
//
// A command runs in two steps. It gathers what it needs from the index and the keys, and then builds the reply from the gathered data
// alone. Answer runs both steps. In a sharded cluster each group gathers from its own keys and encodes the result (Partial), and the
// client's node combines these partial results and builds the reply (Merge). A query with scores needs more rounds before that
// (NextRound). docs/internals/formats/search-parts.md describes the encoding.
//
// The commands that search differ in their arguments and replies. Each translates its arguments into a plan from package pipeline.
// A loader fills the rows of that plan from the hits of the index.
package request

import (
	"cmp"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/types/search/index"
	"github.com/redraftdb/redraft/fsm/internal/types/search/lexicon"
	"github.com/redraftdb/redraft/fsm/internal/types/search/pipeline"
	"github.com/redraftdb/redraft/fsm/internal/types/search/query"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/wire"
)

// unitsPerMS is the work that counts as one millisecond. Time is measured in work, because a reply must not depend on a clock.
const unitsPerMS = 50_000

// A Target is the index that a command names.
type Target struct {
	Index    *index.Index
	Progress float64 // the fraction of the existing keys that the index has scanned; 1 once the index is built
	Settings Settings
	Patterns query.PatternLimits

	Dictionaries lexicon.Lists
}

// parse parses a query for the index.
func (t Target) parse(text []byte, o query.Options, m module.Meter) (*query.Query, error) {
	o.Basic = !t.Settings.production()
	o.Variants = t.Settings.Level >= call.LevelDefaults
	o.CheckFields = t.Settings.Level >= call.LevelDefaults
	o.Patterns = t.Patterns
	return query.Parse(text, t.Index.Definition(), o, m)
}

// A Command is a command whose reply depends on all keys of an index. Its number is the first byte of its partial results.
type Command byte

// The commands.
const (
	Search Command = iota + 1
	Aggregate
	Hybrid
	Info
	TagValues
	Profile
	SpellCheck
	MGet
)

// A job is one execution of a command. Each error's text is the complete reply to the client.
type job interface {
	// gather reads the index and the keys. The parameter whole is true if no other group has keys to contribute.
	gather(ctx *call.Context, t Target, whole bool) error
	// appendPartial encodes what gather has found.
	appendPartial(dst []byte) []byte
	// readPartial decodes a partial result that appendPartial wrote, and adds it to the job.
	readPartial(r *wire.Reader) error
	// answer writes the reply, or nothing if it returns an error.
	answer(out reply.Sink) error
}

// parse reads the arguments of the command.
func (c Command) parse(a *arguments) (j job) {
	switch c {
	case Search:
		j = parseSearch(a)
	case Aggregate:
		j = parseAggregate(a)
	case Hybrid:
		j = parseHybrid(a)
	case Info:
		j = &info{budget: a.budget, complete: a.settings.production()}
	case TagValues:
		j = &tagValues{field: a.next("the field"), budget: a.budget}
	case Profile:
		j = parseProfile(a)
	case SpellCheck:
		j = parseSpelling(a)
	case MGet:
		j = parseDocuments(a)
	}
	return j
}

// writeAnswer writes j's reply, or returns an error. A reply that out's protocol cannot express is built nevertheless, because the nodes
// that execute an entry must count the same work, and only one of them knows the protocol.
func writeAnswer(j job, out reply.Sink) error {
	if e, ok := j.(interface{ needsRESP3() bool }); ok && e.needsRESP3() && !out.RESP3() {
		return cmp.Or[error](j.answer(reply.Discard), errExpandProtocol)
	}
	return j.answer(out)
}

// A meter counts work as a call.Meter does. It may also limit memory, as a commandMeter does.
type meter interface {
	Spend(units int64)
	Within(limit int64, task func()) (completed bool)
}

// A commandMeter limits the memory of a command as well as its work.
type commandMeter struct{ *call.Context }

// GrowWorkingMemory lets pipeline.Budget ask for memory that the command needs while it runs.
func (m commandMeter) GrowWorkingMemory(from, to int64) { m.Context.GrowWorkingMemory(from, to) }

// KeepReply lets pipeline.Budget ask for memory for the reply.
func (m commandMeter) KeepReply(bytes int64) { m.Context.KeepReply(bytes) }

// run parses the arguments, and passes the resulting job to execute. It stops execute if
// the work exceeds what TIMEOUT allows, so execute must count all of its work before it writes a reply. If anything fails, run writes the
// error to out.
func (c Command) run(a *arguments, out reply.Sink, m meter, execute func(job) error) {
	j := c.parse(a)
	switch {
	case a.err != nil:
	case a.timeoutMS == 0:
		a.fail(execute(j))
	case !m.Within(int64(a.timeoutMS)*unitsPerMS, func() { a.fail(execute(j)) }):
		a.fail(errTimeout)
	}
	if a.err != nil {
		out.Error(a.err.Error())
	}
}

// Answer writes the reply to ctx.Args.
func (c Command) Answer(ctx *call.Context, t Target) {
	m := commandMeter{ctx}
	a := newArguments(ctx.Args, t.Settings, m)
	c.run(a, ctx.Out, m, func(j job) error {
		if err := j.gather(ctx, t, true); err != nil {
			return err
		}
		return writeAnswer(j, ctx.Out)
	})
	if a.err != nil && isOwnLimit(a.err.Error()) {
		ctx.ExceedLimit(a.err.Error())
	}
}

// Partial replies with this group's partial result for ctx.Args, encoded as one string, or with an error.
func (c Command) Partial(ctx *call.Context, t Target) {
	m := commandMeter{ctx}
	a := newArguments(ctx.Args, t.Settings, m)
	a.partial = t.Settings.production()
	c.run(a, ctx.Out, m, func(j job) error {
		header := t.Settings.appendHeader(nil)
		if ranked, ok := j.(rankedJob); ok && a.partial {
			content, err := ranked.prepareScores(ctx, t)
			if err != nil {
				return err
			}
			if content != nil {
				ctx.Out.Bulk(append(header, content...))
				return nil
			}
		}
		err := j.gather(ctx, t, false)
		if err == nil {
			ctx.Out.Bulk(j.appendPartial(append(header, byte(c))))
		}
		return err
	})
}

// Merge combines the partial results of the command in args, and writes the reply. Together, the partial results must cover each key
// exactly once. Merge replies with an error if one of them is malformed. It counts all of its work on m before it writes to out.
func (c Command) Merge(args, partials [][]byte, out reply.Sink, m meter) {
	settings, contents, err := cutHeaders(partials)
	if err != nil {
		out.Error(err.Error())
		return
	}
	c.run(newArguments(args, settings, m), out, m, func(j job) error { return c.merge(j, contents, out) })
}

func (c Command) merge(j job, partials [][]byte, out reply.Sink) error {
	for _, partial := range partials {
		r := wire.NewReader(partial)
		if r.Byte() != byte(c) {
			return pipeline.ErrDamaged
		}
		if err := j.readPartial(&r); err != nil {
			return err
		}
		if !r.Done() {
			return pipeline.ErrDamaged
		}
	}
	return writeAnswer(j, out)
}

// Explain executes FT.EXPLAIN, which has the arguments of FT.SEARCH.
func Explain(ctx *call.Context, t Target) {
	if tree, ok := explain(ctx, t); ok {
		ctx.Out.Text(tree)
	}
}

// ExplainCLI executes FT.EXPLAINCLI, which replies with the lines of FT.EXPLAIN.
func ExplainCLI(ctx *call.Context, t Target) {
	if tree, ok := explain(ctx, t); ok {
		ctx.Spend(int64(strings.Count(tree, "\n")) * call.WorkVisit)
		writeWords(ctx.Out, strings.Split(tree, "\n"))
	}
}

// explain returns the tree of the query, or replies with an error.
func explain(ctx *call.Context, t Target) (tree string, ok bool) {
	a := newArguments(ctx.Args, t.Settings, ctx)
	s := parseSearch(a)
	var q *query.Query
	if a.err == nil {
		q, a.err = s.parseQuery(s.text, t)
	}
	if a.err != nil {
		ctx.Out.Error(a.err.Error())
		return "", false
	}
	return q.Explain(ctx), true
}
