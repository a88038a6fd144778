package query

import (
	"math"

	"github.com/redraftdb/redraft/fsm/geo"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/internal/types/search/shape"
	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
)

// condition reads a condition that begins with "@field".
func (p *parser) condition() *Node {
	name := p.advance()
	if p.token.kind == comparison {
		return p.comparison(name)
	}
	names := []token{name}
	for p.accept('|') {
		names = append(names, p.expect(word))
	}
	p.expect(':')
	var n *Node
	switch {
	case len(names) == 1 && p.accept('{'):
		n = p.tags(name)
		p.expect('}')
	case len(names) == 1 && p.accept('['):
		n = p.bracketed(name)
		p.expect(']')
	default:
		n = p.inFields(names)
	}
	return n
}

// checksFields reports whether a condition on an unknown field, or on a field of another kind, is an error. Otherwise it matches nothing.
func (p *parser) checksFields() bool { return !p.dialect1 || p.options.CheckFields }

// anyField returns the field with the given name, or nil. An unknown field is an error if checksFields.
func (p *parser) anyField(name token) *schema.Field {
	p.meter.Spend(int64(len(p.query.def.Fields)/4) * int64(1+len(name.text)/64))
	f, ok := p.query.def.Field(p.unescape(name.text))
	if !ok && p.checksFields() {
		p.failAt(name, errUnknownField)
	}
	return f
}

// field is like anyField, but for a field that must be of the given kind.
func (p *parser) field(name token, k schema.Kind) *schema.Field {
	if f := p.anyField(name); f == nil || f.Kind == k {
		return f
	}
	if p.checksFields() {
		p.failAt(name, errFieldKind.With(k))
	}
	return nil
}

// fieldNode returns a node for a condition on a field. It matches nothing if f is nil.
func fieldNode(op Op, f *schema.Field) *Node {
	if f == nil {
		return newNode(Nothing)
	}
	n := newNode(op)
	n.Fields = []*schema.Field{f}
	return n
}

// missing reads "ismissing(@field)".
func (p *parser) missing() *Node {
	p.advance()
	p.expect('(')
	name := p.expect(modifier)
	p.expect(')')
	f := p.anyField(name)
	if f != nil && !f.IndexMissing {
		p.failAt(name, errNoIndexMissing)
	}
	return fieldNode(Missing, f)
}

// bracketed reads what is between the square brackets of "@field:[...]": a numeric range, a circle, a shape or a VECTOR_RANGE.
func (p *parser) bracketed(name token) *Node {
	switch t := p.token; {
	case t.is("VECTOR_RANGE") && !p.dialect1:
		return p.vectorRange(name)
	case t.is("WITHIN"), t.is("CONTAINS"), t.is("INTERSECTS"), t.is("DISJOINT"):
		return p.shapes(name)
	case t.kind == word && p.following.kind == parameter && !p.basic && p.isShapeField(name):
		p.failAt(p.following, errNoRelation)
	}
	first := p.bound()
	if p.token.kind == ']' && !first.Exclusive && !p.dialect1 {
		return p.numbers(name, Range{first, first})
	}
	second := p.bound()
	if p.token.kind == ']' || first.Exclusive || second.Exclusive {
		return p.numbers(name, Range{first, second})
	}
	return p.places(name, geo.Point{Longitude: first.Value, Latitude: second.Value}, p.number(), p.term())
}

func (p *parser) isShapeField(name token) bool {
	f := p.anyField(name)
	return f != nil && f.Kind == schema.Shape
}

// shapes reads a relation and the parameter that holds a shape, such as "WITHIN $area".
func (p *parser) shapes(name token) *Node {
	if p.basic {
		p.fail(schema.ErrUnsupported.With("GEOSHAPE"))
		return newNode(Nothing)
	}
	relation, _ := shape.ParseRelation(text.Keyword(p.advance().text))
	wkt := p.value(p.expect(parameter))
	n := fieldNode(Shapes, p.field(name, schema.Shape))
	if p.err != nil {
		return n
	}
	var err error
	n.Shape, err = shape.Parse(wkt, n.Fields[0].System, p.meter)
	if err != nil {
		p.fail(errShape.With(err))
	}
	n.Relation = relation
	n.wkt = wkt
	return n
}

// comparison reads an operator such as "<=" with its number.
func (p *parser) comparison(name token) *Node {
	op := p.advance().text
	b := Bound{Value: p.number(), Exclusive: op == "<" || op == ">"}
	switch op {
	case "<", "<=":
		return p.numbers(name, Range{Bound{Value: math.Inf(-1)}, b})
	case ">", ">=":
		return p.numbers(name, Range{b, Bound{Value: math.Inf(1)}})
	case "!=":
		return newNode(Not, p.numbers(name, Range{b, b}))
	}
	return p.numbers(name, Range{b, b})
}

func (p *parser) numbers(name token, r Range) *Node {
	n := fieldNode(Numbers, p.field(name, schema.Numeric))
	n.Range = r
	return n
}

// units are the units of a radius.
var units = [...]struct {
	name   string
	meters float64
}{{"m", 1}, {"km", 1000}, {"mi", 1609.34}, {"ft", 0.3048}}

func (p *parser) places(name token, center geo.Point, radius float64, unit string) *Node {
	n := fieldNode(Places, p.field(name, schema.Geo))
	n.Circle = &geo.Shape{Center: center, Radius: radius}
	for _, u := range units {
		if u.name == text.Lower(unit) {
			n.Circle.Unit = u.meters
		}
	}
	switch {
	case n.Circle.Unit == 0:
		p.fail(errGeoUnit)
	case !center.Valid():
		p.fail(errGeoPoint)
	case radius <= 0 || math.IsInf(radius*n.Circle.Unit, 0):
		p.fail(errGeoRadius)
	}
	return n
}

// addFilters intersects the root with the options FILTER and GEOFILTER.
func (p *parser) addFilters() {
	all := []*Node{p.query.Root}
	for _, args := range p.options.Filters {
		p.countToken()
		low, ok := p.parseBound(string(args[1]))
		if !ok {
			p.fail(errLowerRange.With(args[1]))
		}
		high, ok := p.parseBound(string(args[2]))
		if !ok {
			p.fail(errUpperRange.With(args[2]))
		}
		all = append(all, p.numbers(token{text: string(args[0])}, Range{low, high}))
	}
	for _, args := range p.options.GeoFilters {
		p.countToken()
		number := func(i int, name string) float64 {
			x, ok := p.parseNumber(string(args[i]))
			if !ok {
				p.fail(errGeoArgument.With(name))
			}
			return x
		}
		center := geo.Point{Longitude: number(1, "<lon>"), Latitude: number(2, "<lat>")}
		all = append(all, p.places(token{text: string(args[0])}, center, number(3, "<radius>"), string(args[4])))
	}
	if len(all) > 1 {
		p.query.Root = newNode(And, all...)
	}
}
