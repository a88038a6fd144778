package timeseries

import (
	"math"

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
	isNewer := d.isNewer(s.Time)
	if !d.put(s, p, e.ctx) {
		return 0, errDuplicate
	}
	d.changed = true
	record()

	e.checkRules(d)
	e.ctx.Spend(workRule * int64(len(d.rules)))
	for i := range d.rules {
		r := &d.rules[i]
		if !isNewer {
			e.correct(d, r, s.Time)
		} else if closed, ok := r.add(s); ok {
			e.writeDest(r, closed, true)
		}
	}
	return s.Time, ""
}

// correct aggregates a bucket again, after a sample of it has arrived late or was replaced.
func (e *edit) correct(d *draft, r *rule, time int64) {
	b := r.buckets.At(time)
	isOpen := b.Start == r.start || b.Contains(d.samples.Last().Time)
	if !isOpen {
		e.rewriteBucket(r, b, d.retained(e.ctx))
		return
	}
	if result, ok := r.result(); ok && r.start < b.Start { // TS.DEL has reopened an earlier bucket
		e.writeDest(r, result, false)
	}
	*r, _ = r.recompute(b, d.retained(e.ctx))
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
	if d.ignores(s, keepLast) {
		if closes || s == d.samples.Last() {
			return
		}
		e.wholeForFeed = true // TS.ADD would drop the correction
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
	last := d.samples.Last().Time
	deleted = d.samples.Delete(from, to, e.ctx)
	if deleted > 0 {
		d.changed = true
		for i := range d.rules {
			e.deleteBuckets(d, &d.rules[i], from, to, last)
		}
	}
	return deleted, ""
}

// deleteBuckets updates a rule and its destination after the samples in the range [from, to] were deleted. last was the newest time.
func (e *edit) deleteBuckets(d *draft, r *rule, from, to, last int64) {
	source := d.retained(e.ctx)
	open, low, high := r.buckets.At(last), r.buckets.At(from), r.buckets.At(to)
	if low.Start < open.Start {
		e.rewriteBucket(r, low, source)
		e.deleteFromDest(r, low.End(), high.Start-1)
	}
	if high.Start < open.Start {
		if high != low {
			e.rewriteBucket(r, high, source)
		}
		return
	}

	var isEmpty bool
	*r, isEmpty = r.recompute(open, source)
	if !isEmpty {
		return
	}

	// The open bucket is gone, so the destination's last bucket becomes the open one. A replayed effect could not find that.
	e.wholeForMoves = true
	var previous chunk.Sample
	var found bool
	if dest := e.destOf(r); dest != nil {
		previous, found = first(dest.retained(e.ctx), 0, open.Start-1, true)
	}
	*r, isEmpty = r.recompute(r.buckets.At(previous.Time), source)
	switch {
	case isEmpty: // the source no longer has the samples of that bucket, so it stays closed
		*r = newRule(r.dest, r.open.Kind(), r.buckets)
	case found:
		e.deleteFromDest(r, previous.Time, previous.Time)
	}
}

// rewriteBucket aggregates a closed bucket again.
func (e *edit) rewriteBucket(r *rule, b aggregate.Bucket, source aggregate.Source) {
	next, _ := r.recompute(b, source)
	if result, ok := next.result(); ok {
		e.writeDest(r, result, false)
	} else {
		e.deleteFromDest(r, b.Start, b.Start)
	}
}

func (e *edit) deleteFromDest(r *rule, from, to int64) {
	d := e.destOf(r)
	if d == nil || d.samples.Delete(from, to, e.ctx) == 0 {
		return
	}
	d.changed = true
	e.recordForDest("TS.DEL", d.key, call.Decimal(from), call.Decimal(to))
}
