package timeseries

import (
	"math"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/timeseries/aggregate"
	"github.com/redraftdb/redraft/fsm/internal/types/timeseries/chunk"
)

// This file adds and deletes samples, and keeps the destinations of the rules up to date.

// workRule is the work of passing a sample to a rule.
const workRule = 4

// addSample adds a sample to a draft. It returns the timestamp to answer with, or an error. If it has added the sample, it calls record
// before it changes any other series.
func (e *edit) addSample(d *draft, s chunk.Sample, p policy, record func()) (time int64, problem string) {
	switch {
	case s.Time < d.oldest():
		return 0, errTooOld
	case d.ignores(s, p):
		return d.samples.Last().Time, ""
	}
	if isLegacy(e.ctx) {
		return e.addLegacySample(d, s, p, record)
	}
	e.prepareRules(d, s.Time)
	if !e.mayChange(d, s.Time) {
		return 0, errRemoved
	}
	newest, count := d.samples.Last(), d.samples.Len()
	isNewer := d.isNewer(s.Time)
	if !d.put(s, p, e.ctx) {
		return 0, errDuplicate
	}
	d.changed = true
	record()

	e.dropRemnants(d)
	e.ctx.Spend(workRule * int64(len(d.rules)))
	isInserted := d.samples.Len() > count
	for i := range d.rules {
		switch r := &d.rules[i]; {
		case !r.isOpenAt(newest.Time):
			e.update(d, r, s.Time, s.Time)
		case isNewer:
			closes := r.open.Filled() && !r.isOpenAt(s.Time)
			if r.open.Filled() {
				r.before = r.open
			}
			e.setNewest(r, s, closes)
		case s.Time == newest.Time:
			e.setNewest(r, d.samples.Last(), false)
		case isInserted && r.isOpenAt(s.Time) && r.open.Kind().IgnoresOrder():
			r.before.advance(s, r.buckets)
			e.setNewest(r, newest, false)
		default:
			e.update(d, r, s.Time, s.Time)
		}
	}
	return s.Time, ""
}

// prepareRules must be called before the samples of a draft change at a time. It gives each rule a history. It changes no
// destination, because the change may still be rejected.
func (e *edit) prepareRules(d *draft, time int64) {
	e.checkRules(d)
	begin := time
	if d.samples.Len() > 0 {
		begin = d.samples.First().Time
	}
	began := false
	for i := range d.rules {
		r := &d.rules[i]
		if r.hasHistory {
			continue
		}
		r.beginHistory(&d.series, d.stored(e.ctx))
		began = true
		if dest := e.destOf(r); dest != nil {
			e.takeOver(d, r, dest, begin)
		}
	}
	if began {
		e.wholeForMoves = true // their target does not look at the destinations
		e.ctx.Spend(workLabel*int64(len(d.labels)) + int64(len(d.rules)))
		d.derive()
	}
}

// mayChange reports whether all rules of a draft can follow a change of the samples from a time on. The retention hides the samples for
// which they cannot, unless it has been extended, the newest samples were deleted, or the rule is new. A command that was accepted elsewhere
// must not fail.
func (e *edit) mayChange(d *draft, time int64) bool {
	if e.ctx.State.Foreign || e.ctx.State.Replaying {
		return true
	}
	for i := range d.rules {
		if r := &d.rules[i]; time < r.horizon || e.isCorrected(d, r, time) {
			return false
		}
	}
	return true
}

// mayDelete is like mayChange for the range [from, to]. Deleting the newest sample also reopens the bucket of the sample that remains.
func (e *edit) mayDelete(d *draft, from, to int64) bool {
	if !e.mayChange(d, from) {
		return false
	}
	if len(d.rules) == 0 || to < d.samples.Last().Time || e.ctx.State.Foreign {
		return true
	}
	remaining, ok := first(d.retained(e.ctx), 0, from-1, true)
	return !ok || !slices.ContainsFunc(d.rules, func(r rule) bool { return e.isCorrected(d, &r, remaining.Time) })
}

// setNewest computes the open bucket from rule.before and the newest sample. closes says that the sample has just closed a bucket.
func (e *edit) setNewest(r *rule, s chunk.Sample, closes bool) {
	r.open = r.before
	closed, ok := r.open.advance(s, r.buckets)
	if ok && (closes || r.interpolates()) {
		e.writeDest(r, closed, closes)
	}
}

// update aggregates buckets again after the samples in the range [from, to] have changed: the buckets at both ends of the range, and for
// TWA those of the nearest samples outside it.
func (e *edit) update(d *draft, r *rule, from, to int64) {
	stored, wasOpen := d.stored(e.ctx), r.open.start
	times := append(make([]int64, 0, 5), from, to)
	reopens := to >= wasOpen
	if hasResults := wasOpen != noBucket || r.removed.Filled(); hasResults && r.interpolates() {
		if s, ok := r.predecessor(stored, from); ok {
			times = append(times, s.Time)
		}
		s, ok := r.successor(stored, to)
		if ok {
			times = append(times, s.Time)
		}
		reopens = reopens || !ok || s.Time >= r.before.start
	}
	if reopens {
		e.reopen(d, r)
	}
	if wasOpen != noBucket && wasOpen < r.open.start {
		times = append(times, wasOpen)
	}

	slices.Sort(times)
	previous := aggregate.Bucket{Start: noBucket}
	for _, time := range times {
		b := r.buckets.At(time)
		if b != previous && b.Start != r.open.start && r.canReplay(b) {
			e.rewriteBucket(r, b, stored)
		}
		previous = b
	}
}

// reopen aggregates the bucket of the newest sample again. If that bucket was closed, it takes its result out of the destination. A bucket
// whose samples are not all known stays closed.
func (e *edit) reopen(d *draft, r *rule) {
	if d.samples.Len() == 0 || !r.canReplay(r.buckets.At(d.samples.Last().Time)) {
		r.open = noProgress(r.open.Kind())
		r.before = r.open
		return
	}
	wasOpen := r.open.start
	r.reopen(d.stored(e.ctx), d.samples.Last())
	start := r.open.start
	if start < wasOpen || (wasOpen == noBucket && start == r.removed.start && r.removed.Filled()) {
		e.deleteFromDest(r, start, start)
	}
}

// rewriteBucket aggregates a closed bucket again.
func (e *edit) rewriteBucket(r *rule, b aggregate.Bucket, stored aggregate.Source) {
	if result, ok := r.closedResult(stored, b); ok {
		e.writeDest(r, result, false)
	} else {
		e.deleteFromDest(r, b.Start, b.Start)
	}
}

// destOf returns the draft of a rule's destination, or nil if the command must not use it.
func (e *edit) destOf(r *rule) *draft {
	if e.ctx.State.Replaying {
		return nil
	}
	d, _ := e.open([]byte(r.dest))

	// Only early versions of Redis could give a destination rules of its own. They are not followed, but a step would feed them.
	e.wholeForFeed = e.wholeForFeed || len(d.rules) > 0
	return d
}

// writeDest stores the result of a bucket in the destination of a rule. closes says that the bucket has just been closed.
func (e *edit) writeDest(r *rule, s chunk.Sample, closes bool) {
	d := e.destOf(r)
	if d == nil || s.Time < d.oldest() {
		return
	}
	if d.ignores(s, keepLast) { // IGNORE is not for results, but the receivers apply it to a TS.ADD with the policy LAST
		switch {
		case s == d.samples.Last() || (closes && isLegacy(e.ctx)):
			return
		case isLegacy(e.ctx) || !d.isNewer(s.Time) || math.IsInf(s.Value, 0):
			e.wholeForFeed = true
		case e.records():
			e.recordForDest("TS.ADD", addArgs(d.key, s, keepFirst)...)
		}
	}
	d.put(s, keepLast, e.ctx)
	d.changed = true
	if closes {
		e.publish("ts.add:dest", d.key)
	}
	if math.IsInf(s.Value, 0) {
		e.wholeForFeed = true // TS.ADD would refuse it
	}
	if e.records() {
		e.recordForDest("TS.ADD", addArgs(d.key, s, keepLast)...)
	}
}

// addArgs returns the arguments of a TS.ADD. It names no policy for noPolicy.
func addArgs(key []byte, s chunk.Sample, p policy) words {
	args := words{key, call.Decimal(s.Time), valueArg(s.Value)}
	if p != noPolicy {
		args = append(args, []byte("ON_DUPLICATE"), []byte(policyNames[p]))
	}
	return args
}

// deleteSamples deletes the samples of a draft in the range [from, to], and returns their number or an error.
func (e *edit) deleteSamples(d *draft, from, to int64) (deleted int, problem string) {
	e.checkRules(d)
	for i := range d.rules {
		if d.rules[i].buckets.At(from).Start < d.oldest() { // the bucket could not be aggregated again
			return 0, errDeleteTooOld
		}
	}
	if !isLegacy(e.ctx) && d.samples.Len() > 0 {
		e.prepareRules(d, min(from, d.samples.Last().Time))
		if !e.mayDelete(d, from, to) {
			return 0, errRemoved
		}
	}
	last := d.samples.Last().Time
	hiddenTo, hasHidden := e.removeHidden(d, from, to)
	deleted = d.samples.Delete(from, to, e.ctx)
	if deleted == 0 {
		return 0, ""
	}
	d.changed = true
	if hasHidden && len(d.rules) > 0 {
		e.wholeForReplicas = true // TS.DEL would take the samples out of the results too
	} else if hasHidden {
		e.record("TS.DEL", d.key, call.Decimal(0), call.Decimal(hiddenTo))
	}
	if !isLegacy(e.ctx) {
		e.dropRemnants(d)
	}
	for i := range d.rules {
		r := &d.rules[i]
		if isLegacy(e.ctx) {
			e.deleteLegacyBuckets(d, r, from, to, last)
			continue
		}
		e.deleteFromDest(r, r.buckets.At(from).End(), r.buckets.At(to).Start-1)
		e.update(d, r, from, min(to, last))
	}
	return deleted, ""
}

// removeHidden must be called before the samples in the range [from, to] are deleted. If that includes the newest sample, the retention will
// begin earlier, so removeHidden removes the samples that it hides now. If there were any, it returns the end of their range.
func (e *edit) removeHidden(d *draft, from, to int64) (end int64, ok bool) {
	newest, end := d.samples.Last().Time, d.oldest()-1
	if isLegacy(e.ctx) || e.ctx.State.Foreign || end < 0 || newest < from || newest > to {
		return 0, false
	}
	return end, d.remove(end, e.ctx) > 0
}

func (e *edit) deleteFromDest(r *rule, from, to int64) {
	d := e.destOf(r)
	if d == nil {
		return
	}
	hiddenTo, hasHidden := e.removeHidden(d, from, to)
	if d.samples.Delete(from, to, e.ctx) == 0 {
		return
	}
	d.changed = true
	e.recordForDest("TS.DEL", d.key, call.Decimal(from), call.Decimal(to))
	if hasHidden {
		e.recordForDest("TS.DEL", d.key, call.Decimal(0), call.Decimal(hiddenTo))
	}
}
