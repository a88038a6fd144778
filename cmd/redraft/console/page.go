package console

import (
	"fmt"
	"html/template"
	"net/url"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/cmd/redraft/observe"
)

// A page is the data of the templates in assets/page.html.
type page struct {
	View    observe.View
	Query   observe.Query
	Failure string // if it is set, the page shows nothing else
	Status  observe.Cell
	Sample  *observe.Sample // nil if the node has refused it
	Charts  []observe.Chart // only on the overview
	Table   observe.Table
}

func parseTemplates() *template.Template {
	functions := template.FuncMap{"views": observe.Views, "link": link, "line": linePath, "area": areaPath,
		"colour": func(series int) int { return series % seriesColours },
		"window": func() string { return fmt.Sprintf("%.0f minutes", observe.Window.Minutes()) }}
	return template.Must(template.New("").Funcs(functions).ParseFS(assets, "assets/page.html"))
}

// seriesColours is the number of colours that the style sheet has for the lines of a chart.
const seriesColours = 5

func parseQuery(v url.Values) observe.Query {
	db, _ := strconv.Atoi(v.Get("db"))
	return observe.Query{DB: db, Pattern: v.Get("match"), HasKey: v.Has("key"), Key: v.Get("key"), Cursor: v.Get("cursor")}
}

// link returns the relative URL of a view with a query, which parseQuery reads.
func link(view string, q *observe.Query) string {
	v := url.Values{"db": {strconv.Itoa(q.DB)}}
	if q.Pattern != "" {
		v.Set("match", q.Pattern)
	}
	if q.HasKey {
		v.Set("key", q.Key)
	}
	if q.Cursor != "" {
		v.Set("cursor", q.Cursor)
	}
	return view + "?" + v.Encode()
}

// The size of a chart in the coordinates of its viewBox.
const chartWidth, chartHeight = 1000, 200

// linePath returns the SVG path of the lines of a series. A single point becomes a dot.
func linePath(s observe.Series) string {
	var b strings.Builder
	for _, line := range s.Lines {
		b.WriteString("M" + coordinates(line) + "h0")
	}
	return b.String()
}

// areaPath returns the SVG path of the area below the lines of a series.
func areaPath(s observe.Series) string {
	var b strings.Builder
	for _, line := range s.Lines {
		fmt.Fprintf(&b, "M%sV%dH%.0fZ", coordinates(line), chartHeight, line[0].X*chartWidth)
	}
	return b.String()
}

func coordinates(line []observe.Point) string {
	var b strings.Builder
	for _, p := range line {
		fmt.Fprintf(&b, "%.0f,%.0f ", p.X*chartWidth, (1-p.Y)*chartHeight)
	}
	return b.String()
}
