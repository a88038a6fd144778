package json

import (
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/json/document"
	"github.com/redraftdb/redraft/fsm/internal/types/json/jsonpath"
)

// A query is a command that reads the matches of a path. For a legacy path it replies with the result for the first match.
type query struct {
	accepts func(document.Node) bool                         // nil accepts all kinds
	compute func(*call.Context, document.Node) document.Node // turns a match into its result, and counts the work; may be nil
	answer  func(*call.Context, document.Node)               // writes a result, and counts no work

	// The errors for a missing key, a path without a match, and a match of the wrong kind. A nil error stands for a null reply, except in
	// legacyWrongKind, which must be set whenever accepts is set.
	noKey, legacyNoKey, legacyNoMatch, legacyWrongKind error
}

// A result is a command's reply for a match. The zero result is a null, for a match of the wrong kind.
type result struct {
	value document.Node
	valid bool
}

func is(kind document.Kind) func(document.Node) bool {
	return func(n document.Node) bool { return n.Kind() == kind }
}

// run is the handler of a command whose arguments begin with a key and an optional path.
func (q query) run(ctx *call.Context) error {
	path := pathIn(ctx.Args[2:])
	doc, err := read(ctx, ctx.Args[1])
	switch {
	case err != nil:
		return err
	case doc != nil:
		return q.runOn(ctx, doc, path)
	case jsonpath.IsLegacy(path):
		return nullOr(ctx, q.legacyNoKey)
	}
	return nullOr(ctx, q.noKey)
}

func (q query) runOn(ctx *call.Context, doc *document.Document, path []byte) error {
	legacy := jsonpath.IsLegacy(path)
	values, err := selectValues(ctx, new([1]document.Node), doc.Root(), path, legacy)
	if err != nil && (!legacy || q.legacyNoMatch != nil) {
		return err
	}
	results := make([]result, len(values))
	work := int64(0)
	memory := footprint(0)
	for i, n := range values {
		if q.accepts != nil && !q.accepts(n) {
			continue
		}
		if q.compute != nil {
			n = q.compute(ctx, n)
		}
		results[i] = result{value: n, valid: true}
		work += workOfReply(ctx, n)
		memory.grow(ctx, matchBytes+n.Size())
	}
	ctx.Spend(work)
	ctx.KeepReply(int64(memory))
	switch {
	case !legacy:
		answerEach(ctx, results, q.answer)
	case len(results) == 0:
		return nullOr(ctx, q.legacyNoMatch)
	case !results[0].valid:
		return q.legacyWrongKind
	default:
		q.answer(ctx, results[0].value)
	}
	return nil
}

// nullOr replies with a null, unless there is an error to return.
func nullOr(ctx *call.Context, err error) error {
	if err == nil {
		ctx.Out.Null()
	}
	return err
}

func answerEach(ctx *call.Context, results []result, answer func(*call.Context, document.Node)) {
	ctx.Out.Array(len(results))
	for _, r := range results {
		if r.valid {
			answer(ctx, r.value)
		} else {
			ctx.Out.Null()
		}
	}
}

// length returns the length of a string, an array or an object.
func length(ctx *call.Context, n document.Node) document.Node {
	ctx.Spend(n.WorkLen())
	return document.NewInt(int64(n.Len()))
}
