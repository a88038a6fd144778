package request

import (
	"math"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/types/search/expr"
	"github.com/redraftdb/redraft/fsm/internal/types/search/highlight"
	"github.com/redraftdb/redraft/fsm/internal/types/search/pipeline"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
)

// A decoration holds the options HIGHLIGHT and SUMMARIZE. The zero value changes no text.
type decoration struct {
	marked, shortened fieldSet
	tags              highlight.Tags
	summary           highlight.Summary
}

// A fieldSet holds the fields to which HIGHLIGHT or SUMMARIZE applies.
type fieldSet struct {
	given bool
	names []string // sorted; empty for all TEXT fields
}

func (s *fieldSet) parse(option string, a *arguments) {
	if s.given {
		a.fail(schema.ErrUnsupported.With("a second " + option))
	}
	s.given = true
	if a.accept("FIELDS") {
		s.names = a.names(option)
		if len(s.names) > schema.MaxFields {
			a.fail(errBounds.With(option))
			return
		}
		slices.Sort(s.names)
	}
}

func (s fieldSet) has(f *schema.Field) bool {
	_, named := slices.BinarySearch(s.names, f.Name)
	selected := named || len(s.names) == 0
	return s.given && f.Kind == schema.Text && selected
}

func (d *decoration) given() bool { return d.marked.given || d.shortened.given }

func (d *decoration) parseHighlight(a *arguments) {
	d.marked.parse("HIGHLIGHT", a)
	d.tags = highlight.Tags{Open: "<b>", Close: "</b>"}
	if a.accept("TAGS") {
		d.tags = highlight.Tags{Open: a.next("TAGS"), Close: a.next("TAGS")}
	}
}

func (d *decoration) parseSummarize(a *arguments) {
	d.shortened.parse("SUMMARIZE", a)
	d.summary = highlight.Summary{Fragments: 3, Words: 20, Separator: "... "}
	for {
		switch {
		case a.accept("FRAGS"):
			d.summary.Fragments = a.integer("FRAGS", 0, math.MaxUint16)
		case a.accept("LEN"):
			d.summary.Words = a.integer("LEN", 0, math.MaxInt32)
		case a.accept("SEPARATOR"):
			d.summary.Separator = a.next("SEPARATOR")
		default:
			return
		}
	}
}

// check returns an error if the options do not suit the index.
func (d *decoration) check(def *schema.Definition, plan *pipeline.Plan, b *pipeline.Budget) error {
	switch {
	case !d.given():
		return nil
	case def.NoHighlight || def.NoOffsets:
		return errNoHighlight
	case def.OnJSON && plan.Reads(pipeline.Content):
		return errHighlightOfJSON
	}
	for _, name := range slices.Concat(d.marked.names, d.shortened.names) {
		b.Spend(workFindField(def, name))
		if _, ok := def.Field(name); !ok {
			return errNoProperty.With(name)
		}
	}
	return nil
}

// decorate applies the options to v, the value of field f. f is nil if the field is not in the index.
func (l *loader) decorate(f *schema.Field, v expr.Value) expr.Value {
	d := &l.decoration
	if f == nil || v.Kind() != expr.KindString {
		return v
	}
	if !d.marked.has(f) && !d.shortened.has(f) {
		return v
	}
	var matches []highlight.Span
	for _, w := range l.matchingWords(f, v.Text()) {
		matches = append(matches, highlight.Span{Start: w.Start, End: w.End})
	}
	var tags highlight.Tags
	if d.marked.has(f) {
		tags = d.tags
	}
	switch {
	case !l.stored.fits(v.Size() + len(matches)*(len(tags.Open)+len(tags.Close)+len(d.summary.Separator))):
		return v
	case d.shortened.has(f):
		d.summary.Tokenizer = l.query.Tokenizer()
		return expr.String(d.summary.Of(v.Text(), matches, tags))
	}
	return expr.String(tags.Mark(v.Text(), matches))
}
