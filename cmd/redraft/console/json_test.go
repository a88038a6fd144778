package console

import (
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/observe"
)

func documentPage(elements int) *page {
	lines := slices.Concat([]string{`{`, `  "<b>[": {`, `    "}": []`, `  },`, `  "long": [`}, slices.Repeat([]string{`    "<img>",`}, elements),
		[]string{`  ]`, `}`})
	return &page{View: observe.View{Name: "keys"}, Table: observe.Table{Title: "k", Type: "ReJSON-RL", Columns: []observe.Column{{}},
		Rows: []observe.Row{{Cells: []observe.Cell{{}}, JSON: lines}}}}
}

// TestFolds: only the parts that would make the page long are closed, and a value with too many lines is plain text.
func TestFolds(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		elements     int
		unfold       bool
		open, closed int
	}{{3, false, 3, 0}, {unfoldedLines, false, 2, 1}, {unfoldedLines, true, 3, 0}, {maxFoldedLines, false, 0, 0}} {
		p := documentPage(c.elements)
		p.Unfold = c.unfold
		var b strings.Builder
		err := parseTemplates().ExecuteTemplate(&b, "page", p)
		html := b.String()
		open, closed := strings.Count(html, "<details open>"), strings.Count(html, "<details>")
		if err != nil || open != c.open || closed != c.closed || strings.Contains(html, "Unfold all") != (closed > 0) {
			t.Errorf("%+v: got %d open and %d closed folds, %v", c, open, closed, err)
		}
		if strings.Count(html, "&lt;img&gt;") != c.elements || strings.Contains(html, "<b>") {
			t.Errorf("%+v: the page lacks elements, or has not escaped them:\n%.3000s", c, html)
		}
	}
}
