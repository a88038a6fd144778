package request

import (
	"math"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/types/search/index"
	"github.com/redraftdb/redraft/fsm/internal/types/search/pipeline"
	"github.com/redraftdb/redraft/fsm/internal/types/search/query"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
)

// parseOption reads an option that all searching commands have, or rejects the keyword.
func (r *retrieval) parseOption(keyword string, a *arguments) {
	switch keyword {
	case "PARAMS":
		r.parseParams(a)
	case "TIMEOUT":
		a.require(1, errNeedTimeout)
		a.failingAs(errTimeoutValue, func() { a.timeoutMS = a.rows(keyword) })
	case "FORMAT":
		r.parseFormat(keyword, a)
	case statisticsOption, bestOption:
		r.parseRoundOption(keyword, a)
	case "WITHCOUNT", "WITHOUTCOUNT": // the total is always exact
	case "BM25STD_TANH_FACTOR":
		r.parseTanhFactor(keyword, a)
	case "EXPLAINSCORE", "EXPANDER", "WITHRAWIDS": // for the commands and levels that do not have them
		a.fail(schema.ErrUnsupported.With(keyword))
	default:
		a.failUnknown()
	}
}

// parseQueryOption reads an option that FT.SEARCH and FT.AGGREGATE have, or rejects the keyword.
func (r *retrieval) parseQueryOption(keyword string, a *arguments) {
	switch keyword {
	case "VERBATIM":
		r.syntax.Verbatim = true
	case "NOSTOPWORDS":
		r.syntax.NoStopWords = true
	case "INORDER":
		r.syntax.InOrder = true
	case "SLOP":
		r.syntax.Slop = new(a.integer(keyword, math.MinInt32, math.MaxInt32))
	case "LANGUAGE":
		r.syntax.Language = a.next(keyword)
	case "INFIELDS":
		r.syntax.InFields = a.names(keyword)
	case "DIALECT":
		a.require(1, errNeedArgument.With(keyword))
		a.failingAs(errDialect, func() { r.syntax.Dialect = a.rows(keyword) })
		if r.syntax.Dialect < 1 || r.syntax.Dialect > MaxDialect {
			a.fail(errDialect)
		} else if r.expanded && r.syntax.Dialect < arraysDialect {
			a.fail(errExpandDialect)
		}
	case "INKEYS":
		r.matching.InKeys = a.counted(keyword)
	case "PAYLOAD":
		r.matching.Payload = a.bytes(keyword)
	case "EXPANDER":
		r.parseExpander(keyword, a)
	case "SCORER":
		r.parseScorer(a)
	default:
		r.parseOption(keyword, a)
	}
}

func (r *retrieval) parseScorer(a *arguments) {
	var err error
	r.matching.Scorer, err = index.ParseScorer(a.next("SCORER"))
	a.fail(err)
}

// parseExpander reads the name of what a word is expanded to. As in Redis, an unknown name expands it to nothing.
func (r *retrieval) parseExpander(keyword string, a *arguments) {
	a.requireProduction(keyword)
	switch keywordOf(a.next(keyword)) {
	case "DEFAULT":
		r.syntax.Expander = query.ExpandAll
	case "SBSTEM":
		r.syntax.Expander = query.ExpandStems
	case "SYNONYM":
		r.syntax.Expander = query.ExpandSynonyms
	case "PHONETIC":
		r.syntax.Expander = query.ExpandSounds
	default:
		r.syntax.Verbatim = true
	}
}

func (r *retrieval) parseFormat(keyword string, a *arguments) {
	a.require(1, errNeedArgument.With(keyword))
	format := a.next(keyword)
	r.expanded = keywordOf(format) == "EXPAND"
	switch {
	case keywordOf(format) == "STRING":
	case !a.settings.production():
		a.fail(schema.ErrUnsupported.With("FORMAT " + format))
	case !r.expanded:
		a.fail(errFormat.With(format))
	}
}

func (r *retrieval) parseTanhFactor(keyword string, a *arguments) {
	a.requireProduction(keyword)
	a.require(1, errNeedArgument.With(keyword))
	a.failingAs(errTanhFactor, func() { r.matching.TanhFactor = a.integer(keyword, 1, MaxTanhFactor) })
}

func (r *retrieval) parseParams(a *arguments) {
	if r.syntax.Params != nil {
		a.fail(errParamsTwice)
	}
	r.syntax.Params = map[string][]byte{}
	a.within("PARAMS", func(a *arguments) {
		name := a.next("PARAMS")
		if _, ok := r.syntax.Params[name]; ok {
			a.fail(errParamTwice.With(name))
		} else if !a.more() {
			a.fail(errParamsPairs)
		}
		r.syntax.Params[name] = a.bytes("PARAMS")
	})
}

// parseLimit reads the arguments of LIMIT. maxCount is the setting that limits the results of the command.
func parseLimit(a *arguments, maxCount int) (offset, count int) {
	a.require(2, errLimitCount)
	a.failingAs(errLimitNumbers, func() {
		offset = a.rows("LIMIT")
		count = a.rows("LIMIT")
	})
	switch {
	case count == 0 && offset > 0:
		a.fail(errLimitOffset)
	case !a.settings.production():
	case count > maxCount:
		a.fail(errLimitExceeds.With("LIMIT", maxCount))
	case offset > a.settings.SearchResults: // as in Redis, this setting also applies to FT.AGGREGATE
		a.fail(errLimitExceeds.With("OFFSET", a.settings.SearchResults))
	}
	return offset, count
}

// parseColumns reads the list of LOAD or RETURN: paths, each with an optional AS and name. It strips prefix from each path.
func (r *retrieval) parseColumns(option, prefix string, a *arguments) {
	a.within(option, func(a *arguments) {
		path := strings.TrimPrefix(a.next(option), prefix)
		c := pipeline.Column{Name: path, Path: path, Origin: pipeline.Loaded}
		if a.accept("AS") {
			if !a.more() {
				a.fail(errAlias.With(option))
			}
			c.Name = a.next(option)
		}
		r.plan.Add(c)
	})
}
