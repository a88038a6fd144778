package request

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/search/expr"
	"github.com/redraftdb/redraft/fsm/internal/types/search/index"
	"github.com/redraftdb/redraft/fsm/internal/types/search/pipeline"
	"github.com/redraftdb/redraft/fsm/internal/types/search/query"
	"github.com/redraftdb/redraft/fsm/wire"
)

// Most scores depend on the whole collection of documents. So in a sharded cluster, a query takes up to three rounds:
//
//  1. A group that needs the statistics of the cluster answers with its own statistics instead of rows. The client's node adds them up
//     (NextRound), and sends the command again with the sum as the option statisticsOption.
//  2. BM25STD.NORM divides by the best score of the cluster. For that scorer a group now answers with its leaders, and the node sends
//     the command a third time, with the best score as the option bestOption.
//  3. Each group answers with its rows.
//
// The groups decide this from the arguments, the definition and the settings, so they all decide alike. A query that has no scores, or whose
// scores depend only on the document, takes one round. The rounds need not see the same state. A write in between makes the statistics
// slightly stale, which changes the scores by little, and the set of matches not at all.

// The kinds of the partial results of the first two rounds. No Command has these numbers.
const (
	statisticsKind = 10
	leadersKind    = 11
)

// The options that NextRound adds. Only Partial accepts them.
const (
	statisticsOption = "_STATISTICS"
	bestOption       = "_BEST"
)

// A rankedJob is a job whose query may have scores.
type rankedJob interface {
	// prepareScores returns the partial result of one of the first two rounds, or nil if the job can gather its rows.
	prepareScores(ctx *call.Context, t Target) ([]byte, error)
}

// parseRoundOption reads an option that NextRound has added.
func (r *retrieval) parseRoundOption(keyword string, a *arguments) {
	if !a.partial {
		a.failUnknown()
		return
	}
	encoded := a.bytes(keyword)
	a.fail(a.budget.Reserve(len(encoded) * index.StatisticsGrowth))
	if a.err != nil {
		return
	}
	reader := wire.NewReader(encoded)
	var valid bool
	if keyword == statisticsOption {
		r.matching.Statistics = new(index.Statistics)
		*r.matching.Statistics, valid = index.ReadStatistics(&reader)
	} else {
		r.matching.BestScore = readFloat(&reader)
		r.knowsBest = true
		valid = r.matching.BestScore >= 0 && r.matching.BestScore <= math.MaxFloat64
	}
	if !valid || !reader.Done() {
		a.fail(pipeline.ErrDamaged)
	}
}

func (r *retrieval) prepareScores(ctx *call.Context, t Target) ([]byte, error) {
	lacksBest := r.matching.Scorer == index.BM25StdNorm && !r.knowsBest
	if !r.needsScores() || (r.matching.Statistics != nil && !lacksBest) {
		return nil, nil
	}
	q, err := r.mainQuery(t)
	if err != nil || !r.matching.Scorer.UsesStatistics(q) {
		return nil, err
	}
	if r.matching.Statistics != nil {
		return r.leaders(ctx, t, q)
	}
	statistics, err := t.Index.Statistics(ctx, q)
	return statistics.Append([]byte{statisticsKind}), err
}

// A leader is a match that may have the best score of the cluster.
type leader struct {
	key             string
	distance, score float64
}

// leaders returns the partial result of the second round. Without a KNN clause it has the group's best match. With one, it has the group's
// K nearest matches, because the group does not know which of them are among the K nearest of the cluster.
func (r *retrieval) leaders(ctx *call.Context, t Target, q *query.Query) ([]byte, error) {
	k, distance, knn := q.KNN()
	options := r.matching
	options.Scores = true
	options.Scorer = index.BM25Std
	if !knn {
		k = pipeline.MaxLimit
		options.Best = 1
	}
	hits, _, err := t.Index.Search(ctx, q, options)
	if err != nil {
		return nil, err
	}
	if !knn && len(hits) > 0 {
		hits = []index.Hit{slices.MaxFunc(hits, func(a, b index.Hit) int { return cmp.Compare(a.Score, b.Score) })}
	}
	part := binary.AppendUvarint([]byte{leadersKind}, uint64(min(k, pipeline.MaxLimit)))
	part = binary.AppendUvarint(part, uint64(len(hits)))
	for _, hit := range hits {
		if err := r.budget.Reserve(expr.ValueSize + len(hit.Key)); err != nil {
			return nil, err
		}
		l := leader{key: hit.Key, score: hit.Score}
		if knn {
			l.distance = hit.Distances[distance]
		}
		part = appendFloat(appendFloat(wire.AppendBytes(part, l.key), l.distance), l.score)
	}
	return part, nil
}

// NextRound returns the arguments with which the groups must run a command again, or nil if partials are ready for Merge. args are the
// arguments that produced partials. An error's text is the complete reply to the client.
func NextRound(args, partials [][]byte) ([][]byte, error) {
	_, contents, err := cutHeaders(partials)
	if err != nil {
		return nil, err
	}
	kind := contents[0][0]
	if slices.ContainsFunc(contents, func(content []byte) bool { return content[0] != kind }) {
		return nil, pipeline.ErrDamaged
	}
	var option string
	var value []byte
	switch kind {
	case statisticsKind:
		option = statisticsOption
		value, err = sumStatistics(contents)
	case leadersKind:
		option = bestOption
		value, err = bestScore(contents)
	default:
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return append(slices.Clone(args), []byte(option), value), nil
}

func sumStatistics(answers [][]byte) ([]byte, error) {
	var sum index.Statistics
	for _, content := range answers {
		r := wire.NewReader(content[1:])
		statistics, ok := index.ReadStatistics(&r)
		if !ok || !r.Done() {
			return nil, pipeline.ErrDamaged
		}
		sum.Add(statistics)
	}
	return sum.Append(nil), nil
}

func bestScore(answers [][]byte) ([]byte, error) {
	var leaders []leader
	var k uint64
	for _, content := range answers {
		r := wire.NewReader(content[1:])
		k = r.Uvarint()
		for n := r.Uvarint(); n > 0 && !r.Failed(); n-- {
			leaders = append(leaders, leader{string(r.Bytes()), readFloat(&r), readFloat(&r)})
		}
		if !r.Done() {
			return nil, pipeline.ErrDamaged
		}
	}
	slices.SortFunc(leaders, func(a, b leader) int {
		return cmp.Or(cmp.Compare(a.distance, b.distance), expr.CompareKeys(a.key, b.key))
	})
	best := 0.0
	for _, l := range leaders[:min(k, uint64(len(leaders)))] {
		best = max(best, l.score)
	}
	return appendFloat(nil, best), nil
}

func appendFloat(dst []byte, f float64) []byte {
	return binary.LittleEndian.AppendUint64(dst, math.Float64bits(f))
}

func readFloat(r *wire.Reader) float64 { return math.Float64frombits(r.Uint64()) }
