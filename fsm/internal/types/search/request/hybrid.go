package request

import (
	"cmp"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/search/expr"
	"github.com/redraftdb/redraft/fsm/internal/types/search/index"
	"github.com/redraftdb/redraft/fsm/internal/types/search/pipeline"
	"github.com/redraftdb/redraft/fsm/internal/types/search/query"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/internal/types/search/vector"
	"github.com/redraftdb/redraft/fsm/reply"
)

// A hybrid is the job of FT.HYBRID. It ranks documents twice, by the score of a query and by the distance from a vector. The best
// of both rankings get a fused score, and enter the plan in the order of that score.
//
// In a sharded cluster, a document's position in a ranking is known only when the rows of all groups are together. So a group runs no
// stage of the plan: it gathers its best documents for each ranking, and the answer method ranks the combined rows again.
type hybrid struct {
	retrieval
	vector vectorClause
	fusion fusion

	textName, vectorName, fusedName string // the properties that hold the scores; textName and vectorName may be empty
}

// These are the first columns of the plan. Their values are missing for a document that is not in the ranking.
const (
	textColumn       = iota // the score of the query
	distanceColumn          // the distance from the vector
	similarityColumn        // the distance as a score
	hybridColumns
)

// A fusion is the COMBINE clause.
type fusion struct {
	window      int  // number of documents that count in each ranking
	linear      bool // add weighted scores, not reciprocal ranks
	alpha, beta float64
	constant    float64 // added to each rank
}

// A ranking is one of the two orders of documents: by text score, or by vector distance.
type ranking struct {
	key    pipeline.SortKey
	score  int // the column that holds the score
	size   int
	weight float64
}

func (h *hybrid) rankings() (byText, byVector ranking) {
	byText = ranking{pipeline.SortKey{Column: textColumn, Descending: true}, textColumn, h.fusion.window, h.fusion.alpha}
	byVector = ranking{pipeline.SortKey{Column: distanceColumn}, similarityColumn, h.fusion.window, h.fusion.beta}
	if h.vector.k > 0 {
		byVector.size = min(byVector.size, h.vector.k)
	}
	return byText, byVector
}

// queries parses the text query and the vector query. The FILTER of VSIM is first parsed on its own, so that it cannot break out of the
// parentheses that vectorClause.query puts around it.
func (h *hybrid) queries(t Target) (textQuery, vectorQuery *query.Query, err error) {
	plain := func(source []byte) (*query.Query, error) {
		q, err := h.parseQuery(source, t)
		if err == nil && len(q.Distances()) > 0 {
			err = errHybridVector
		}
		return q, err
	}
	textQuery, err = plain(h.text)
	if err == nil && h.vector.filter != nil {
		_, err = plain(h.vector.filter)
	}
	if err != nil {
		return nil, nil, err
	}
	if f, ok := t.Index.Definition().Field(h.vector.field); !ok || f.Kind != schema.Vector {
		return nil, nil, errNotVector.With(h.vector.field)
	}
	vectorQuery, err = h.parseQuery(h.vector.query(), t)
	if err == nil && len(vectorQuery.Distances()) != 1 {
		err = errHybridVector
	}
	return textQuery, vectorQuery, err
}

func (h *hybrid) gather(ctx *call.Context, t Target, _ bool) error {
	textQuery, vectorQuery, err := h.queries(t)
	if err != nil {
		return err
	}
	names := slices.DeleteFunc([]string{h.textName, h.vectorName, h.fusedName}, func(name string) bool { return name == "" })
	l, err := h.newLoader(ctx, t, textQuery, style{supplied: names})
	if err != nil {
		return err
	}
	byText, byVector := h.rankings()
	u := union{ctx: ctx, loader: l, numbers: map[string]int{}}
	if err := u.addBest(textQuery, h.matching, byText); err != nil {
		return err
	}
	if err := u.addBest(vectorQuery, index.SearchOptions{}, byVector); err != nil {
		return err
	}
	field, _ := l.def.Field(h.vector.field)
	for _, row := range u.rows {
		if d, ok := row.Values[distanceColumn].Float(); ok {
			row.Values[similarityColumn] = expr.Number(similarity(field.Vector.Metric, d))
		}
	}
	h.matches = len(u.rows)
	h.gathered = pipeline.Table{Rows: u.rows, Total: len(u.rows)}
	return l.complete(u.rows)
}

// similarity turns a distance into a score, which is 1 at distance 0 and decreases as the distance grows.
func similarity(metric vector.Metric, distance float64) float64 {
	if metric == vector.L2 {
		return 1 / (1 + distance)
	}
	return (2 - distance) / 2
}

// A union has one row for each document that is among the best of a ranking.
type union struct {
	ctx     *call.Context
	loader  *loader
	rows    []pipeline.Row
	numbers map[string]int // row numbers, by key
}

// addBest runs the query of a ranking, and adds its best hits with the values by which they are ranked.
func (u *union) addBest(q *query.Query, o index.SearchOptions, r ranking) error {
	l := u.loader
	o.Best = r.size
	hits, _, err := l.index.Search(u.ctx, q, o)
	if err != nil {
		return err
	}
	// A candidate has two values: its score or distance, and its position in hits.
	best := pipeline.Best(r.size, l.budget, pipeline.SortKey{Descending: r.key.Descending})
	values := make([]expr.Value, 2)
	for i, hit := range hits {
		values[0] = expr.Number(hit.Score)
		values[1] = expr.Number(float64(i))
		if !o.Scores {
			values[0] = expr.Number(hit.Distances[0])
		}
		candidate := pipeline.Row{Key: hit.Key, Values: values}
		reserveErr := l.budget.Reserve(candidate.Size())
		addErr := best.Add(candidate)
		if err := cmp.Or(reserveErr, addErr); err != nil {
			return err
		}
	}
	for _, candidate := range best.Table().Rows {
		i, _ := candidate.Values[1].Float()
		row, err := u.rowOf(hits[int(i)])
		if err != nil {
			return err
		}
		row.Values[r.key.Column] = candidate.Values[0]
	}
	return nil
}

func (u *union) rowOf(hit index.Hit) (pipeline.Row, error) {
	if n, ok := u.numbers[hit.Key]; ok {
		return u.rows[n], nil
	}
	row, err := u.loader.begin(hit, make([]expr.Value, len(u.loader.plan.Input())))
	u.numbers[hit.Key] = len(u.rows)
	u.rows = append(u.rows, row)
	return row, err
}

// fuse ranks the rows of all groups, and returns those that are among the best in either ranking. A row's Rank is its negated fused score.
func (h *hybrid) fuse() []pipeline.Row {
	rows := h.gathered.Rows
	scores := map[string]float64{}
	byText, byVector := h.rankings()
	for _, r := range [...]ranking{byText, byVector} {
		h.budget.Sort(rows, r.key)
		for place, row := range rows {
			switch score, ok := row.Values[r.score].Float(); {
			case !ok || place >= r.size:
				row.Values[r.score] = expr.Value{}
			case h.fusion.linear:
				scores[row.Key] += float64(r.weight * score) // the conversion prevents a fused multiply-add
			default:
				scores[row.Key] += 1 / (h.fusion.constant + float64(place+1))
			}
		}
	}
	fused := rows[:0]
	for _, row := range rows {
		if score, ok := scores[row.Key]; ok {
			row.Rank = -score
			h.supplyScores(row)
			fused = append(fused, row)
		}
	}
	return fused
}

func (h *hybrid) supplyScores(row pipeline.Row) {
	for i, c := range h.plan.Input() {
		switch c.Path {
		case "":
		case h.fusedName:
			row.Values[i] = expr.Number(-row.Rank)
		case h.textName:
			row.Values[i] = row.Values[textColumn]
		case h.vectorName:
			row.Values[i] = row.Values[similarityColumn]
		}
	}
}

func (h *hybrid) answer(out reply.Sink) error {
	items, err := h.report()
	if err == nil {
		items.write(out)
	}
	return err
}

// report runs the plan, and returns the items of the reply.
func (h *hybrid) report() (items report, err error) {
	r, err := h.resultOf(h.plan.Run(h.fuse(), h.budget))
	if err != nil {
		return nil, err
	}
	items.integer("total_results", int64(r.Total))
	items.add("results", func(out reply.Sink) {
		out.Array(len(r.Rows))
		for _, row := range r.Rows {
			r.writeProperties(out, row)
		}
	})
	items.words("warnings", nil)
	// Clients require a time, but a reply must not depend on a clock. So report the work spent on the rows, converted to milliseconds.
	items.number("execution_time", float64(h.budget.Spent())/unitsPerMS)
	return items, nil
}
