package pipeline

import (
	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/types/search/expr"
)

// A stage turns a table into the next one. It may reuse the rows.
type stage interface {
	run(t Table, b *Budget) (Table, error)
}

// leading splits the stages into the leading formulas, which a Selection runs, and the rest.
func (p *Plan) leading() (formulas []*formula, rest []stage) {
	for _, s := range p.stages {
		f, ok := s.(*formula)
		if !ok {
			break
		}
		formulas = append(formulas, f)
	}
	return formulas, p.stages[len(formulas):]
}

// Finish runs the second phase. t holds the rows of all selections, in any order, and the sum of their totals.
func (p *Plan) Finish(t Table, b *Budget) (Table, error) {
	_, rest := p.leading()
	return runStages(rest, t, b)
}

// Run runs all stages, on rows that have not been through a Selection.
func (p *Plan) Run(rows []Row, b *Budget) (Table, error) {
	return runStages(p.stages, Table{rows, len(rows)}, b)
}

func runStages(stages []stage, t Table, b *Budget) (_ Table, err error) {
	b.Sort(t.Rows)
	for _, s := range stages {
		t, err = s.run(t, b)
		if err != nil {
			break
		}
	}
	return t, err
}

// A formula is the stage of APPLY or FILTER.
type formula struct {
	operands []int                                                // the columns of the expression's properties
	eval     func([]expr.Value, module.Meter) (expr.Value, error) // evaluates the expression
	filters  bool
	target   int          // the column for the result, unless filters is set
	scratch  []expr.Value // for the values of the operands
}

func (f *formula) runOne(r Row, b *Budget) (keep bool, err error) {
	b.Spend(int64(len(f.operands)))
	f.scratch = f.scratch[:0]
	for _, column := range f.operands {
		operand, _, _ := r.Values[column].Shown()
		f.scratch = append(f.scratch, operand)
	}
	v, err := f.eval(f.scratch, b)
	if err != nil || f.filters {
		return v.IsTrue(), err
	}
	return true, b.Set(&r.Values[f.target], v)
}

func (f *formula) run(t Table, b *Budget) (Table, error) {
	kept := t.Rows[:0]
	for _, r := range t.Rows {
		keep, err := f.runOne(r, b)
		if err != nil {
			return t, err
		}
		if keep {
			kept = append(kept, r)
		}
	}
	return Table{kept, t.Total - len(t.Rows) + len(kept)}, nil
}

// A window is the stage of SORTBY and LIMIT.
type window struct {
	byDefault bool // the query has not set count
	passesAll bool // later stages need all rows

	keys          []SortKey
	offset, count int
}

func (w *window) run(t Table, b *Budget) (Table, error) {
	if w.keys != nil {
		for i := range t.Rows {
			t.Rows[i].Rank = float64(i) // this makes the sort stable
		}
		b.Sort(t.Rows, w.keys...)
	}
	rows := t.Rows[min(w.offset, len(t.Rows)):]
	return Table{rows[:min(w.count, len(rows))], t.Total}, nil
}
