package query

import (
	"cmp"
	"fmt"
	"math"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/types/search/shape"
	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
)

// Explain returns the tree of the query in the notation of FT.EXPLAIN.
func (q *Query) Explain(m module.Meter) string {
	e := explainer{query: q, meter: m, textFields: len(q.def.TextFields())}
	switch {
	case q.Nearest == nil:
		e.node(q.Root, 0)
	case q.Root.Op == All:
		e.line(0, "VECTOR {"+e.similarity(q.Nearest)+"}")
	default:
		e.line(0, "VECTOR {")
		e.node(q.Root, 1)
		e.line(0, "} => {"+e.similarity(q.Nearest)+"}")
	}
	return e.out.String()
}

type explainer struct {
	query      *Query
	meter      module.Meter
	textFields int
	out        strings.Builder
}

func (e *explainer) line(depth int, s string) {
	e.meter.Spend(int64(workToken + depth + len(s)))
	e.out.WriteString(strings.Repeat("  ", depth) + s + "\n")
}

func (e *explainer) node(n *Node, depth int) {
	if len(n.Children) == 0 && n.Op != Tags {
		e.line(depth, e.leaf(n)+explainAttributes(n))
		return
	}
	e.line(depth, heading(n))
	for _, child := range n.Children {
		e.node(child, depth+1)
	}
	for _, term := range explainTerms(n) {
		e.line(depth+1, term)
	}
	e.line(depth, "}"+explainAttributes(n))
}

func heading(n *Node) string {
	switch {
	case n.Op == Tags:
		return "TAG:@" + n.Fields[0].Name + " {"
	case n.Proximity.Phrase:
		return "EXACT {"
	}
	return [...]string{And: "INTERSECT {", Or: "UNION {", Not: "NOT{", Optional: "OPTIONAL{"}[n.Op]
}

func (e *explainer) leaf(n *Node) string {
	switch n.Op {
	case All:
		return "<WILDCARD>"
	case Words:
		return e.scope(n) + explainTerms(n)[0]
	case Numbers:
		low, above := explainBound(n.Range.Min)
		high, below := explainBound(n.Range.Max)
		return fmt.Sprintf("NUMERIC {%s %s @%s %s %s}", low, above, n.Fields[0].Name, below, high)
	case Places:
		for _, u := range units {
			if c := n.Circle; u.meters == c.Unit {
				return fmt.Sprintf("GEO %s:{%f,%f --> %f %s}", n.Fields[0].Name, c.Center.Longitude, c.Center.Latitude, c.Radius, u.name)
			}
		}
	case Vectors:
		return "VECTOR {" + e.similarity(n.Similarity) + "}"
	case Shapes:
		return fmt.Sprintf("GEOSHAPE{%d %s}", redisNumberOf(n.Relation), n.wkt)
	case Missing:
		return "ISMISSING{" + n.Fields[0].Name + "}"
	}
	return "<empty>"
}

func (e *explainer) scope(n *Node) string {
	if len(n.Fields) == e.textFields {
		return ""
	}
	var names []string
	for _, f := range n.Fields {
		names = append(names, f.Name)
	}
	return "@" + cmp.Or(strings.Join(names, "|"), "NULL") + ":"
}

func (e *explainer) similarity(s *Similarity) string {
	out := fmt.Sprintf("Vectors that are within %g distance radius from", s.Radius)
	if s.knn {
		out = fmt.Sprintf("K=%d nearest vectors to", s.K)
	}
	out += fmt.Sprintf(" `$%s` in vector index associated with field @%s", s.parameter, s.Field.Name)
	if s.Distance >= 0 {
		out += ", yields distance as `" + e.query.distances[s.Distance] + "`"
	}
	return out
}

// redisNumberOf returns the number by which FT.EXPLAIN shows a relation.
func redisNumberOf(r shape.Relation) int {
	return [...]int{shape.Contains: 1, shape.Within: 2, shape.Disjoint: 3, shape.Intersects: 4}[r]
}

func explainTerms(n *Node) (lines []string) {
	if n.synonyms {
		return []string{"~" + n.group + "(expanded)"}
	}
	for _, term := range n.Terms {
		if n.Expanded {
			term = strings.NewReplacer(text.StemMark, "+", text.PhoneticMark, "<").Replace(term) + "(expanded)"
		}
		lines = append(lines, cmp.Or(term, `""`))
	}
	for _, p := range n.Patterns {
		if p.Form == text.Suffix || p.Form == text.Infix {
			p.Text = "*" + p.Text
		}
		if p.Form == text.Prefix || p.Form == text.Infix {
			p.Text += "*"
		}
		lines = append(lines, p.Form.String()+"{"+p.Text+"}")
	}
	return lines
}

func explainBound(b Bound) (number, operator string) {
	number = fmt.Sprintf("%f", b.Value)
	if math.IsInf(b.Value, 0) {
		number = strings.TrimPrefix(text.Lower(number), "+")
	}
	if b.Exclusive {
		return number, "<"
	}
	return number, "<="
}

func explainAttributes(n *Node) string {
	var list string
	if n.Weight != 1 {
		list = fmt.Sprintf(" $weight: %g;", n.Weight)
	}
	if p := n.Proximity; p.Restricts() && !p.Phrase {
		if p.Slop != AnySlop {
			list += fmt.Sprintf(" $slop: %d;", p.Slop)
		}
		list += fmt.Sprintf(" $inorder: %t;", p.InOrder)
	}
	if list == "" {
		return ""
	}
	return " => {" + list + " }"
}
