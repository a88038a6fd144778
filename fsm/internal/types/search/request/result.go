package request

import (
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/types/json/document"
	"github.com/redraftdb/redraft/fsm/internal/types/search/expr"
	"github.com/redraftdb/redraft/fsm/internal/types/search/pipeline"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// A result is the rows of a reply.
type result struct {
	pipeline.Table
	columns  []pipeline.Column
	expanded bool // FORMAT EXPAND: JSON values are written as nested RESP3 values
}

// write writes the reply structure that FT.SEARCH and FT.AGGREGATE share. For each row, writeRow must write exactly itemsPerRow items, and
// call label before each item.
func (r result) write(out reply.Sink, itemsPerRow int, writeRow func(pipeline.Row)) {
	if !out.RESP3() {
		out.Array(1 + itemsPerRow*len(r.Rows))
		out.Int(int64(r.Total))
		for _, row := range r.Rows {
			writeRow(row)
		}
		return
	}
	out.Map(5)
	label(out, "attributes").Array(0)
	if r.expanded {
		label(out, "format").Status("EXPAND")
	} else {
		label(out, "format").Status("STRING")
	}
	label(out, "results").Array(len(r.Rows))
	for _, row := range r.Rows {
		out.Map(itemsPerRow + 1)
		writeRow(row)
		label(out, "values").Array(0)
	}
	label(out, "total_results").Int(int64(r.Total))
	label(out, "warning").Array(0)
}

// label writes the name of the next item in RESP3, and nothing in RESP2. It returns out.
func label(out reply.Sink, name string) reply.Sink {
	if out.RESP3() {
		out.Status(name)
	}
	return out
}

// writeProperties writes the names and values of a row as a map.
func (r result) writeProperties(out reply.Sink, row pipeline.Row) {
	n := 0
	r.eachProperty(row, func(string, expr.Value) { n++ })
	out.Map(n)
	r.eachProperty(row, func(name string, v expr.Value) {
		out.Text(name)
		switch _, text, hasText := v.Shown(); {
		case !hasText && r.expanded && v.Kind() == expr.KindNumber:
			x, _ := v.Float()
			writeShortest(out, x)
		case !hasText:
			writeValue(out, v)
		case r.expanded:
			writeExpanded(out, text)
		default:
			out.Text(text)
		}
	})
}

// writeShortest writes a double with the fewest digits that identify it, as Redis 8 does.
func writeShortest(out reply.Sink, x float64) { out.Decimal(number.AppendShortest(nil, x)) }

// writeExpanded writes a JSON text as nested values. The caller has counted the work.
func writeExpanded(out reply.Sink, text string) {
	root, err := document.Parse([]byte(text), new(module.Tally))
	if err != nil { // the array around a document of the maximum depth is too deep
		out.Text(text)
		return
	}
	writeNode(out, root)
}

func writeNode(out reply.Sink, n document.Node) {
	switch n.Kind() {
	case document.Null:
		out.Null()
	case document.Bool:
		out.Bool(n.Bool())
	case document.Int:
		out.Int(n.Int())
	case document.Float:
		writeShortest(out, n.Float())
	case document.String:
		out.Bulk(n.Text())
	case document.Array:
		out.Array(n.Len())
		for element := range n.Elements() {
			writeNode(out, element)
		}
	case document.Object:
		out.Map(n.Len())
		for step, member := range n.Children() {
			out.Bulk(step.Name)
			writeNode(out, member)
		}
	}
}

func (r result) eachProperty(row pipeline.Row, visit func(name string, v expr.Value)) {
	for i, c := range r.columns {
		v, _, hasText := row.Values[i].Shown()
		switch {
		case c.Spreads():
			for pairs := v.Elements(); len(pairs) > 0; pairs = pairs[2:] {
				visit(pairs[0].Text(), pairs[1])
			}
		case c.Name != "" && c.Name != expr.MatchedTerms && (hasText || !v.IsMissing()):
			visit(c.Name, row.Values[i])
		}
	}
}

func writeValue(out reply.Sink, v expr.Value) {
	switch v.Kind() {
	case expr.KindMissing, expr.KindNull:
		out.Null()
	case expr.KindList:
		out.Array(len(v.Elements()))
		for _, element := range v.Elements() {
			writeValue(out, element)
		}
	default:
		out.Text(v.Text())
	}
}

// writeWord writes a simple string, as Redis does, unless s has a line break.
func writeWord(out reply.Sink, s string) {
	if strings.ContainsAny(s, "\r\n") {
		out.Text(s)
	} else {
		out.Status(s)
	}
}

func writeWords(out reply.Sink, words []string) {
	out.Array(len(words))
	for _, s := range words {
		writeWord(out, s)
	}
}

// A report is a map in a reply. Its items are collected before they are written, because the reply must begin with their number.
type report []reportItem

type reportItem struct {
	name  string
	write func(reply.Sink)
}

func (r *report) add(name string, write func(reply.Sink)) { *r = append(*r, reportItem{name, write}) }
func (r *report) word(name, s string)                     { r.add(name, func(out reply.Sink) { writeWord(out, s) }) }
func (r *report) words(name string, s []string) {
	r.add(name, func(out reply.Sink) { writeWords(out, s) })
}
func (r *report) integer(name string, n int64)  { r.add(name, func(out reply.Sink) { out.Int(n) }) }
func (r *report) number(name string, f float64) { r.add(name, func(out reply.Sink) { out.Double(f) }) }

func (r *report) write(out reply.Sink) {
	out.Map(len(*r))
	r.writeItems(out)
}

func (r *report) writeItems(out reply.Sink) {
	for _, item := range *r {
		out.Status(item.name)
		item.write(out)
	}
}
