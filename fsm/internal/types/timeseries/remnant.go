package timeseries

import (
	"bytes"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/types/timeseries/aggregate"
	"github.com/redraftdb/redraft/fsm/internal/types/timeseries/chunk"
	"github.com/redraftdb/redraft/fsm/keyspace"
)

// Only the source knows the open bucket of a rule. So that its samples are not lost with the source:
//
//  1. When a key loses a series, for whatever reason, each destination gets the result of its open bucket, and keeps the bucket as a remnant.
//  2. A new rule for the same buckets continues the remnant (takeover.go). The result leaves the destination while its bucket is open again.

// A remnant is the open bucket of a source that is gone. It never changes.
type remnant struct {
	progress
	buckets        aggregate.Buckets
	oldest, newest int64 // the times of the first sample that the destination's results cover, and of the source's last sample
}

// sourceRemoved is step 1.
func sourceRemoved(m *machine.Machine, number int, removed keyspace.Removed) {
	db := m.State().Databases[number]
	source, ok := removed.Value.(*series)
	if ref, _ := db.Find(removed.Key); !ok || db.Paused(ref) { // a move of slots copies or drops the destinations too
		return
	}
	if ended := source.rulesMissingIn(seriesAt(db, removed.Key)); len(ended) > 0 {
		m.RunAs(number, words{[]byte("ts.add"), removed.Key}, func(ctx *call.Context) {
			e := edit{ctx: ctx}
			e.closeRules(removed.Key, source, ended)
			e.commit()
		})
	}
}

// seriesAt returns the series at a key even if it has expired, or nil.
func seriesAt(db *keyspace.Database, key []byte) *series {
	ref, _ := db.Find(key)
	s, _ := datatype.At[*series](db, ref)
	return s
}

// rulesMissingIn returns the rules whose destinations next does not have. next may be nil.
func (s *series) rulesMissingIn(next *series) []rule {
	if next == nil {
		return s.rules
	}
	kept := slices.Sorted(slices.Values(next.links))
	return slices.DeleteFunc(slices.Clone(s.rules), func(r rule) bool {
		_, found := slices.BinarySearch(kept, r.dest)
		return found && !next.hasSource([]byte(r.dest))
	})
}

// closeExpired is step 1 for a source that has expired during the command, which is about to create it again.
func (e *edit) closeExpired(key []byte) {
	for _, removed := range e.ctx.DB.Removed() {
		if source, ok := removed.Value.(*series); ok && bytes.Equal(removed.Key, key) {
			e.closeRules(key, source, source.rules)
		}
	}
}

// closeRules is step 1 for some rules of the series that key has lost.
func (e *edit) closeRules(key []byte, source *series, rules []rule) {
	for _, r := range rules {
		if !r.hasHistory && r.open.Filled() {
			r.beginHistory(source, source.stored(e.ctx))
		}
		result, ok := r.open.result()
		destKey := []byte(r.dest)
		if !ok || !e.ctx.MayLink(key, destKey) {
			continue
		}
		dest, _ := e.open(destKey)
		if dest == nil || !dest.hasSource(key) {
			continue
		}
		if _, exists := dest.samples.Get(result.Time, e.ctx); exists { // as for LATEST, a stored result takes precedence
			continue
		}
		e.writeDest(&r, result, false)
		if dest.changed {
			dest.remnant = &remnant{r.open, r.buckets, min(r.origin, source.samples.First().Time), source.samples.Last().Time}
			e.exceedsSteps = true
			e.relink(dest)
			e.publish("ts.add:dest", destKey)
		}
	}
}

// remnantFor returns the destination's remnant if a rule can take it up, and otherwise nil. If a client has corrected the remnant's result,
// that is possible only where the result is all that the aggregator needs to know.
func (d *draft) remnantFor(r *rule) *remnant {
	rem, last := d.remnant, d.samples.Last()
	switch {
	case rem == nil || rem.buckets != r.buckets || rem.Kind() != r.open.Kind() || d.samples.Len() == 0 || last.Time != rem.start:
		return nil
	case chunk.Bits(last.Value) == chunk.Bits(rem.Value()):
		return rem
	}
	corrected := *rem
	if !corrected.SetValue(last.Value) {
		return nil
	}
	return &corrected
}

// dropRemnants must be called after the samples of a source have changed, and before its rules follow the change.
func (e *edit) dropRemnants(source *draft) {
	if !source.resumes {
		return
	}
	for i := range source.rules {
		e.dropRemnant(&source.rules[i], source.samples.Last().Time)
	}
}

// dropRemnant drops the remnant of a rule's destination, unless the source is still on its way to that bucket. newest is the time of the
// source's newest sample.
func (e *edit) dropRemnant(r *rule, newest int64) {
	dest := e.destOf(r)
	if dest == nil || dest.remnant == nil {
		return
	}
	rem, start := dest.remnantFor(r), r.buckets.At(newest).Start
	if rem != nil && start < rem.start {
		return
	}
	if rem != nil && start == rem.start && r.canReplay(r.buckets.At(newest)) {
		e.deleteFromDest(r, start, start)
	}
	dest.remnant = nil
	e.exceedsSteps = true
	e.relink(dest)
}
