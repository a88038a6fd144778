package request

import (
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/search/expr"
	"github.com/redraftdb/redraft/fsm/internal/types/search/pipeline"
	"github.com/redraftdb/redraft/fsm/reply"
)

// A search is the job of FT.SEARCH. Its plan has one stage, which sorts and limits.
type search struct {
	retrieval
	with       searchFlags
	sortBy     *sortField // nil to sort by score
	decoration decoration

	offset, count           int
	score, payload, sortKey int // positions of columns
}

// searchFlags say what the reply contains for each document.
type searchFlags struct {
	scores, payloads, sortKeys bool
	content                    bool
	chosen                     bool // RETURN was given, so the content is only the fields that it lists
}

type sortField struct {
	name       string
	descending bool
}

func parseSearch(a *arguments) *search {
	s := &search{retrieval: newRetrieval(a), with: searchFlags{content: true}, count: pipeline.DefaultLimit}
	for a.more() {
		s.parseArgument(a)
	}
	s.planContent()
	s.planOrder()
	s.restrict(a.settings, a.settings.SearchResults)
	a.fail(s.plan.Err())
	return s
}

func (s *search) parseArgument(a *arguments) {
	keyword := a.keyword()
	switch keyword {
	case "NOCONTENT":
		s.with.content = false
	case "WITHSCORES":
		s.with.scores = true
	case "WITHPAYLOADS":
		s.with.payloads = true
	case "WITHSORTKEYS":
		s.with.sortKeys = true
	case "RETURN":
		s.with.chosen = true
		s.parseColumns(keyword, "", a)
	case "FILTER":
		s.syntax.Filters = append(s.syntax.Filters, a.several(keyword, 3))
	case "GEOFILTER":
		s.syntax.GeoFilters = append(s.syntax.GeoFilters, a.several(keyword, 5))
	case "HIGHLIGHT":
		s.decoration.parseHighlight(a)
	case "SUMMARIZE":
		s.decoration.parseSummarize(a)
	case "SORTBY":
		if s.sortBy != nil {
			a.fail(errSortTwice)
		}
		name := strings.TrimPrefix(a.next(keyword), "@")
		descending := !a.accept("ASC") && a.accept("DESC")
		s.sortBy = &sortField{name, descending}
	case "LIMIT":
		s.offset, s.count = parseLimit(a, a.settings.SearchResults)
	case "ADDSCORES", "WITHCURSOR":
		a.fail(errUnsupportedOption.With(keyword, "FT.SEARCH"))
	default:
		s.parseQueryOption(keyword, a)
	}
}

// planContent adds the columns that the reply lists. The plan already has the columns of RETURN, if that was given.
func (s *search) planContent() {
	switch {
	case !s.with.content:
		s.plan = pipeline.NewPlan()
	case s.with.chosen:
		s.with.content = len(s.plan.Input()) > 0
	default:
		s.plan.Add(pipeline.Column{Origin: pipeline.Distances})
		if s.sortBy != nil {
			s.plan.Add(pipeline.Column{Name: s.sortBy.name, Path: s.sortBy.name, Origin: pipeline.Loaded})
		}
		s.plan.Add(pipeline.Column{Origin: pipeline.Content})
	}
	if s.with.payloads {
		s.payload = s.plan.Add(pipeline.Column{Origin: pipeline.Payload})
	}
}

func (s *search) planOrder() {
	if s.count > 0 && (s.with.scores || s.sortBy == nil) {
		s.score = s.plan.Add(pipeline.Column{Origin: pipeline.Score})
	}
	if s.sortBy != nil {
		s.sortKey = s.plan.Add(pipeline.Column{Path: s.sortBy.name, Origin: pipeline.Implied})
		s.plan.Sort(pipeline.SortKey{Column: s.sortKey, Descending: s.sortBy.descending})
	} else if s.count > 0 {
		s.plan.Sort(pipeline.SortKey{Column: s.score, Descending: true})
	}
	s.plan.Limit(s.offset, s.count)
}

func (s *search) gather(ctx *call.Context, t Target, whole bool) error {
	if err := s.decoration.check(t.Index.Definition(), s.plan, s.budget); err != nil {
		return err
	}
	return s.retrieve(ctx, t, whole, style{asStored: true, decoration: s.decoration})
}

func (s *search) answer(out reply.Sink) error {
	r, err := s.finish()
	if err == nil {
		s.write(out, r)
	}
	return err
}

func (s *search) write(out reply.Sink, r result) {
	items := 1
	for _, present := range [...]bool{s.with.scores, s.with.payloads, s.with.sortKeys, s.with.content} {
		if present {
			items++
		}
	}
	r.write(out, items, func(row pipeline.Row) {
		label(out, "id").Text(row.Key)
		if s.with.scores {
			score, _ := row.Values[s.score].Float()
			label(out, "score").Double(score)
		}
		if s.with.payloads {
			writeValue(label(out, "payload"), row.Values[s.payload])
		}
		if s.with.sortKeys {
			writeValue(label(out, "sortkey"), s.sortKeyOf(row))
		}
		if s.with.content {
			r.writeProperties(label(out, "extra_attributes"), row)
		}
	})
}

// sortKeyOf returns the value by which a row was sorted: a number with the prefix "#", or a string with the prefix "$".
func (s *search) sortKeyOf(row pipeline.Row) expr.Value {
	if s.sortBy != nil {
		switch v := row.Values[s.sortKey]; v.Kind() {
		case expr.KindNumber:
			f, _ := v.Float()
			return expr.String("#" + expr.FormatFloat(f, 17))
		case expr.KindString:
			return expr.String("$" + v.Text())
		}
	}
	return expr.Null()
}
