package request

import (
	"math"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/types/search/expr"
	"github.com/redraftdb/redraft/fsm/internal/types/search/pipeline"
	"github.com/redraftdb/redraft/fsm/reply"
)

// The defaults and limits of Redis.
const (
	cursorRows    = 1000
	maxCursorIdle = 300_000 // ms
	maxSortKeys   = 8
)

// An aggregate is the job of FT.AGGREGATE.
type aggregate struct {
	retrieval
	cursor *cursor // nil without WITHCURSOR
}

type cursor struct{ rows, maxIdleMS int }

// CursorOf reports whether the arguments of FT.AGGREGATE have the option WITHCURSOR. It returns the number of rows per reply and
// how long an unused cursor is kept, with the defaults filled in. Aggregate itself always replies with all rows.
func CursorOf(args [][]byte) (count int, maxIdleMS int64, ok bool) {
	if !slices.ContainsFunc(args, func(arg []byte) bool { return keywordOf(arg) == "WITHCURSOR" }) {
		return 0, 0, false
	}
	a := newArguments(args, new(module.Tally))
	a.skipsExpressions = true
	c := parseAggregate(a).cursor
	if c != nil && a.err == nil {
		return c.rows, int64(c.maxIdleMS), true
	}
	return 0, 0, false
}

func parseAggregate(a *arguments) *aggregate {
	g := &aggregate{retrieval: newRetrieval(a)}
	g.plan.Add(pipeline.Column{Origin: pipeline.Distances})
	for a.more() {
		keyword := a.keyword()
		switch keyword {
		case "ADDSCORES":
			g.plan.Add(pipeline.Column{Name: scoreProperty, Origin: pipeline.Score})
		case "WITHCURSOR":
			g.cursor = parseCursor(a)
		case "RETURN", "SUMMARIZE", "HIGHLIGHT", "NOCONTENT", "WITHSCORES", "WITHPAYLOADS", "WITHSORTKEYS", "WITHSCHEMA":
			a.fail(errUnsupportedOption.With(keyword, "FT.AGGREGATE"))
		default:
			if !g.parseStep(keyword, a) {
				g.parseQueryOption(keyword, a)
			}
		}
		a.fail(g.plan.Err())
	}
	return g
}

func parseCursor(a *arguments) *cursor {
	c := &cursor{cursorRows, maxCursorIdle}
	for {
		switch {
		case a.accept("COUNT"):
			c.rows = a.integer("COUNT", 1, math.MaxInt32)
		case a.accept("MAXIDLE"):
			c.maxIdleMS = min(a.integer("MAXIDLE", 1, math.MaxInt), maxCursorIdle)
		default:
			return c
		}
	}
}

// parseStep adds a step of an aggregation to the plan. It returns false if the keyword does not begin a step.
func (r *retrieval) parseStep(keyword string, a *arguments) bool {
	switch keyword {
	case "LOAD":
		r.parseLoad(a)
	case "APPLY", "FILTER":
		r.parseFormula(keyword, a)
	case "GROUPBY":
		r.parseGroup(a)
	case "SORTBY":
		r.parseSort(a)
	case "LIMIT":
		r.plan.Limit(parseLimit(a))
	default:
		return false
	}
	return true
}

func (r *retrieval) parseLoad(a *arguments) {
	switch {
	case r.plan.Grouped():
		a.fail(errLateLoad)
	case !a.accept("*"):
		r.parseColumns("LOAD", "@", a)
	case !r.plan.Reads(pipeline.Content):
		r.plan.Add(pipeline.Column{Origin: pipeline.Content})
	}
}

func (r *retrieval) parseFormula(keyword string, a *arguments) {
	const treeBytes = 32 // size of a parsed expression, per byte of its text
	source := a.bytes("APPLY/FILTER")
	name := source
	if keyword == "APPLY" && a.accept("AS") {
		name = a.bytes("AS")
	}
	if a.skipsExpressions {
		source = []byte("NULL")
	}
	a.fail(r.budget.Reserve(len(source) * treeBytes))
	if a.err != nil {
		return
	}
	e, err := expr.Parse(string(source), r.budget)
	switch {
	case err != nil:
		a.fail(err)
	case keyword == "FILTER":
		r.plan.Filter(e)
	default:
		r.plan.Apply(e, a.short(name))
	}
}

func (r *retrieval) parseGroup(a *arguments) {
	properties := a.names("GROUPBY")
	for i, property := range properties {
		var ok bool
		properties[i], ok = strings.CutPrefix(property, "@")
		if !ok {
			a.fail(errGroupProperty.With(property, property))
			return
		}
	}
	var reductions []pipeline.Reduction
	for a.accept("REDUCE") {
		reduction := pipeline.Reduction{Function: a.next("REDUCE"), Args: a.names("REDUCE")}
		if a.accept("AS") {
			reduction.As = a.next("AS")
		}
		reductions = append(reductions, reduction)
	}
	r.plan.Group(properties, reductions)
}

func (r *retrieval) parseSort(a *arguments) {
	var keys []pipeline.SortKey
	a.within("SORTBY", func(a *arguments) {
		name, ok := strings.CutPrefix(a.next("SORTBY"), "@")
		if !ok {
			a.fail(errSortDirection.With(name))
		} else if len(keys) == maxSortKeys {
			a.fail(errSortFields.With(maxSortKeys))
		}
		column := r.plan.Property(name)
		descending := !a.accept("ASC") && a.accept("DESC")
		keys = append(keys, pipeline.SortKey{Column: column, Descending: descending})
	})
	r.plan.Sort(keys...)
	if a.accept("MAX") {
		n := a.rows("MAX")
		if n > 0 {
			r.plan.Limit(0, n)
		}
	}
}

func (g *aggregate) gather(ctx *call.Context, t Target, whole bool) error {
	return g.retrieve(ctx, t, whole, style{})
}

func (g *aggregate) answer(out reply.Sink) error {
	r, err := g.finish()
	if err == nil {
		g.write(out, r)
	}
	return err
}

func (*aggregate) write(out reply.Sink, r result) {
	r.write(out, 1, func(row pipeline.Row) { r.writeProperties(label(out, "extra_attributes"), row) })
}
