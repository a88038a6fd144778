package pipeline

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/types/search/expr"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
	"github.com/redraftdb/redraft/fsm/random"
)

// maxSample is the largest size of RANDOM_SAMPLE, as in Redis.
const maxSample = 1000

// A Reduction is a REDUCE clause.
type Reduction struct {
	Function string
	Args     []string
	As       string // empty for a generated name
}

func (r Reduction) name() string {
	if r.As != "" {
		return r.As
	}
	var args []string
	for _, arg := range r.Args {
		args = append(args, strings.TrimLeft(arg, "@"))
	}
	return text.Lower("__generated_alias" + r.Function + strings.Join(args, ","))
}

// A reducer calculates one value from the rows of a group. There is at least one row.
type reducer func(rows []*Row, b *Budget) (expr.Value, error)

// A summary calculates one value from the values that a group's rows have in a column. It may reorder them.
type summary func(values []expr.Value, b *Budget) expr.Value

// reducer returns the reducer for r, or records an error.
func (p *Plan) reducer(r Reduction) reducer {
	name := text.Keyword(r.Function)
	s, n := p.plainSummary(name), len(r.Args)
	switch {
	case s != nil && n == 1:
		return p.ofColumn(r.Args[0], s)
	case name == "COUNT" && n == 0:
		return func(rows []*Row, _ *Budget) (expr.Value, error) { return expr.Number(float64(len(rows))), nil }
	case name == "QUANTILE" && (n == 2 || n == 3): // the third argument, a resolution, is ignored: the result is exact
		return p.ofColumn(r.Args[0], p.quantile(r.Args[1]))
	case name == "RANDOM_SAMPLE" && n == 2:
		return p.ofColumn(r.Args[0], p.sample(r.Args[1]))
	case name == "FIRST_VALUE" && (n == 1 || n == 3 || n == 4):
		return p.firstValue(r.Args)
	case s != nil || slices.Contains([]string{"COUNT", "QUANTILE", "RANDOM_SAMPLE", "FIRST_VALUE"}, name):
		p.fail(errReducerArguments.With(name))
	case name == "COLLECT" || name == "HLL" || name == "HLL_SUM":
		p.fail(schema.ErrUnsupported.With(name))
	default:
		p.fail(errReducer.With(r.Function))
	}
	return nil
}

// plainSummary returns the summary of a reducer whose only argument is a property, or nil.
func (p *Plan) plainSummary(name string) summary {
	switch name {
	case "SUM":
		return p.ofNumbers(0, math.NaN(), sum)
	case "AVG":
		return p.ofNumbers(math.NaN(), math.NaN(), mean)
	case "MIN":
		return p.ofNumbers(math.NaN(), math.Inf(1), slices.Min)
	case "MAX":
		return p.ofNumbers(math.NaN(), math.Inf(-1), slices.Max)
	case "STDDEV":
		return p.ofNumbers(0, 0, deviation)
	case "TOLIST":
		return func(values []expr.Value, b *Budget) expr.Value { return expr.List(distinct(values, b)) }
	case "COUNT_DISTINCT", "COUNT_DISTINCTISH":
		return func(values []expr.Value, b *Budget) expr.Value { return expr.Number(float64(len(distinct(values, b)))) }
	}
	return nil
}

func (p *Plan) argument(property string) int { return p.Property(strings.TrimPrefix(property, "@")) }

// ofColumn returns a reducer that applies a summary to a column. It leaves out null and missing values, and replaces a list with its
// elements.
func (p *Plan) ofColumn(property string, s summary) reducer {
	column := p.argument(property)
	return func(rows []*Row, b *Budget) (expr.Value, error) {
		size := 0
		for _, r := range rows {
			size += r.Values[column].Size()
		}
		if err := b.Reserve(size); err != nil {
			return expr.Value{}, err
		}
		values := make([]expr.Value, 0, len(rows))
		for _, r := range rows {
			switch v := r.Values[column]; v.Kind() {
			case expr.KindList:
				values = append(values, v.Elements()...)
			case expr.KindNumber, expr.KindString:
				values = append(values, v)
			}
		}
		b.bytes -= size
		return s(values, b), nil
	}
}

// ofNumbers returns a summary that applies f to the values that are numbers, or can be parsed as numbers. It leaves out NaN, which an
// earlier reducer returns for a group without values. If no values remain, the result is ifEmpty, or legacyIfEmpty in a legacy plan.
func (p *Plan) ofNumbers(ifEmpty, legacyIfEmpty float64, f func([]float64) float64) summary {
	if p.legacy {
		ifEmpty = legacyIfEmpty
	}
	return func(values []expr.Value, b *Budget) expr.Value {
		xs := make([]float64, 0, len(values))
		for _, v := range values {
			b.Spend(1 + v.WorkFloat())
			if x, ok := v.Float(); ok && (p.legacy || !math.IsNaN(x)) {
				xs = append(xs, x)
			}
		}
		if len(xs) == 0 {
			return expr.Number(ifEmpty)
		}
		return expr.Number(f(xs))
	}
}

func sum(xs []float64) (total float64) {
	for _, x := range xs {
		total += x
	}
	return total
}

func mean(xs []float64) float64 { return sum(xs) / float64(len(xs)) }

// deviation returns the standard deviation of a sample.
func deviation(xs []float64) float64 {
	if len(xs) == 1 {
		return 0
	}
	centre := mean(xs)
	squares := 0.0
	for _, x := range xs {
		squares += float64((x - centre) * (x - centre)) // the conversion prevents a fused multiply-add
	}
	return math.Sqrt(squares / float64(len(xs)-1))
}

// distinct returns values without duplicates. It keeps the first occurrence of each value.
func distinct(values []expr.Value, b *Budget) (unique []expr.Value) {
	b.Spend(workFind * int64(len(values)))
	seen := map[string]bool{}
	var identity []byte
	for _, v := range values {
		identity = appendIdentity(identity[:0], v)
		if !seen[string(identity)] {
			seen[string(identity)] = true
			unique = append(unique, v)
		}
	}
	return unique
}

// quantile returns the summary for QUANTILE, which uses the nearest-rank method. arg is the quantile, from 0 to 1.
func (p *Plan) quantile(arg string) summary {
	q, ok := text.ParseNumber(arg)
	if !ok || q < 0 || q > 1 {
		p.fail(errPercentage)
	}
	pick := p.ofNumbers(math.NaN(), math.NaN(), func(xs []float64) float64 {
		slices.Sort(xs)
		if x := xs[max(0, int(math.Ceil(q*float64(len(xs))))-1)]; x != 0 {
			return x
		}
		return 0 // never -0, because the sort leaves the order of 0 and -0 unspecified
	})
	return func(values []expr.Value, b *Budget) expr.Value {
		b.SpendSorting(len(values), 0)
		return pick(values, b)
	}
}

// sample returns the summary for RANDOM_SAMPLE, which draws values without replacement. arg is the size of the sample. The seed is fixed,
// so the same data gives the same sample on every node.
func (p *Plan) sample(arg string) summary {
	size, err := strconv.Atoi(arg)
	if err != nil || size < 0 {
		p.fail(errReducerArguments.With("RANDOM_SAMPLE"))
	} else if size > maxSample {
		p.fail(errSampleSize)
	}
	var source random.Source
	return func(values []expr.Value, _ *Budget) expr.Value {
		drawn := make([]expr.Value, min(size, len(values)))
		for i := range drawn {
			j := source.IntN(len(values))
			drawn[i] = values[j]
			values[j] = values[0]
			values = values[1:]
		}
		return expr.List(drawn)
	}
}

// firstValue returns the reducer for FIRST_VALUE, whose arguments are "property [BY property [ASC|DESC]]".
func (p *Plan) firstValue(args []string) reducer {
	column := p.argument(args[0])
	if len(args) == 1 {
		return func(rows []*Row, _ *Budget) (expr.Value, error) { return orNull(rows[0].Values[column]), nil }
	}
	direction := "ASC"
	if len(args) == 4 {
		direction = text.Keyword(args[3])
	}
	if text.Keyword(args[1]) != "BY" || (direction != "ASC" && direction != "DESC") {
		p.fail(errReducerArguments.With("FIRST_VALUE"))
	}
	key := SortKey{Column: p.argument(args[2]), Descending: direction == "DESC", nanIsMissing: !p.legacy}
	return func(rows []*Row, b *Budget) (expr.Value, error) {
		best := rows[0]
		for _, r := range rows[1:] {
			b.Spend(1 + int64(r.Values[key.Column].Size()/bytesPerUnit))
			if key.compare(*r, *best) < 0 {
				best = r
			}
		}
		return orNull(best.Values[column]), nil
	}
}

func orNull(v expr.Value) expr.Value {
	if v.IsMissing() {
		return expr.Null()
	}
	return v
}
