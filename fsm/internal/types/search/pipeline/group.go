package pipeline

import "github.com/redraftdb/redraft/fsm/internal/types/search/expr"

// workFind is the work of looking up a short key in a map, in the units of Budget.Spend.
const workFind = 6

// groupedRowSize is the memory that is counted for each row in a group: a pointer, and the copies of it that a growing list leaves behind.
const groupedRowSize = 48

// A group is the GROUPBY stage. It outputs one row per distinct set of values, in the order in which they first appear in the input.
type group struct {
	by       []int // the input columns to group by
	reducers []reducer
	output   *layout // the grouping columns, then one column per reducer, then the columns that later stages compute
	maxRows  int
}

func (g *group) run(t Table, b *Budget) (Table, error) {
	p := partition{group: g, budget: b, indexOf: map[string]int{}, values: make([]expr.Value, len(g.by))}
	for i := range t.Rows {
		if err := p.assign(&t.Rows[i], 0); err != nil {
			return t, err
		}
	}
	for i, r := range p.rows {
		for j, reduce := range g.reducers {
			v, err := reduce(p.inputs[i], b)
			if err == nil {
				err = b.Set(&r.Values[len(g.by)+j], v)
			}
			if err != nil {
				return t, err
			}
		}
	}
	return Table{p.rows, len(p.rows)}, nil
}

// A partition assigns rows to groups.
type partition struct {
	*group
	budget  *Budget
	rows    []Row          // one for each group
	inputs  [][]*Row       // the input rows of each group
	indexOf map[string]int // maps a group's encoded values (see appendIdentity) to its index in rows

	values   []expr.Value // the grouping values that assign has chosen so far
	identity []byte       // scratch
}

// assign fills p.values[i:] with r's values, and then adds r to the group for p.values. If a value is a list, r joins one group for each
// element.
func (p *partition) assign(r *Row, i int) error {
	if i == len(p.by) {
		return p.addToGroup(r)
	}
	v := r.Values[p.by[i]]
	choices := v.Elements()
	if len(choices) == 0 {
		if v.IsMissing() || v.Kind() == expr.KindList {
			v = expr.Null()
		}
		choices = []expr.Value{v}
	}
	for _, choice := range choices {
		p.values[i] = choice
		if err := p.assign(r, i+1); err != nil {
			return err
		}
	}
	return nil
}

func (p *partition) addToGroup(r *Row) error {
	p.budget.Spend(workFind + int64(2*sizeOf(p.values)/bytesPerUnit))
	p.identity = appendIdentity(p.identity[:0], p.values...)
	size := groupedRowSize
	n, ok := p.indexOf[string(p.identity)]
	if !ok && len(p.rows) == p.maxRows {
		return errGroups.With(p.maxRows)
	}
	if !ok {
		row := Row{Values: make([]expr.Value, len(p.output.columns))}
		copy(row.Values, p.values)
		n = len(p.rows)
		size = size + row.Size() + sizeOf(p.values)
		p.indexOf[string(p.identity)] = n
		p.rows = append(p.rows, row)
		p.inputs = append(p.inputs, nil)
	}
	p.inputs[n] = append(p.inputs[n], r)
	return p.budget.Reserve(size)
}

// appendIdentity appends an encoding of values for use as a map key. Equal values have the same encoding.
func appendIdentity(dst []byte, values ...expr.Value) []byte {
	for _, v := range values {
		v, _, _ = v.Shown()
		isZero := v.Kind() == expr.KindNumber && !v.IsTrue()
		if isZero {
			v = expr.Number(0) // 0 and -0 are equal, but would be encoded differently
		}
		if v.IsCaseless() {
			v = expr.String(v.Text())
		}
		dst = appendValue(dst, v)
	}
	return dst
}
