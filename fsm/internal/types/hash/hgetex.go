package hash

import (
	"math"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// hgetexCommands returns commands that Redis has from 8.0 on.
func hgetexCommands() []*command.Spec {
	const (
		times  = "EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds"
		cost   = "O(N) for N fields"
		since  = "8.0.0"
		family = "hash"
		w      = command.Write | command.Fast
	)
	return []*command.Spec{
		{Name: "hgetdel", Usage: "key" + namedFields, Group: family, Since: since, Complexity: cost,
			Summary: "Return the values of fields, and delete the fields", Flags: w,
			Keys: command.OneKey(command.RW | command.Access | command.Delete), Handler: call.Handler(hgetdelCommand),
			Replicate: call.Replicator(asFieldDeadlines)},
		{Name: "hgetex", Usage: "key expiration=[" + times + " | PERSIST]" + namedFields, Group: family, Since: since, Complexity: cost,
			Summary: "Return the values of fields, and set or remove their expiration times", Flags: w,
			Keys: command.OneKey(command.RW | command.Access | command.Update), Handler: call.Handler(hgetexCommand),
			Replicate: call.Replicator(asFieldDeadlines)},
		{Name: "hsetex", Usage: "key condition=[FNX | FXX] expiration=[" + times + " | KEEPTTL] " +
			"fields=FIELDS numfields field value [field value ...]",
			Group: family, Since: since, Complexity: cost,
			Summary: "Set fields of a hash with an expiration time, optionally only if all of them exist, or none",
			Flags:   w | command.DenyOOM,
			Keys:    command.OneKey(command.RW | command.Update), Handler: call.Handler(hsetexCommand), Replicate: call.Replicator(asFields)},
	}
}

func hgetdelCommand(ctx *call.Context) {
	key := ctx.Args[1]
	h, ref, ok := lookupHash(ctx, key)
	if !ok {
		return
	}
	list, ok := fieldList(ctx, 2, errNumFields)
	if !ok {
		return
	}
	checkReplySize(ctx, &h, ref, list)
	ctx.Out.Array(len(list))
	n := 0
	for _, field := range list {
		valueOrNull(ctx, &h, ref, field)
		if h.Delete(field) {
			n++
		}
	}
	if n > 0 {
		changedFields(ctx, key, h, ref, n, "hdel")
	}
}

// checkReplySize ends a command whose answer would exceed the work that the command may do. valueOrNull counts the same bytes,
// but only after the answer has begun. A single field needs no check, because its value is read anyway.
func checkReplySize(ctx *call.Context, h *value.Hash, ref keyspace.Ref, fields [][]byte) {
	if len(fields) == 1 || !ref.Found() || !ctx.CountsAll() {
		return
	}
	if most := int64(len(fields)) * ctx.DB.Size(ref); most/call.BytesPerUnit <= ctx.Budget {
		return // the usual case, without looking up the fields twice
	}
	size := 0
	for _, field := range fields {
		if v, ok := h.Get(field); ok {
			size += v.Len()
		}
	}
	ctx.Afford(int64(size / call.BytesPerUnit))
}

// optionDeadline parses the time of EX, PX, EXAT or PXAT, or answers with an error.
func optionDeadline(ctx *call.Context, unit string, text []byte) (at int64, ok bool) {
	ms, base := int64(1), int64(0)
	if unit == "EX" || unit == "EXAT" {
		ms = 1000
	}
	if unit == "EX" || unit == "PX" {
		base = ctx.Now
	}
	return fieldDeadline(ctx, text, ms, base)
}

func hgetexCommand(ctx *call.Context) {
	key := ctx.Args[1]
	h, ref, ok := lookupHash(ctx, key)
	if !ok {
		return
	}
	var at int64
	from, unit, persist := 2, call.TimeUnit(ctx.Args[2]), command.IsWord(ctx.Args[2], "PERSIST")
	switch {
	case unit != "":
		if at, ok = optionDeadline(ctx, unit, ctx.Args[3]); !ok {
			return
		}
		from += 2
	case persist:
		from++
	}
	list, ok := fieldList(ctx, from, errNumFields)
	if !ok {
		return
	}
	checkReplySize(ctx, &h, ref, list)
	ctx.Out.Array(len(list))
	n := 0
	for _, field := range list {
		valueOrNull(ctx, &h, ref, field)
		old, _ := h.Deadline(field)
		switch {
		case unit != "" && expireField(ctx, &h, field, at, call.ExpireOptions{}) > fieldRefused:
			n++
		case persist && old != 0:
			h.SetDeadline(field, 0)
			n++
		}
	}
	switch {
	case n == 0:
	case persist:
		changedFields(ctx, key, h, ref, n, "hpersist")
	default:
		changedFields(ctx, key, h, ref, n, expireEvent(ctx, at))
	}
}

// hsetexOptions are the options of HSETEX, and the fields with their values.
type hsetexOptions struct {
	fnx, fxx, keepTTL bool
	unit              string // EX, PX, EXAT or PXAT; empty for none
	at                int64  // with a unit
	pairs             [][]byte
}

// parseHsetex parses the arguments of HSETEX, or answers with an error. The usage line requires more arguments than the
// options can fill, so the loop ends at FIELDS or at an error before the arguments end.
func parseHsetex(ctx *call.Context) (o hsetexOptions, ok bool) {
	for i := 2; ; i++ {
		word := ctx.Args[i]
		unit := call.TimeUnit(word)
		keep := command.IsWord(word, "KEEPTTL")
		switch {
		case command.IsWord(word, "FIELDS"):
			o.pairs, ok = pairList(ctx, i+1)
			return o, ok
		case (unit != "" || keep) && (o.unit != "" || o.keepTTL):
			ctx.Out.Error(errOneExpiration)
			return o, false
		case keep:
			o.keepTTL = true
		case unit != "":
			i++
			o.unit = unit
			if o.at, ok = optionDeadline(ctx, unit, ctx.Args[i]); !ok {
				return o, false
			}
		case command.IsWord(word, "FXX"), command.IsWord(word, "FNX"):
			if o.fnx || o.fxx {
				ctx.Out.Error(errOneCondition)
				return o, false
			}
			o.fxx = command.IsWord(word, "FXX")
			o.fnx = !o.fxx
		default:
			ctx.Out.Error("ERR unknown argument: " + string(word))
			return o, false
		}
	}
}

// pairList parses the arguments from an index on: a number, and as many fields with values. If they are invalid, it answers
// with an error.
func pairList(ctx *call.Context, from int) (pairs [][]byte, ok bool) {
	if len(ctx.Args) < from+3 {
		ctx.Out.Error(call.ErrArity(ctx.Name()))
		return nil, false
	}
	n, ok := number.ParseInt(ctx.Args[from])
	pairs = ctx.Args[from+1:]
	switch {
	case !ok || n < 1 || n > math.MaxInt32:
		ctx.Out.Error(errNumPairs)
		return nil, false
	case 2*n != int64(len(pairs)):
		ctx.Out.Error(call.ErrArity(ctx.Name()))
		return nil, false
	}
	return pairs, true
}

func hsetexCommand(ctx *call.Context) {
	o, ok := parseHsetex(ctx)
	if !ok {
		return
	}
	key := ctx.Args[1]
	h, ref, ok := lookupHash(ctx, key)
	if !ok {
		return
	}
	for i := 0; i < len(o.pairs); i += 2 {
		if there := h.Exists(o.pairs[i]); o.fxx && !there || o.fnx && there {
			ctx.Out.Int(0)
			return
		}
	}
	limits := ctx.Parameters.Limits.Hash
	for i := 0; i < len(o.pairs); i += 2 {
		field, v := o.pairs[i], o.pairs[i+1]
		switch {
		case o.unit != "":
			h.Update(field, v, limits) // expireField replaces the deadline
			expireField(ctx, &h, field, o.at, call.ExpireOptions{})
		case o.keepTTL:
			h.Update(field, v, limits)
		default:
			h.Set(field, v, limits)
		}
	}
	events := []string{"hset"}
	if o.unit != "" {
		events = append(events, expireEvent(ctx, o.at))
	}
	changedFields(ctx, key, h, ref, len(o.pairs)/2, events...)
	ctx.Out.Int(1)
}
