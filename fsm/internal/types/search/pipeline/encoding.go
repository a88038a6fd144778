package pipeline

import (
	"encoding/binary"
	"math"

	"github.com/redraftdb/redraft/fsm/internal/types/search/expr"
	"github.com/redraftdb/redraft/fsm/wire"
)

// maxTotal is greater than the number of documents in any index. It keeps sums of totals from overflowing.
const maxTotal = 1 << 40

// AppendTable appends the encoding of t, whose rows must have the plan's input columns. docs/internals/formats/search-parts.md describes
// the format.
func (p *Plan) AppendTable(dst []byte, t Table) []byte {
	dst = wire.AppendBytes(dst, p.signature())
	dst = binary.AppendUvarint(dst, uint64(t.Total))
	dst = binary.AppendUvarint(dst, uint64(len(t.Rows)))
	for _, r := range t.Rows {
		dst = appendFloat(wire.AppendBytes(dst, r.Key), r.Rank)
		for _, v := range r.Values {
			dst = appendValue(dst, v)
		}
	}
	return dst
}

// signature describes the input columns, so that the rows of another plan are not misread.
func (p *Plan) signature() (s []byte) {
	for _, c := range p.Input() {
		s = wire.AppendBytes(append(s, byte(c.Origin)), c.Name)
	}
	return s
}

func appendFloat(dst []byte, f float64) []byte {
	return binary.LittleEndian.AppendUint64(dst, math.Float64bits(f))
}

// The bytes other than an expr.Kind with which a value may begin.
const (
	shownMark    = 5 // precedes the text that a reply shows instead of the value that follows it
	caselessMark = 6 // takes the place of the kind of an expr.Caseless string
)

func appendValue(dst []byte, v expr.Value) []byte {
	if _, text, ok := v.Shown(); ok {
		dst = wire.AppendBytes(append(dst, shownMark), text)
	}
	if v.IsCaseless() {
		return wire.AppendBytes(append(dst, caselessMark), v.Text())
	}
	dst = append(dst, byte(v.Kind()))
	switch v.Kind() {
	case expr.KindNumber:
		f, _ := v.Float()
		dst = appendFloat(dst, f)
	case expr.KindString:
		dst = wire.AppendBytes(dst, v.Text())
	case expr.KindList:
		dst = binary.AppendUvarint(dst, uint64(len(v.Elements())))
		for _, element := range v.Elements() {
			dst = appendValue(dst, element)
		}
	}
	return dst
}

// ReadTable reads what AppendTable wrote, and reserves its memory. It does not trust the input.
func (p *Plan) ReadTable(r *wire.Reader, b *Budget) (Table, error) {
	d := decoder{Reader: r, budget: b}
	d.check(string(r.Bytes()) == string(p.signature()))
	total := r.Uvarint()
	n := r.Uvarint()
	d.check(n <= total && total <= maxTotal)
	t := Table{Total: int(total)}
	for ; n > 0 && d.err == nil; n-- {
		d.reserve(rowSize)
		row := Row{Key: d.text(), Rank: math.Float64frombits(r.Uint64()), Values: d.values(uint64(len(p.Input())), true)}
		for i, v := range row.Values {
			d.check(!p.Input()[i].Spreads() || len(v.Elements())%2 == 0)
		}
		t.Rows = append(t.Rows, row)
	}
	return t, d.err
}

// A decoder keeps its first error, and allocates nothing after it.
type decoder struct {
	*wire.Reader
	budget *Budget
	err    error
}

func (d *decoder) check(ok bool) bool {
	if d.err == nil && (!ok || d.Failed()) {
		d.err = ErrDamaged
	}
	return d.err == nil
}

func (d *decoder) reserve(bytes int) bool {
	if d.err == nil {
		d.err = d.budget.Reserve(bytes)
	}
	return d.err == nil
}

func (d *decoder) text() string {
	b := d.Bytes()
	if d.reserve(len(b)) {
		return string(b)
	}
	return ""
}

// values reads n values. allowLists is false for the elements of a list, because lists cannot be nested.
func (d *decoder) values(n uint64, allowLists bool) []expr.Value {
	if !d.check(n <= uint64(d.Len())) || !d.reserve(int(n)*expr.ValueSize) {
		return nil
	}
	values := make([]expr.Value, n)
	for i := range values {
		kind := d.Byte()
		if kind == shownMark && d.reserve(expr.ValueSize) {
			text := d.text()
			values[i] = d.value(expr.Kind(d.Byte()), false).ShownAs(text)
		} else {
			values[i] = d.value(expr.Kind(kind), allowLists)
		}
	}
	return values
}

// value reads what follows the kind of a value.
func (d *decoder) value(kind expr.Kind, allowLists bool) expr.Value {
	switch {
	case kind == expr.KindNull:
		return expr.Null()
	case kind == expr.KindNumber:
		return expr.Number(math.Float64frombits(d.Uint64()))
	case kind == expr.KindString:
		return expr.String(d.text())
	case kind == caselessMark:
		return expr.Caseless(d.text())
	case kind == expr.KindList && allowLists:
		return expr.List(d.values(d.Uvarint(), false))
	}
	d.check(kind == expr.KindMissing)
	return expr.Value{}
}
