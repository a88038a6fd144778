package timeseries

import (
	"math"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/internal/types/timeseries/chunk"
	"github.com/redraftdb/redraft/fsm/value/number"
)

func addCommand(ctx *call.Context) {
	spendParsing(ctx)
	key := ctx.Args[1]
	s, problem := parseSample(ctx, key, ctx.Args[2:])
	var args seriesArgs
	if problem == "" {
		args, problem = splitSeriesArgs(ctx, 4, "ON_DUPLICATE")
	}
	if problem != "" {
		refuse(ctx, problem)
		return
	}
	if appendDirectly(ctx, key, s, &args) {
		ctx.Out.Int(s.Time)
		return
	}

	e := edit{ctx: ctx}
	override := noPolicy
	d, problem := e.openOrCreate(key, &args)
	if problem == errWrongType {
		problem = errNotSeries
	} else if problem == "" && !d.isNew {
		problem = parsePolicy(&args, "ON_DUPLICATE", &override)
	}
	if problem == "" {
		s.Time, problem = e.addWithPolicy(d, s, override)
	}
	if problem != "" {
		refuse(ctx, problem)
		return
	}
	e.publish("ts.add", key)
	e.commit()
	ctx.Out.Int(s.Time)
}

// appendDirectly is the common case of TS.ADD: a new last sample that fits into the open chunk of a series without rules. It needs no edit,
// and so allocates nothing (BenchmarkAdd). In any other case it changes nothing, and returns false.
func appendDirectly(ctx *call.Context, key []byte, s chunk.Sample, args *seriesArgs) bool {
	ref, _ := ctx.LookupWrite(key)
	stored, ok := datatype.At[*series](ctx.DB, ref)
	isPlain := ok && len(stored.rules) == 0 && stored.remnant == nil && stored.policy != noPolicy && !args.has("ON_DUPLICATE")
	if !isPlain || !stored.isNewer(s.Time) || stored.ignores(s, stored.policy) {
		return false
	}
	ctx.Spend(chunk.WorkAppend)
	samples := stored.samples
	if !samples.AppendWithin(s, stored.chunkSize) {
		return false
	}
	datatype.Writable[*series](ctx, key, ref).samples = samples
	ctx.Touched(key)
	ctx.Event(call.EventModule, "ts.add", key)
	if ctx.State.Sends() {
		ctx.Send("TS.ADD", addArgs(key, s, noPolicy)...)
	}
	return true
}

// openOrCreate returns the draft of the command's key. If the key does not exist, it creates a series with the command's options.
func (e *edit) openOrCreate(key []byte, args *seriesArgs) (d *draft, problem string) {
	d, problem = e.open(key)
	if problem != errMissing {
		return d, problem
	}
	d, problem = e.create(key, args)
	if problem != "" {
		return nil, problem
	}
	return d, e.addDefaultRules(d)
}

// addWithPolicy is addSample for TS.ADD and TS.MADD. override may be noPolicy.
func (e *edit) addWithPolicy(d *draft, s chunk.Sample, override policy) (time int64, problem string) {
	if override == noPolicy && d.policy == noPolicy {
		override = defaultPolicy(e.ctx)
	}
	p := override
	if p == noPolicy {
		p = d.policy
	}
	return e.addSample(d, s, p, func() {
		if e.records() {
			e.record("TS.ADD", addArgs(d.key, s, override)...)
		}
	})
}

func maddCommand(ctx *call.Context) {
	if len(ctx.Args)%3 != 1 {
		refuse(ctx, errArity)
		return
	}
	spendParsing(ctx)
	type outcome struct {
		time    int64
		problem string
	}
	outcomes := make([]outcome, 0, len(ctx.Args)/3)
	e := edit{ctx: ctx}
	for args := range slices.Chunk(ctx.Args[1:], 3) {
		time, problem := e.addToExisting(args[0], args[1:])
		outcomes = append(outcomes, outcome{time, problem})
	}
	for i := range outcomes { // as in Redis, even for a sample that is refused
		e.publish("ts.add", ctx.Args[1+3*i])
	}
	e.commit()
	ctx.Out.Array(len(outcomes))
	for _, o := range outcomes {
		if o.problem != "" {
			refuse(ctx, o.problem)
		} else {
			ctx.Out.Int(o.time)
		}
	}
}

func (e *edit) addToExisting(key []byte, args words) (time int64, problem string) {
	s, problem := parseSample(e.ctx, key, args)
	if problem != "" {
		return 0, problem
	}
	d, problem := e.open(key)
	if problem != "" {
		return 0, errNotSeries
	}
	return e.addWithPolicy(d, s, noPolicy)
}

// increment is TS.INCRBY if sign is 1, and TS.DECRBY if it is -1.
func increment(ctx *call.Context, sign float64) {
	spendParsing(ctx)
	e := edit{ctx: ctx}
	time, problem := e.increment(ctx.Args[1], sign)
	if problem != "" {
		refuse(ctx, problem)
		return
	}
	e.events = append(e.events, event{call.EventGeneric, ctx.Spec.Name, ctx.Args[1]})
	e.commit()
	ctx.Out.Int(time)
}

func (e *edit) increment(key []byte, sign float64) (time int64, problem string) {
	ctx := e.ctx
	args, problem := splitSeriesArgs(ctx, 3, "TIMESTAMP")
	if problem != "" {
		return 0, problem
	}
	d, problem := e.openOrCreate(key, &args)
	if problem != "" {
		return 0, problem
	}
	by, ok := number.ParseFloat(ctx.Args[2])
	if !ok {
		return 0, errIncrement
	}
	time, problem = incrementTime(ctx, &args)
	last := d.samples.Last()
	switch {
	case problem != "":
		return 0, problem
	case time < last.Time:
		return 0, errIncrementTime
	case math.IsNaN(last.Value):
		return 0, errIncrementNaN
	}
	return e.addSample(d, chunk.Sample{Time: time, Value: last.Value + float64(sign*by)}, keepLast, func() {
		if e.records() {
			e.record(strings.ToUpper(ctx.Spec.Name), key, ctx.Args[2], []byte("TIMESTAMP"), call.Decimal(time))
		}
	})
}

// incrementTime returns the timestamp for TS.INCRBY or TS.DECRBY.
func incrementTime(ctx *call.Context, args *seriesArgs) (time int64, problem string) {
	rest, found := args.after("TIMESTAMP")
	if parsesAsRedis(ctx) {
		rest, found = legacyTimestamp(ctx.Args[3:])
	}
	switch {
	case !found:
		return nowFor(ctx, ctx.Args[1]), ""
	case len(rest) == 0:
		return 0, errArity
	}
	return parseTime(ctx, ctx.Args[1], rest[0])
}

func delCommand(ctx *call.Context) {
	from, to, problem := parseBounds(ctx.Args[2:])
	if problem != "" {
		refuse(ctx, problem)
		return
	}
	e := edit{ctx: ctx}
	d, problem := e.open(ctx.Args[1])
	if problem != "" {
		refuse(ctx, problem)
		return
	}
	e.record("TS.DEL", ctx.Args[1:]...)
	deleted, problem := e.deleteSamples(d, from, to)
	if problem != "" {
		refuse(ctx, problem)
		return
	}
	e.publish("ts.del", d.key)
	e.commit()
	ctx.Out.Int(int64(deleted))
}
