// Package pipeline filters, groups, sorts and limits the rows of a search. It knows neither indexes nor keys.
//
// A Plan is a list of stages, and the columns that they need. It depends only on the arguments of a command, so every node builds
// the same plan. A plan runs in two phases:
//
//  1. On each node that holds documents, a Selection gets one row per document. It runs the leading stages that look at one row at a
//     time. If a limit comes next, the Selection keeps only the rows that can fall within that limit.
//  2. Finish gets the rows of all selections, puts them in one order, and runs the other stages.
//
// That order, by rank and key, does not depend on how the documents were divided among selections. Every stage preserves this order among
// rows that it considers equal, and adds up numbers in this order. So the result is identical, bit for bit, however the documents are
// divided.
package pipeline

import (
	"math"

	"github.com/redraftdb/redraft/fsm/internal/types/search/expr"
)

const (
	maxColumns   = 4096
	maxStages    = 1024
	DefaultLimit = 10            // rows that a sort keeps if no limit is given
	MaxLimit     = math.MaxInt32 // maximum offset, and maximum number of rows
)

// An Origin says where the values of a column come from. The caller of a Selection fills all columns that are not Computed.
type Origin uint8

// The origins. Their numeric values are sent between nodes, so they must not change.
const (
	Computed    Origin = iota // a stage sets it
	Loaded                    // LOAD or RETURN names its Path
	Implied                   // a sort or a GROUPBY names it, although it was not loaded
	Operand                   // an expression names it, although it was not loaded
	Content                   // all fields of the document: a list of alternating names and values
	Distances                 // all distances that the query yields, in the same form
	Score                     // the document's score
	Payload                   // the document's payload
	Explanation               // how the score was calculated
	ID                        // the document's number in the index
)

// A Column describes one value of each row.
type Column struct {
	Name   string // empty for a column that stages cannot refer to, and that has no name in replies
	Path   string // a field of the index, a field of a hash, or a JSON path
	Origin Origin
	Used   bool // a stage uses it; other columns need to be filled only in the rows that a Selection keeps
}

// Spreads reports whether each value of the column is a list of alternating names and values.
func (c Column) Spreads() bool { return c.Origin == Content || c.Origin == Distances }

// A layout lists the columns that rows have before the first GROUPBY stage, or after a particular one.
type layout struct {
	columns   []Column
	positions map[string]int
}

func newLayout() *layout { return &layout{positions: map[string]int{}} }

// A Plan is built by calling its methods in the order of the stages. The methods record the first error, which Err returns. A Plan serves
// one request, in one goroutine.
type Plan struct {
	input, output *layout // the same if there is no GROUPBY
	stages        []stage
	order         order        // of the stages after the last GROUPBY
	legacy        bool         // see NewLegacyPlan
	hasLimit      bool         // Limit has been called
	origins       [ID + 1]bool // the origins that Add has seen
	err           error
}

// NewPlan returns a plan without columns and stages.
func NewPlan() *Plan {
	l := newLayout()
	return &Plan{input: l, output: l}
}

// NewLegacyPlan is like NewPlan, but for the feature levels below 13. There, as in Redis, a limit replaces that of the last sort or limit
// even if a filter lies in between, and a sort without a limit passes only DefaultLimit rows to the later stages. NaN is
// treated as in Redis too: it equals every number, sorts first, and spoils the reducers.
func NewLegacyPlan() *Plan {
	p := NewPlan()
	p.legacy = true
	return p
}

// Err returns the first error. Its text is the complete reply to the client. A plan with an error must not be run.
func (p *Plan) Err() error { return p.err }

func (p *Plan) fail(err error) {
	if p.err == nil {
		p.err = err
	}
}

// Input returns the columns of the rows that enter the plan.
func (p *Plan) Input() []Column { return p.input.columns }

// Output returns the columns of the rows that Finish returns.
func (p *Plan) Output() []Column { return p.output.columns }

// HasInput reports whether an input column has that name.
func (p *Plan) HasInput(name string) bool {
	_, ok := p.input.positions[name]
	return ok
}

// Reads reports whether a column with that origin was added.
func (p *Plan) Reads(o Origin) bool { return p.origins[o] }

// Limited reports whether a sort or a limit follows the last GROUPBY stage.
func (p *Plan) Limited() bool { return p.order.window != nil }

// SortKeys returns the keys of the last sort after the last GROUPBY stage, or nil.
func (p *Plan) SortKeys() []SortKey { return p.order.keys }

// Grouped reports whether the plan has a GROUPBY stage.
func (p *Plan) Grouped() bool { return p.input != p.output }

// Add adds an input column and returns its position. If the name already exists, the earlier column is kept. But if that
// column was only named by a stage (Implied or Operand), it takes c's path and origin.
func (p *Plan) Add(c Column) int {
	p.origins[c.Origin] = true
	i := p.define(p.input, c)
	if earlier := &p.input.columns[i]; earlier.Origin == Implied || earlier.Origin == Operand {
		earlier.Path = c.Path
		earlier.Origin = c.Origin
	}
	return i
}

// define returns the position of the column with c's name, and first appends c if there is no such column.
func (p *Plan) define(l *layout, c Column) int {
	if i, ok := l.positions[c.Name]; ok {
		return i
	}
	if len(l.columns) == maxColumns {
		p.fail(errTooComplex)
		return 0
	}
	if c.Name != "" {
		l.positions[c.Name] = len(l.columns)
	}
	l.columns = append(l.columns, c)
	return len(l.columns) - 1
}

// use returns the position of a column that the next stage reads or writes. A new column gets the given origin.
func (p *Plan) use(name string, origin Origin) int {
	if _, ok := p.output.positions[name]; !ok && p.Grouped() && origin != Computed {
		p.fail(ErrNotLoaded.With(name))
	}
	i := p.define(p.output, Column{Name: name, Path: name, Origin: origin})
	p.output.columns[i].Used = true
	return i
}

// Property returns the position of a column that the next stage sorts by, groups by or reduces. Before the first GROUPBY, it adds the
// column if necessary.
func (p *Plan) Property(name string) int { return p.use(name, Implied) }

func (p *Plan) push(s stage) {
	p.stages = append(p.stages, s)
	if len(p.stages) > maxStages {
		p.fail(errTooComplex)
	}
}

func (p *Plan) bind(e *expr.Expr) *formula {
	f := &formula{eval: e.Eval}
	if p.legacy {
		f.eval = e.EvalLegacy
	}
	for _, name := range e.Properties() {
		f.operands = append(f.operands, p.use(name, Operand))
	}
	return f
}

// Apply adds a stage that stores the value of e in a column.
func (p *Plan) Apply(e *expr.Expr, name string) {
	f := p.bind(e)
	f.target = p.use(name, Computed)
	p.push(f)
}

// Group adds a stage that makes one row for each combination of values of the given properties. The new rows have a column for each of
// these properties, and one for each reduction.
func (p *Plan) Group(properties []string, reductions []Reduction) {
	g := &group{output: newLayout(), maxRows: math.MaxInt}
	yield := func(name string) {
		if _, ok := g.output.positions[name]; ok {
			p.fail(errRepeated.With(name))
		}
		p.define(g.output, Column{Name: name})
	}
	for _, name := range properties {
		if p.err != nil {
			return
		}
		g.by = append(g.by, p.Property(name))
		yield(name)
	}
	for _, r := range reductions {
		if p.err != nil {
			return
		}
		g.reducers = append(g.reducers, p.reducer(r))
		yield(r.name())
	}
	if !p.legacy {
		p.liftDefaultLimit()
	}
	p.output = g.output
	p.order = order{ranked: p.order.ranked || p.order.keys != nil} // groups are in the order of their first rows
	p.push(g)
}
