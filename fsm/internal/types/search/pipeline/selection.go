package pipeline

import (
	"math"
	"slices"
)

// A Selection is the first phase of a plan. To find the best n rows, it collects up to 2n, sorts them and drops the worse half. After
// that, a row that is worse than the n rows that were kept costs one comparison, and no memory.
type Selection struct {
	budget   *Budget
	formulas []*formula
	keys     []SortKey
	needed   int  // how many rows to keep: the limit's offset plus its count
	trimmed  bool // rows have been dropped, and table.Rows[:needed] is sorted
	table    Table
}

// Select begins the first phase.
func (p *Plan) Select(b *Budget) *Selection {
	formulas, rest := p.leading()
	s := &Selection{budget: b, formulas: formulas, needed: math.MaxInt}
	if len(rest) > 0 {
		if w, ok := rest[0].(*window); ok {
			s.keys = w.keys
			s.needed = w.offset + w.count
		}
	}
	return s
}

// Best returns a Selection that runs no stage, and keeps the first n rows in the order of Budget.Sort.
func Best(n int, b *Budget, keys ...SortKey) *Selection {
	return &Selection{budget: b, keys: keys, needed: n}
}

// BestByScore returns n if s needs only the n rows with the highest scores, and those that tie with them. Otherwise it returns 0. columns
// are the input of the plan.
func (s *Selection) BestByScore(columns []Column) int {
	if len(s.formulas) > 0 || len(s.keys) == 0 {
		return 0
	}
	if first := s.keys[0]; first.Descending && columns[first.Column].Origin == Score {
		return s.needed
	}
	return 0
}

// Add offers a row, whose memory the caller has reserved. If Add does not keep the row, it releases that memory. In either case the
// caller may reuse r.Values.
func (s *Selection) Add(r Row) error {
	for _, f := range s.formulas {
		keep, err := f.runOne(r, s.budget)
		if err != nil || !keep {
			s.budget.release(r)
			return err
		}
	}
	s.table.Total++
	if s.needed == 0 || (s.trimmed && compareRows(s.keys, r, s.table.Rows[s.needed-1]) > 0) {
		s.budget.release(r)
		return nil
	}
	r.Values = slices.Clone(r.Values)
	s.table.Rows = append(s.table.Rows, r)
	if len(s.table.Rows)/2 >= s.needed {
		s.trim()
	}
	return nil
}

func (s *Selection) trim() {
	if rows := s.table.Rows; len(rows) > s.needed {
		s.budget.Sort(rows, s.keys...)
		s.budget.release(rows[s.needed:]...)
		s.table.Rows = slices.Delete(rows, s.needed, len(rows))
		s.trimmed = true
	}
}

// Table returns the rows that were kept, in no particular order.
func (s *Selection) Table() Table {
	s.trim()
	return s.table
}
