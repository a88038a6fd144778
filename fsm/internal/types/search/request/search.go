package request

import (
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/search/pipeline"
	"github.com/redraftdb/redraft/fsm/reply"
)

// A search is the job of FT.SEARCH. Its plan has one stage, which sorts and limits.
type search struct {
	retrieval
	items      rowItems
	chosen     bool       // RETURN was given, so the content is only the fields that it lists
	sortBy     *sortField // nil to sort by score
	decoration decoration

	offset, count int
}

type sortField struct {
	name       string
	descending bool
}

func parseSearch(a *arguments) *search {
	s := &search{retrieval: newRetrieval(a), items: newRowItems(), count: pipeline.DefaultLimit}
	for a.more() {
		s.parseArgument(a)
	}
	s.planContent(a)
	s.planOrder()
	s.restrict(a.settings, a.settings.SearchResults)
	a.fail(s.plan.Err())
	return s
}

func (s *search) parseArgument(a *arguments) {
	keyword := a.keyword()
	if s.items.parse(keyword, a) {
		return
	}
	switch keyword {
	case "RETURN":
		s.chosen = true
		s.parseColumns(keyword, "", a)
	case "FILTER":
		a.require(3, errArgumentCount.With(keyword, 3))
		s.syntax.Filters = append(s.syntax.Filters, a.several(keyword, 3))
	case "GEOFILTER":
		a.require(5, errArgumentCount.With(keyword, 5))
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
		if a.settings.production() && a.accept("MAX") {
			a.fail(errSortMax)
		}
	case "LIMIT":
		s.offset, s.count = parseLimit(a, a.settings.SearchResults)
	case "ADDSCORES", "WITHCURSOR":
		a.fail(errUnsupportedOption.With(keyword, "FT.SEARCH"))
	default:
		s.parseQueryOption(keyword, a)
	}
}

// planContent adds the columns that the reply lists. The plan already has the columns of RETURN, if that was given.
func (s *search) planContent(a *arguments) {
	switch {
	case !s.items.content:
		s.plan = pipeline.NewPlan()
	case s.chosen:
		s.items.content = len(s.plan.Input()) > 0
	default:
		s.plan.Add(pipeline.Column{Origin: pipeline.Distances})
		if s.sortBy != nil {
			s.plan.Add(pipeline.Column{Name: s.sortBy.name, Path: s.sortBy.name, Origin: pipeline.Loaded})
		}
		s.plan.Add(pipeline.Column{Origin: pipeline.Content})
	}
	s.items.plan(&s.retrieval, a)
}

func (s *search) planOrder() {
	if s.count > 0 && (s.items.scores || s.sortBy == nil) {
		s.items.score = s.plan.Add(pipeline.Column{Origin: pipeline.Score})
	}
	if s.sortBy != nil {
		s.items.sortKey = s.plan.Add(pipeline.Column{Path: s.sortBy.name, Origin: pipeline.Implied})
		s.plan.Sort(pipeline.SortKey{Column: s.items.sortKey, Descending: s.sortBy.descending})
	} else if s.count > 0 {
		s.plan.Sort(pipeline.SortKey{Column: s.items.score, Descending: true})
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
	r.write(out, 1+s.items.count(), func(row pipeline.Row) {
		label(out, "id").Text(row.Key)
		s.items.write(out, r, row)
	})
}
