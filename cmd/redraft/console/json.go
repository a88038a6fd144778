package console

import (
	"fmt"
	"strings"

	"github.com/redraftdb/redraft/cmd/redraft/observe"
)

// Limits of folded JSON.
const (
	maxFoldedLines = 10_000 // per page; values beyond that are plain text, which costs the browser much less
	unfoldedLines  = 60     // how many lines of a page are visible at first, unless the top level alone has more
)

// A fold is a line of JSON. If the line opens an object or an array, the fold includes everything up to the closing line.
type fold struct {
	Line     []observe.Cell
	Children []*fold
	Closing  string // the closing line, such as "],"
	Open     bool
}

// Size describes the content of a fold, for when it is closed.
func (f *fold) Size() string {
	noun := "element"
	if strings.HasPrefix(f.Closing, "}") {
		noun = "member"
	}
	if len(f.Children) != 1 {
		noun += "s"
	}
	return fmt.Sprintf("%d %s", len(f.Children), noun)
}

// Folds returns the JSON of each row of the page's table. An element is nil if its row has no JSON, or if the page has too much.
func (p *page) Folds() []*fold {
	folds := make([]*fold, len(p.Table.Rows))
	lines := 0
	for i, row := range p.Table.Rows {
		if row.JSON == nil || lines+len(row.JSON) > maxFoldedLines {
			continue
		}
		lines += len(row.JSON)
		folds[i], _ = foldLines(row.JSON)
		if p.Unfold {
			folds[i].unfold(maxFoldedLines)
		} else {
			folds[i].unfold(unfoldedLines / len(folds))
		}
	}
	return folds
}

// CanUnfold reports whether any JSON on the page is folded at first.
func (p *page) CanUnfold() bool { return hasClosed(p.Folds()) }

func hasClosed(folds []*fold) bool {
	for _, f := range folds {
		if f != nil && f.Closing != "" && (!f.Open || hasClosed(f.Children)) {
			return true
		}
	}
	return false
}

// foldLines returns the value that begins with the first of the lines of observe.Row.JSON, and the lines that follow this value.
func foldLines(lines []string) (f *fold, rest []string) {
	line := strings.TrimLeft(lines[0], " ")
	f, rest = &fold{Line: observe.HighlightJSON(line)}, lines[1:]
	opens := strings.HasSuffix(line, "{") || strings.HasSuffix(line, "[")
	for opens && len(rest) > 0 {
		next := strings.TrimLeft(rest[0], " ")
		if strings.HasPrefix(next, "}") || strings.HasPrefix(next, "]") {
			f.Closing = next
			return f, rest[1:]
		}
		var child *fold
		child, rest = foldLines(rest)
		f.Children = append(f.Children, child)
	}
	return f, rest
}

// unfold opens f. Then it opens the folds within f that fit into maxLines, level by level.
func (f *fold) unfold(maxLines int) {
	visible := 1
	for queue := []*fold{f}; len(queue) > 0; queue = queue[1:] {
		next := queue[0]
		added := len(next.Children) + 1
		if next.Closing != "" && (next == f || visible+added <= maxLines) {
			next.Open = true
			visible += added
			queue = append(queue, next.Children...)
		}
	}
}
