package schema

import (
	"math"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/types/json/jsonpath"
	"github.com/redraftdb/redraft/fsm/internal/types/search/expr"
	"github.com/redraftdb/redraft/fsm/internal/types/search/quota"
	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
)

// Defaults are what a new definition takes from its cluster.
type Defaults struct {
	Analysis
	// Basic rejects the options that feature level 12 has added.
	Basic bool
	// LooseNaN rejects the option STRICTNAN, which needs feature level 13.
	LooseNaN bool
}

// Create reads the arguments that follow FT.CREATE. An error's text is the complete reply to the client.
func Create(args [][]byte, defaults Defaults) (*Definition, error) {
	a := newArguments(args)
	a.basic = defaults.Basic
	a.looseNaN = defaults.Basic || defaults.LooseNaN
	return parse(a, defaults.Analysis)
}

// Parse reads the result of Definition.Args.
func Parse(args [][]byte) (*Definition, error) {
	a := newArguments(args)
	a.stored = true
	return parse(a, RedisAnalysis())
}

func parse(a *arguments, analysis Analysis) (*Definition, error) {
	d := &Definition{Name: a.next("index name"), Score: 1, StopWords: text.DefaultStopWords(), Analysis: analysis}
	for a.err == nil && !a.accept("SCHEMA") {
		d.parseOption(a)
	}
	if len(d.Prefixes) == 0 {
		d.Prefixes = []string{""}
	}
	d.NoHighlight = d.NoHighlight || d.NoOffsets
	for _, p := range d.properties() {
		d.addMissingDot(a, p.source)
	}
	return d.complete(a)
}

// Alter returns the definition after FT.ALTER, given the arguments that follow the name of the index. The old fields keep their positions.
func (d *Definition) Alter(args [][]byte, defaults Defaults) (*Definition, error) {
	a := newArguments(args)
	a.basic = defaults.Basic
	altered := *d
	altered.Fields = slices.Clone(d.Fields)
	altered.SkipInitialScan = a.accept("SKIPINITIALSCAN")
	if !a.accept("SCHEMA") {
		a.fail(errAlterSchema)
	}
	if !a.accept("ADD") {
		a.fail(errAlterAction)
	}
	// Args lists the new fields right after the old ones. So reject a new field that Parse would take for an option of the last old field.
	lastField, probe := d.Fields[len(d.Fields)-1], *a // copies, because parseOption changes both
	if lastField.parseOption(&probe) {
		a.fail(errOptionAsName.With(a.rest[0]))
	}
	return altered.complete(a)
}

// parseOption reads one of the options before SCHEMA.
func (d *Definition) parseOption(a *arguments) {
	switch {
	case !a.more():
		a.fail(errNoSchema)
	case a.acceptFlag(d.flags()), d.parseProperty(a):
	case a.accept("ON"):
		d.OnJSON = a.accept("JSON")
		if !d.OnJSON && !a.accept("HASH") {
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
		d.Score, ok = text.ParseNumber(a.next("SCORE"))
		if !ok || d.Score < 0 || d.Score > 1 {
			a.fail(errScore)
		}
	case a.accept("STOPWORDS"):
		d.StopWords = text.NewStopWords(a.list("STOPWORDS", MaxStopWords))
		d.CustomStopWords = true
		if slices.ContainsFunc(d.StopWords, func(w string) bool { return len(w) > MaxArgument }) { // the lower-case form can be longer
			a.fail(errLongArgument.With(MaxArgument))
		}
	case a.accept("INDEXALL"): // has no effect: it asks for a set of all documents, which every index has anyway
		if !a.accept("ENABLE") && !a.accept("DISABLE") {
			a.fail(errIndexAll)
		}
	case a.accept("TEMPORARY"):
		a.requireLevel("TEMPORARY")
		d.MaxIdle = parseMaxIdle(a)
	case a.accept("ASYNC"): // has no effect, as in Redis
		a.requireLevel("ASYNC")
	case !a.basic && a.accept("NOSCOREIDX"): // obsolete
	case !a.basic && d.Analysis.parseOption(a):
	case !a.looseNaN && a.accept("STRICTNAN"):
		d.StrictNaN = true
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
	if text.IsUnsupportedLanguage(name) {
		a.requireLevel("LANGUAGE " + name)
	}
	if !ok {
		a.fail(errLanguage)
	}
	return l
}

// parseMaxIdle reads the seconds of TEMPORARY. As in Redis, -1 means that the index is not temporary.
func parseMaxIdle(a *arguments) int {
	seconds := a.integer("TEMPORARY", -1, math.MaxInt)
	if seconds < 0 {
		return 0
	}
	return min(max(seconds, 1), math.MaxInt32)
}

// addMissingDot changes a JSON path such as $name to $.name, which is what it means in a schema. The JSON commands take it for a member
// named "$name", and so do the indexes that were defined at earlier feature levels.
func (d *Definition) addMissingDot(a *arguments, s *Source) {
	rest, rooted := strings.CutPrefix(s.Identifier, "$")
	lacksDot := rooted && rest != "" && rest[0] != '.' && rest[0] != '['
	if !lacksDot || !d.OnJSON || a.basic || a.stored {
		return
	}
	s.Identifier = "$." + rest
	if len(s.Identifier) > MaxArgument {
		a.fail(errLongArgument.With(MaxArgument))
	}
}

// complete reads the fields, and returns the finished definition.
func (d *Definition) complete(a *arguments) (*Definition, error) {
	d.parseFields(a)
	if a.err != nil {
		return nil, a.err
	}
	if err := quota.Run(d.compile); err != nil {
		return nil, err
	}
	return d, nil
}

// compile parses the filter and the paths. After FT.ALTER it also parses the existing ones again, so that it counts the same work as Parse
// will when it reads the altered definition from a snapshot.
func (d *Definition) compile() {
	work := &quota.Quota{Limit: MaxWork, Exceeded: errMaxWork}
	var err error
	if d.Filter != "" {
		d.Condition, err = expr.Parse(d.Filter, work)
		if err != nil {
			quota.Fail(errFilter.With(err))
		}
	}
	sources := d.properties()
	for i := range d.Fields {
		sources = append(sources, property{d.Fields[i].Name, &d.Fields[i].Source})
	}
	for _, p := range sources {
		if s := p.source; d.OnJSON && s.Identifier != "" {
			s.Path, err = jsonpath.Parse([]byte(s.Identifier), work)
			if err != nil {
				quota.Fail(errPath.With(s.Identifier, p.name, d.Name))
			}
		}
	}
	d.compileWork = work.Used
}
