package timeseries

import (
	"math"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/internal/types/timeseries/aggregate"
	"github.com/redraftdb/redraft/fsm/internal/types/timeseries/chunk"
)

// lookup returns the series at the command's key. If there is none, it answers with an error and returns nil.
func lookup(ctx *call.Context) *series {
	ref, found := ctx.Lookup(ctx.Args[1])
	s, ok := datatype.At[*series](ctx.DB, ref)
	if !found {
		ctx.Out.Error(errMissing)
	} else if !ok {
		ctx.Out.Error(errWrongType)
	}
	return s
}

// linked returns the series that the one at key names as other, or nil if there is none that it may be linked to.
func linked(ctx *call.Context, key []byte, other string) *series {
	ctx.Spend(ctx.WorkToFind(len(other)))
	if !ctx.MayLink(key, []byte(other)) {
		return nil
	}
	ref, found := ctx.Peek(ctx.DB, []byte(other))
	if !found {
		return nil
	}
	s, _ := datatype.At[*series](ctx.DB, ref)
	return s
}

// ruleInto returns the rule that writes to the series at key, or nil.
func ruleInto(ctx *call.Context, key []byte, s *series) *rule {
	if s.source == nil {
		return nil
	}
	source := linked(ctx, key, *s.source)
	if source == nil {
		return nil
	}
	ctx.Spend(int64(len(source.rules) * (1 + len(key)/call.BytesPerUnit)))
	if at := source.ruleTo(key); at >= 0 {
		return &source.rules[at]
	}
	return nil
}

// latestOf returns the sample that LATEST adds to the series at key: the result of its rule's open bucket. It returns nil if there is none.
func latestOf(ctx *call.Context, key []byte, s *series) *chunk.Sample {
	r := ruleInto(ctx, key, s)
	if r == nil && !isLegacy(ctx) {
		r = expiredRuleInto(ctx, key, s)
	}
	if r == nil {
		return nil
	}
	if latest, ok := r.open.result(); ok && s.isNewer(latest.Time) {
		return &latest
	}
	return nil
}

// expiredRuleInto is like ruleInto, but also accepts a source that has expired. Its open bucket is stored once the source is deleted.
func expiredRuleInto(ctx *call.Context, key []byte, s *series) *rule {
	if s.source == nil || !ctx.MayLink(key, []byte(*s.source)) {
		return nil
	}
	if source := seriesAt(ctx.DB, []byte(*s.source)); source != nil {
		if at := source.ruleTo(key); at >= 0 {
			return &source.rules[at]
		}
	}
	return nil
}

// lastOf returns the last sample of the series at key, or nothing.
func lastOf(ctx *call.Context, key []byte, s *series, latest bool) []chunk.Sample {
	if latest {
		if last := latestOf(ctx, key, s); last != nil {
			return []chunk.Sample{*last}
		}
	}
	if s.samples.Len() == 0 {
		return nil
	}
	return []chunk.Sample{s.samples.Last()}
}

func getCommand(ctx *call.Context) {
	if len(ctx.Args) > 3 {
		refuse(ctx, errArity)
		return
	}
	s, latest := lookup(ctx), len(ctx.Args) == 3
	switch {
	case s == nil:
	case latest && !command.IsWord(ctx.Args[2], "LATEST"):
		refuse(ctx, errLatest)
	default:
		writeLast(ctx.Out, lastOf(ctx, ctx.Args[1], s, latest))
	}
}

// maxEmpty is the number of empty buckets that a command returns at most. Unlike the other samples, they are not limited by the data.
const maxEmpty = 10_000_000

// A reading counts what a command has read for its reply.
type reading struct {
	ctx   *call.Context
	bytes int64 // roughly the size of the reply
	empty int   // buckets
}

// keep counts a part of the reply.
func (r *reading) keep(work int64, size int) {
	r.ctx.Spend(work)
	r.ctx.GrowWorkingMemory(r.bytes, r.bytes+int64(size))
	r.bytes += int64(size)
}

// The cost of a sample in a reply.
const workSample, sampleBytes = 2 * call.WorkVisit, 32

// samples runs a query on the series at key. The result is incomplete if it makes r.empty exceed maxEmpty.
func (r *reading) samples(q *rangeQuery, key []byte, s *series) (found []chunk.Sample) {
	var latest *chunk.Sample
	if q.latest {
		latest = latestOf(r.ctx, key, s)
	}
	q.Run(s.retained(r.ctx), latest, func(next chunk.Sample, isEmpty bool) bool {
		r.keep(workSample, sampleBytes)
		found = call.Append(found, next)
		if isEmpty {
			r.empty++
		}
		return int64(len(found)) < q.count && r.empty <= maxEmpty
	})
	return found
}

// spendTimes counts the work of sorting a long list of FILTER_BY_TS.
func spendTimes(ctx *call.Context, q *rangeQuery) {
	if n := len(q.Times); n > aggregate.FewTimes {
		ctx.SpendSorting(n, 8*n)
	}
}

// answerRange is TS.RANGE, or TS.REVRANGE if reverse is set.
func answerRange(ctx *call.Context, reverse bool) {
	s := lookup(ctx)
	if s == nil {
		return
	}
	spendParsing(ctx)
	q, problem := parseRangeCommand(ctx.Args[2:], reverse, isLegacy(ctx))
	if problem != "" {
		refuse(ctx, problem)
		return
	}
	spendTimes(ctx, &q)
	r := reading{ctx: ctx}
	samples := r.samples(&q, ctx.Args[1], s)
	if r.empty > maxEmpty {
		refuse(ctx, errManyEmpty)
		return
	}
	ctx.KeepReply(r.bytes)
	writeSamples(ctx.Out, samples)
}

func infoCommand(ctx *call.Context) {
	if len(ctx.Args) > 3 {
		refuse(ctx, errArity)
		return
	}
	s := lookup(ctx)
	if s == nil {
		return
	}
	key, out := ctx.Args[1], ctx.Out
	debug := len(ctx.Args) == 3 && command.IsWord(ctx.Args[2], "DEBUG")
	if len(ctx.Args) == 3 && !debug && !isLegacy(ctx) {
		refuse(ctx, errUnknownOption(ctx.Args[2]))
		return
	}
	visible, problem := ctx.Host.KeyFilter(0)
	if problem != "" {
		refuse(ctx, problem)
		return
	}
	ctx.Spend(s.bytes / call.DigitsPerUnit)
	if debug {
		ctx.Spend(call.WorkStore * int64(s.samples.ChunkCount()))
	}
	count := s.samples.Len() - s.samples.CountBefore(s.oldest(), ctx)
	oldest, _ := first(s.retained(ctx), 0, math.MaxInt64, false)
	hasSource := ruleInto(ctx, key, s) != nil && visible.Passes([]byte(*s.source))
	rules := slices.DeleteFunc(slices.Clone(s.rules), func(r rule) bool {
		dest := linked(ctx, key, r.dest)
		return dest == nil || !dest.hasSource(key) || !visible.Passes([]byte(r.dest))
	})
	ref, _ := ctx.DB.Find(key)

	integer := func(name string, n int64) {
		out.Status(name)
		out.Int(n)
	}
	if debug {
		out.Map(16)
	} else {
		out.Map(14)
	}
	integer("totalSamples", int64(count))
	integer("memoryUsage", ctx.DB.Size(ref))
	integer("firstTimestamp", oldest.Time)
	integer("lastTimestamp", s.samples.Last().Time)
	integer("retentionTime", s.retention)
	integer("chunkCount", int64(s.samples.ChunkCount()))
	integer("chunkSize", int64(s.chunkSize))
	out.Status("chunkType")
	out.Status(s.encoding())
	out.Status("duplicatePolicy")
	if s.policy == noPolicy {
		out.Null()
	} else {
		out.Status(policyNames[s.policy])
	}
	out.Status("labels")
	writeLabels(out, s.labels)
	out.Status("sourceKey")
	if hasSource {
		out.Text(*s.source)
	} else {
		out.Null()
	}
	out.Status("rules")
	writeRules(out, rules)
	integer("ignoreMaxTimeDiff", s.ignoreTime)
	out.Status("ignoreMaxValDiff")
	out.Double(s.ignoreValue)
	if debug {
		out.Status("keySelfName")
		out.Bulk(key)
		out.Status("Chunks")
		writeChunks(out, s)
	}
}
