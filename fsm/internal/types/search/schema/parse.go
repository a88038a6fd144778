package schema

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/types/json/jsonpath"
	"github.com/redraftdb/redraft/fsm/internal/types/search/expr"
	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
)

// Parse reads the arguments that follow FT.CREATE. The text of an error is the whole reply.
func Parse(args [][]byte) (*Definition, error) {
	a := newArguments(args)
	d := &Definition{Name: a.next("index name"), Score: 1, StopWords: text.DefaultStopWords()}
	for a.err == nil && !a.accept("SCHEMA") {
		d.parseOption(a)
	}
	if len(d.Prefixes) == 0 {
		d.Prefixes = []string{""}
	}
	d.NoHighlight = d.NoHighlight || d.NoOffsets
	d.compile(a)
	d.parseFields(a)
	if a.err != nil {
		return nil, a.err
	}
	return d, nil
}

// Alter returns the definition after FT.ALTER, given the arguments that follow the name of the index. The old fields keep their positions.
func (d *Definition) Alter(args [][]byte) (*Definition, error) {
	a, altered := newArguments(args), *d
	altered.Fields = slices.Clone(d.Fields)
	altered.SkipInitialScan = a.accept("SKIPINITIALSCAN")
	if !a.accept("SCHEMA") {
		a.fail(errAlterSchema)
	}
	if !a.accept("ADD") {
		a.fail(errAlterAction)
	}
	// In Args the new fields follow the old ones, and Parse must find the border.
	if last, probe := d.Fields[len(d.Fields)-1], *a; last.parseOption(&probe) {
		a.fail(errOptionAsName.With(a.rest[0]))
	}
	altered.parseFields(a)
	if a.err != nil {
		return nil, a.err
	}
	return &altered, nil
}

// parseOption reads one of the options before SCHEMA.
func (d *Definition) parseOption(a *arguments) {
	switch {
	case !a.more():
		a.fail(errNoSchema)
	case a.acceptFlag(d.flags()), d.parseProperty(a):
	case a.accept("ON"):
		if d.OnJSON = a.accept("JSON"); !d.OnJSON && !a.accept("HASH") {
			a.fail(errRuleType.With(a.next("ON")))
		}
	case a.accept("PREFIX"):
		d.Prefixes = a.list("PREFIX", MaxPrefixes)
	case a.accept("FILTER"):
		d.Filter = a.next("FILTER")
	case a.accept("LANGUAGE"):
		d.Language = parseLanguage(a)
	case a.accept("SCORE"):
		var ok bool
		if d.Score, ok = text.ParseNumber(a.next("SCORE")); !ok || d.Score < 0 || d.Score > 1 {
			a.fail(errScore)
		}
	case a.accept("STOPWORDS"):
		d.StopWords, d.CustomStopWords = text.NewStopWords(a.list("STOPWORDS", MaxStopWords)), true
		if slices.ContainsFunc(d.StopWords, func(w string) bool { return len(w) > MaxArgument }) { // lower case can be longer
			a.fail(errLongArgument.With(MaxArgument))
		}
	case a.accept("INDEXALL"): // asks for a set of all documents, which every index has
		if !a.accept("ENABLE") && !a.accept("DISABLE") {
			a.fail(errIndexAll)
		}
	case a.peek(0) == "TEMPORARY", a.peek(0) == "ASYNC":
		a.fail(ErrUnsupported.With(a.peek(0)))
	default:
		a.fail(errUnknownArgument.With(a.rest[0]))
	}
}

func (d *Definition) parseProperty(a *arguments) bool {
	for _, p := range d.properties() {
		if a.accept(p.name) {
			p.source.Identifier = a.next(p.name)
			return true
		}
	}
	return false
}

func parseLanguage(a *arguments) text.Language {
	name := a.next("LANGUAGE")
	l, ok := text.ParseLanguage(name)
	if text.LacksLanguage(name) {
		a.fail(ErrUnsupported.With("LANGUAGE " + name))
	} else if !ok {
		a.fail(errLanguage)
	}
	return l
}

// compile parses the filter and the paths among the options.
func (d *Definition) compile(a *arguments) {
	for _, p := range d.properties() {
		d.compilePath(a, p.source, p.name)
	}
	if d.Filter == "" {
		return
	}
	var err error
	if d.Condition, err = expr.Parse(d.Filter, &a.work); err != nil {
		a.fail(errFilter.With(err))
	}
}

func (d *Definition) compilePath(a *arguments, s *Source, name string) {
	if !d.OnJSON || s.Identifier == "" {
		return
	}
	var err error
	if s.Path, err = jsonpath.Parse([]byte(s.Identifier), &a.work); err != nil {
		a.fail(errPath.With(s.Identifier, name, d.Name))
	}
}
