package timeseries

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/types/timeseries/aggregate"
	"github.com/redraftdb/redraft/fsm/internal/types/timeseries/chunk"
)

func createCommand(ctx *call.Context) {
	spendParsing(ctx)
	e := edit{ctx: ctx}
	key := ctx.Args[1]
	_, exists := e.find(key)
	args, problem := splitSeriesArgs(ctx, 2, "")
	if problem == "" {
		_, problem = e.create(key, &args)
	}
	if problem == "" && exists {
		problem = errExists
	}
	if problem != "" {
		refuse(ctx, problem)
		return
	}
	e.publish("ts.create", key)
	e.commit()
	ctx.Out.Status("OK")
}

// create adds the draft of a new series, with the options among args.
func (e *edit) create(key []byte, args *seriesArgs) (d *draft, problem string) {
	if e.ctx.State.Replaying { // the key is sent as a whole instead
		return nil, errMissing
	}
	spendLabels(e.ctx, args)
	d = &draft{key: key, isNew: true, changed: true}
	d.options = defaultOptions(e.ctx)
	problem = d.configure(args, true)
	if problem != "" {
		return nil, problem
	}
	e.ctx.Spend(call.WorkStore)
	e.add(d)
	e.wholeForMoves = true
	e.wholeForReplicas = isOption(key)
	if e.records() {
		e.record("TS.CREATE", d.describe(key, len(d.labels) > 0)...)
	}
	return d, ""
}

// addDefaultRules gives a new series the rules of ts-compaction-policy, and creates their destinations. As in Redis, it skips a rule whose
// destination exists, or would be in another slot of a sharded cluster. But it does use a destination that an earlier series of the same
// name has left behind, and fails if that lacks a label of the new series.
func (e *edit) addDefaultRules(d *draft) (problem string) {
	ctx := e.ctx
	rules, _ := parseCompaction(settingsOf(ctx).Text(paramCompaction))
	if len(rules) == 0 {
		return ""
	}
	if len(d.labels)+2 > maxLabels {
		return errManyLabels
	}
	ctx.Spend(int64(len(rules)) * (call.WorkStore + int64(len(d.key)/call.DigitsPerUnit)))
	ctx.GrowWorkingMemory(0, int64(len(rules)*len(d.key)))
	if !isLegacy(ctx) && !ctx.State.Foreign {
		e.closeExpired(d.key)
	}
	source := string(d.key)
	for _, r := range rules {
		key := r.destOf(d.key)
		if !ctx.MayLink(d.key, key) || machine.ContextOf(ctx).State.IsHeld(ctx.DBNumber, key) {
			continue
		}
		if old, exists := e.find(key); exists {
			isOrphan := old != nil && old.hasSource(d.key) && d.ruleTo(key) < 0
			if isOrphan && !isLegacy(ctx) && !ctx.State.Foreign {
				if !old.hasLabels(d.labels, ctx) { // one key cannot report the results of both sources under their own labels
					return errOtherLabels
				}
				d.rules = append(d.rules, newRule(string(key), r.kind, r.buckets))
				e.wholeForReplicas = true
			}
			continue
		}
		dest := &draft{key: key, isNew: true}
		dest.source = &source
		dest.options = options{retention: r.retention, chunkSize: int(settingsOf(ctx).Int(paramChunkSize))}
		dest.samples = chunk.NewList(settingsOf(ctx).Text(paramEncoding) == uncompressed)
		dest.labels = append(slices.Clip(d.labels), newLabel("aggregation", r.kind.String()),
			newLabel("time_bucket", strconv.FormatInt(r.buckets.Duration, 10)))
		e.relink(dest)
		e.add(dest)
		d.rules = append(d.rules, newRule(string(key), r.kind, r.buckets))
		e.wholeForReplicas = true // no command creates a series without a duplicate policy
	}
	e.relink(d)
	return ""
}

func alterCommand(ctx *call.Context) {
	spendParsing(ctx)
	args, problem := splitSeriesArgs(ctx, 2, "")
	if problem != "" {
		refuse(ctx, problem)
		return
	}
	spendLabels(ctx, &args)
	e := edit{ctx: ctx}
	d, missing := e.open(ctx.Args[1])
	if d == nil {
		d = new(draft) // errors in the options come first
	}
	ctx.Spend(workLabel * int64(len(d.labels)))
	problem = cmp.Or(d.configure(&args, false), missing)
	if problem == "" && !parsesAsRedis(ctx) {
		problem = d.checkEncoding(&args)
	}
	if problem != "" {
		refuse(ctx, problem)
		return
	}
	d.changed = true
	if e.records() && !isLegacy(ctx) {
		e.record("TS.ALTER", d.describe(d.key, args.hasLabels)...)
		labelHidesPolicy := d.policy == noPolicy && args.labels.index("DUPLICATE_POLICY") >= 0
		e.wholeForReplicas = isOption(d.key) || labelHidesPolicy
	}
	e.publish("ts.alter", d.key)
	e.commit()
	ctx.Out.Status("OK")
}

// replicateAlter sends TS.ALTER as it is, unless the handler has sent it in a form that Redis cannot misread.
func replicateAlter(ctx *call.Context) {
	if isLegacy(ctx) {
		call.AsIs(ctx)
	}
}

func createRuleCommand(ctx *call.Context) {
	e := edit{ctx: ctx}
	if problem := e.createRule(ctx.Args[1], ctx.Args[2], ctx.Args[3:]); problem != "" {
		refuse(ctx, problem)
		return
	}
	e.commit()
	ctx.Out.Status("OK")
}

func parseRule(args words) (kind aggregate.Kind, buckets aggregate.Buckets, problem string) {
	rest, found := args.after("AGGREGATION")
	if !found || len(args) > 4 {
		return kind, buckets, errArity
	}
	kind, buckets.Duration, problem = parseAggregation(rest)
	if problem == "" && len(args) == 4 {
		var ok bool
		buckets.Align, ok = parseTimestamp(rest.at(2))
		if !ok {
			problem = errRuleAlignment
		}
	}
	return kind, buckets, problem
}

func (e *edit) createRule(sourceKey, destKey []byte, args words) (problem string) {
	kind, buckets, problem := parseRule(args)
	switch {
	case problem != "":
		return problem
	case bytes.Equal(sourceKey, destKey):
		return errSameKey
	case !e.ctx.MayLink(sourceKey, destKey):
		return errRuleSlots
	}
	source, problem := e.open(sourceKey)
	if problem != "" {
		return problem
	}
	e.checkLinks(source)
	if source.source != nil {
		return errSourceHasSource
	}
	dest, problem := e.open(destKey)
	if problem != "" {
		return problem
	}
	e.checkLinks(dest)
	switch {
	case len(dest.rules) > 0:
		return errDestHasRules
	case dest.source != nil:
		return errDestHasSource
	case len(source.rules) == maxRules:
		return errManyRules
	}
	source.rules = append(source.rules, newRule(string(destKey), kind, buckets))
	source.remnant = nil
	dest.source = new(string(sourceKey))
	e.relink(source)
	e.relink(dest)
	e.publish("ts.createrule:src", sourceKey)
	e.publish("ts.createrule:dest", destKey)
	return ""
}

func deleteRuleCommand(ctx *call.Context) {
	e := edit{ctx: ctx}
	source, problem := e.open(ctx.Args[1])
	if problem != "" {
		refuse(ctx, problem)
		return
	}
	e.checkRules(source)
	at := source.ruleTo(ctx.Args[2])
	if at < 0 {
		refuse(ctx, errNoRule)
		return
	}
	dest, _ := e.open(ctx.Args[2])
	source.rules = slices.Delete(source.rules, at, at+1)
	dest.source = nil
	e.relink(source)
	e.relink(dest)
	e.publish("ts.deleterule:src", source.key)
	e.publish("ts.deleterule:dest", dest.key)
	e.commit()
	ctx.Out.Status("OK")
}
