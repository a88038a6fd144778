package request

import (
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/types/search/expr"
	"github.com/redraftdb/redraft/fsm/internal/types/search/index"
	"github.com/redraftdb/redraft/fsm/internal/types/search/pipeline"
	"github.com/redraftdb/redraft/fsm/reply"
)

// noColumn is the position of a column that the rows do not have.
const noColumn = -1

// rowItems say what the reply of FT.SEARCH or FT.AGGREGATE contains for each row, apart from the key.
type rowItems struct {
	scores, explanations, ids, payloads, sortKeys, content bool

	score, explanation, id, payload, sortKey int // positions of the output columns, or noColumn
}

func newRowItems() rowItems {
	return rowItems{content: true, score: noColumn, explanation: noColumn, id: noColumn, payload: noColumn, sortKey: noColumn}
}

// parse handles an option that adds or removes an item. It returns false for any other keyword.
func (items *rowItems) parse(keyword string, a *arguments) bool {
	switch keyword {
	case "NOCONTENT":
		items.content = false
	case "WITHSCORES":
		items.scores = true
	case "EXPLAINSCORE":
		a.requireProduction(keyword)
		items.explanations = true
	case "WITHRAWIDS":
		a.requireProduction(keyword)
		items.ids = true
	case "WITHPAYLOADS":
		items.payloads = true
	case "WITHSORTKEYS":
		items.sortKeys = true
	default:
		return false
	}
	return true
}

// plan adds the columns of the items to r's plan, except for the score and the sort key. The rows of a GROUPBY have no such columns.
func (items *rowItems) plan(r *retrieval, a *arguments) {
	if items.explanations && !items.scores {
		a.fail(errExplainScore)
	}
	if r.plan.Grouped() {
		return
	}
	if items.payloads {
		items.payload = r.plan.Add(pipeline.Column{Origin: pipeline.Payload})
	}
	if items.explanations {
		r.matching.Explainer = new(index.Explainer)
		items.explanation = r.plan.Add(pipeline.Column{Origin: pipeline.Explanation})
	}
	if items.ids {
		items.id = r.plan.Add(pipeline.Column{Origin: pipeline.ID})
	}
}

// count returns the number of items that write writes.
func (items *rowItems) count() (n int) {
	for _, present := range [...]bool{items.scores, items.ids, items.payloads, items.sortKeys, items.content} {
		if present {
			n++
		}
	}
	return n
}

// write writes the items of one of r's rows.
func (items *rowItems) write(out reply.Sink, r result, row pipeline.Row) {
	if items.scores {
		items.writeScore(label(out, "score"), row)
	}
	if items.ids {
		id, _ := valueAt(row, items.id).Float()
		label(out, "id").Int(int64(id))
	}
	if items.payloads {
		writeValue(label(out, "payload"), valueAt(row, items.payload))
	}
	if items.sortKeys {
		writeValue(label(out, "sortkey"), asSortKey(valueAt(row, items.sortKey)))
	}
	if items.content {
		r.writeProperties(label(out, "extra_attributes"), row)
	}
}

func valueAt(row pipeline.Row, column int) expr.Value {
	if column == noColumn {
		return expr.Value{}
	}
	return row.Values[column]
}

func (items *rowItems) writeScore(out reply.Sink, row pipeline.Row) {
	score, _ := valueAt(row, items.score).Float()
	if !items.explanations {
		out.Double(score)
		return
	}
	out.Array(2)
	out.Double(score)
	tree := valueAt(row, items.explanation).Text()
	writeExplanation(out, strings.Split(strings.TrimSuffix(tree, "\n"), "\n"))
}

// writeExplanation writes a node of the tree that index.Explainer returns. lines are the node and its descendants.
func writeExplanation(out reply.Sink, lines []string) {
	formula := strings.TrimLeft(lines[0], "\t")
	if len(lines) == 1 {
		writeWord(out, formula)
		return
	}
	grandchild := strings.Repeat("\t", len(lines[0])-len(formula)+2) // the start of each line below a child
	var children [][]string
	for rest := lines[1:]; len(rest) > 0; {
		n := 1
		for n < len(rest) && strings.HasPrefix(rest[n], grandchild) {
			n++
		}
		children = append(children, rest[:n])
		rest = rest[n:]
	}
	out.Array(2)
	writeWord(out, formula)
	out.Array(len(children))
	for _, child := range children {
		writeExplanation(out, child)
	}
}

// asSortKey returns how a reply shows the value by which a row was sorted: a number with the prefix "#", or a string with the prefix "$".
func asSortKey(v expr.Value) expr.Value {
	switch v.Kind() {
	case expr.KindNumber:
		f, _ := v.Float()
		return expr.String("#" + expr.FormatFloat(f, 17))
	case expr.KindString:
		return expr.String("$" + v.Text())
	}
	return expr.Null()
}
