package console

import (
	"fmt"
	"strings"

	"github.com/redraftdb/redraft/cmd/redraft/console/internal/edit"
)

// A version is the current or the new value, as the form of a change shows it.
type version struct {
	edit.Draft
	Name  string
	Bytes int
	Cut   bool // the text is only the beginning

	// In the review of a document, Text has only the lines from the first difference to the last. These are the lines around them.
	IsExcerpt     bool
	Before, After string
}

// Current returns the value that the target has now.
func (c *change) Current() version {
	return version{Draft: c.Old.DraftOf(c.Old.Text), Name: "Current value", Bytes: len(c.Old.Text), Cut: c.Old.Cut}
}

// Compared returns the current and the new value, for the review. In a long document a change would be hard to find, so documents are
// reduced to the part that differs.
func (c *change) Compared() []version {
	current := c.Current()
	proposed := version{Draft: c.Old.DraftOf(c.New), Name: "New value", Bytes: len(c.New)}
	if !c.Old.IsDocument() || current.Text == proposed.Text {
		return []version{current, proposed}
	}
	a, b := strings.SplitAfter(current.Text, "\n"), strings.SplitAfter(proposed.Text, "\n")
	head, tail, shorter := 0, 0, min(len(a), len(b))
	for head < shorter && a[head] == b[head] {
		head++
	}
	for head+tail < shorter && a[len(a)-1-tail] == b[len(b)-1-tail] {
		tail++
	}
	return []version{current.excerpt(a, head, tail), proposed.excerpt(b, head, tail)}
}

// excerpt returns v, which has the given lines, without most of the first head and the last tail lines.
func (v version) excerpt(lines []string, head, tail int) version {
	const context = 5
	end := len(lines) - tail
	first, last := max(0, head-context), min(len(lines), end+context)
	v.IsExcerpt = true
	v.Before = strings.Join(lines[first:head], "")
	v.Text = strings.Join(lines[head:end], "")
	v.After = strings.Join(lines[end:last], "")
	if first > 0 {
		v.Before = fmt.Sprintf("… (unchanged lines: %d)\n%s", first, v.Before)
	}
	if last < len(lines) {
		v.After += fmt.Sprintf("… (unchanged lines: %d)", len(lines)-last)
	}
	return v
}
