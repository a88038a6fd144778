package pipeline

import "github.com/redraftdb/redraft/fsm/internal/types/search/expr"

// workFind is the work of looking up a short key in a map, in units.
const workFind = 6

// groupedRowSize is the memory that is counted for each row in a group: a pointer, and the copies of it that a growing list leaves behind.
const groupedRowSize = 48

// A group is the stage of GROUPBY. Its rows are in the order of each group's first input row.
type group struct {
	by       []int // the input columns to group by
	reducers []reducer
	output   *layout // the grouping columns, then one column per reducer, then the columns that later stages compute
}

func (g *group) run(t Table, b *Budget) (Table, error) {
	p := partition{group: g, budget: b, numbers: map[string]int{}, values: make([]expr.Value, len(g.by))}
	for i := range t.Rows {
		if err := p.spread(&t.Rows[i], 0); err != nil {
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
	numbers map[string]int // a group's position in rows, keyed by appendIdentity of its values

	values   []expr.Value // values of the group that spread is choosing
	identity []byte       // scratch
}

// spread fills p.values[i:] with r's values, and then adds r to the group for p.values. If a value is a list, r joins one group for each
// element.
func (p *partition) spread(r *Row, i int) error {
	if i == len(p.by) {
		return p.join(r)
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
		if err := p.spread(r, i+1); err != nil {
			return err
		}
	}
	return nil
}

func (p *partition) join(r *Row) error {
	p.budget.Spend(workFind + int64(2*sizeOf(p.values)/bytesPerUnit))
	p.identity = appendIdentity(p.identity[:0], p.values...)
	size := groupedRowSize
	n, ok := p.numbers[string(p.identity)]
	if !ok {
		row := Row{Values: make([]expr.Value, len(p.output.columns))}
		copy(row.Values, p.values)
		n = len(p.rows)
		size = size + row.Size() + sizeOf(p.values)
		p.numbers[string(p.identity)] = n
		p.rows = append(p.rows, row)
		p.inputs = append(p.inputs, nil)
	}
	p.inputs[n] = append(p.inputs[n], r)
	return p.budget.Reserve(size)
}

// appendIdentity appends an encoding of values for use as a map key. Equal values have the same encoding.
func appendIdentity(dst []byte, values ...expr.Value) []byte {
	for _, v := range values {
		if v.Kind() == expr.KindNumber && !v.IsTrue() {
			v = expr.Number(0) // 0 and -0 are equal, but would be encoded differently
		}
		dst = appendValue(dst, v)
	}
	return dst
}
