package hash

import (
	"math"
	"slices"
	"strconv"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/value/number"
)

func hashCommands() []*command.Spec {
	const (
		fastWrite = command.Write | command.DenyOOM | command.Fast
		slowRead  = command.ReadOnly
		fastRead  = command.ReadOnly | command.Fast
	)
	readsValue := command.OneKey(command.RO | command.Access)
	readsMetadata := command.OneKey(command.RO)
	writesKey := command.OneKey(command.RW | command.Update)
	readsAndWritesKey := command.OneKey(command.RW | command.Access | command.Update)
	unordered := []string{"nondeterministic_output_order"}
	return []*command.Spec{
		{Name: "hset", Usage: "key field value [field value ...]", Group: "hash", Since: "2.0.0", Complexity: "O(N) for N fields",
			Summary: "Set fields of a hash, and return the number of new ones", Flags: fastWrite, Keys: writesKey, Handler: call.Handler(hsetCommand),
			Replicate: call.Replicator(call.AsIs)},
		{Name: "hmset", Usage: "key field value [field value ...]", Group: "hash", Since: "2.0.0", Complexity: "O(N) for N fields",
			Summary: "Set fields of a hash", Flags: fastWrite, Keys: writesKey, Deprecated: "4.0.0",
			ReplacedBy: "`HSET` with multiple field-value pairs", Handler: call.Handler(hmsetCommand),
			Replicate: call.Replicator(call.AsIs)},
		{Name: "hsetnx", Usage: "key field value", Group: "hash", Since: "2.0.0", Complexity: "O(1)",
			Summary: "Set a field of a hash unless it exists", Flags: fastWrite,
			Keys: command.OneKey(command.RW | command.Insert), Handler: call.Handler(hsetnxCommand), Replicate: call.Replicator(asField)},
		{Name: "hget", Usage: "key field", Group: "hash", Since: "2.0.0", Complexity: "O(1)",
			Summary: "Return the value of a field", Flags: fastRead, Keys: readsValue, Handler: call.Handler(hgetCommand)},
		{Name: "hmget", Usage: "key field [field ...]", Group: "hash", Since: "2.0.0", Complexity: "O(N) for N fields",
			Summary: "Return the values of several fields", Flags: fastRead, Keys: readsValue, Handler: call.Handler(hmgetCommand)},
		{Name: "hgetall", Usage: "key", Group: "hash", Since: "2.0.0", Complexity: "O(N) for N fields", Tips: unordered,
			Summary: "Return all fields of a hash with their values", Flags: slowRead, Keys: readsValue, Handler: call.Handler(hgetallCommand)},
		{Name: "hkeys", Usage: "key", Group: "hash", Since: "2.0.0", Complexity: "O(N) for N fields", Tips: unordered,
			Summary: "Return all fields of a hash", Flags: slowRead, Keys: readsValue, Handler: call.Handler(hkeysCommand)},
		{Name: "hvals", Usage: "key", Group: "hash", Since: "2.0.0", Complexity: "O(N) for N fields", Tips: unordered,
			Summary: "Return all values of a hash", Flags: slowRead, Keys: readsValue, Handler: call.Handler(hvalsCommand)},
		{Name: "hdel", Usage: "key field [field ...]", Group: "hash", Since: "2.0.0", Complexity: "O(N) for N fields",
			Summary: "Delete fields of a hash", Flags: command.Write | command.Fast,
			Keys: command.OneKey(command.RW | command.Delete), Handler: call.Handler(hdelCommand),
			Replicate: call.Replicator(asDeletedFields)},
		{Name: "hlen", Usage: "key", Group: "hash", Since: "2.0.0", Complexity: "O(1)",
			Summary: "Return the number of fields", Flags: fastRead, Keys: readsMetadata, Handler: call.Handler(hlenCommand)},
		{Name: "hstrlen", Usage: "key field", Group: "hash", Since: "3.2.0", Complexity: "O(1)",
			Summary: "Return the length of the value of a field, in bytes", Flags: fastRead, Keys: readsMetadata,
			Handler: call.Handler(hstrlenCommand)},
		{Name: "hexists", Usage: "key field", Group: "hash", Since: "2.0.0", Complexity: "O(1)",
			Summary: "Check whether a field exists", Flags: fastRead, Keys: readsMetadata, Handler: call.Handler(hexistsCommand)},
		{Name: "hincrby", Usage: "key field increment", Group: "hash", Since: "2.0.0", Complexity: "O(1)",
			Summary: "Add to the integer in a field; a missing field counts as 0", Flags: fastWrite, Keys: readsAndWritesKey,
			Handler:   call.Handler(hincrbyCommand),
			Replicate: call.Replicator(asField)},
		{Name: "hincrbyfloat", Usage: "key field increment:double", Group: "hash", Since: "2.6.0", Complexity: "O(1)",
			Summary: "Add to the floating-point number in a field; a missing field counts as 0", Flags: fastWrite, Keys: readsAndWritesKey,
			Handler: call.Handler(hincrbyfloatCommand), Replicate: call.Replicator(asField)},
		{Name: "hscan", Usage: "key cursor [MATCH pattern] [COUNT count] [NOVALUES]", Group: "hash", Since: "2.8.0",
			Complexity: "O(1) for a call, O(N) for all N fields", Flags: slowRead, Keys: readsValue, Tips: []string{"nondeterministic_output"},
			Summary: "Iterate over the fields of a hash",
			Handler: call.Handler(hscanCommand),
			Differs: "Cursors are valid on all nodes and across restarts. An empty or signed cursor returns `ERR invalid cursor`."},
		{Name: "hrandfield", Usage: "key [count [WITHVALUES]]", Group: "hash", Since: "6.2.0", Complexity: "O(N) for N fields returned",
			Summary: "Return random fields", Flags: slowRead, Keys: readsValue, Tips: []string{"nondeterministic_output"},
			Handler: call.Handler(hrandfieldCommand),
			Differs: "A count below -16777216 is out of range, so that the reply cannot use unbounded memory."},
	}
}

func hsetCommand(ctx *call.Context) {
	if added, ok := setFields(ctx); ok {
		ctx.Out.Int(int64(added))
	}
}

func hmsetCommand(ctx *call.Context) {
	if _, ok := setFields(ctx); ok {
		ctx.Out.Status("OK")
	}
}

// setFields executes HSET and HMSET except for the reply. If ok is false, it has replied with an error.
func setFields(ctx *call.Context) (added int, ok bool) {
	if len(ctx.Args)%2 != 0 {
		ctx.Out.Error(call.ErrArity(ctx.Name()))
		return 0, false
	}
	key := ctx.Args[1]
	h, ref, ok := lookupHash(ctx, key)
	if !ok {
		return 0, false
	}
	fields := len(ctx.Args)/2 - 1 // pairs after the command's name and the key
	prepareForFields(ctx, &h, fields)
	limits := ctx.Parameters.Limits.Hash
	for i := 2; i < len(ctx.Args); i += 2 {
		isNew := h.Set(ctx.Args[i], ctx.Args[i+1], limits)
		if isNew {
			added++
		}
	}
	ctx.DB.PutHash(key, h, ref.Deadline())
	ctx.TouchedNCompat(key, fields)
	ctx.Event(call.EventHash, "hset", key)
	return added, true
}

func hsetnxCommand(ctx *call.Context) {
	key, field := ctx.Args[1], ctx.Args[2]
	h, ref, ok := lookupValues(ctx, ctx.Args[2:3])
	switch {
	case !ok:
		return
	case h.Exists(field):
		ctx.Out.Int(0)
		return
	}
	setField(ctx, key, h, ref, field, ctx.Args[3], "hset")
	ctx.Out.Int(1)
}

// setField sets one field of h, stores the hash and publishes an event. h and ref must come from lookupHash.
func setField(ctx *call.Context, key []byte, h value.Hash, ref keyspace.Ref, field, v []byte, event string) {
	h.Update(field, v, ctx.Parameters.Limits.Hash)
	ctx.DB.PutHash(key, h, ref.Deadline())
	ctx.Touched(key)
	ctx.Event(call.EventHash, event, key)
}

// valueOrNull replies with the value of a field, or null if it does not exist.
func valueOrNull(ctx *call.Context, h *value.Hash, ref keyspace.Ref, field []byte) {
	if ref.Found() {
		if v, ok := h.Get(field); ok {
			ctx.SpendUnchecked(int64(v.Len() / call.BytesPerUnit))
			ctx.Out.Bulk(v.Bytes(ctx.Digits[:]))
			return
		}
	}
	ctx.Out.Null()
}

func hgetCommand(ctx *call.Context) {
	if h, ref, ok := lookupValues(ctx, ctx.Args[2:3]); ok {
		valueOrNull(ctx, &h, ref, ctx.Args[2])
	}
}

func hmgetCommand(ctx *call.Context) {
	h, ref, ok := lookupValues(ctx, ctx.Args[2:])
	if !ok {
		return
	}
	ctx.Elements = slices.Grow(ctx.Elements[:0], len(ctx.Args)-2)
	for _, field := range ctx.Args[2:] {
		var e call.Element
		if ref.Found() {
			e.Value, e.Found = h.Get(field)
		}
		ctx.Elements = append(ctx.Elements, e)
	}
	ctx.AnswerElements()
}

// spendOnAllFields counts the work of visiting every field and value of the hash at ref, which has n fields.
func spendOnAllFields(ctx *call.Context, ref keyspace.Ref, n int) {
	ctx.SpendElements(ref, n, n, 2*call.WorkVisit)
}

func hgetallCommand(ctx *call.Context) {
	h, ref, ok := lookupHash(ctx, ctx.Args[1])
	if !ok {
		return
	}
	if !ref.Found() {
		ctx.Out.Map(0)
		return
	}
	spendOnAllFields(ctx, ref, h.Len())
	ctx.Out.Map(h.LiveLen())
	h.Each(func(field, v value.Value) bool {
		ctx.Out.Bulk(field.Bytes(ctx.Digits[:]))
		ctx.Out.Bulk(v.Bytes(ctx.Digits[:]))
		return true
	})
}

func hkeysCommand(ctx *call.Context) {
	listHash(ctx, func(field, _ value.Value) value.Value { return field })
}
func hvalsCommand(ctx *call.Context) { listHash(ctx, func(_, v value.Value) value.Value { return v }) }

// listHash replies with either the fields or the values, as selected by choose.
func listHash(ctx *call.Context, choose func(field, v value.Value) value.Value) {
	h, ref, ok := lookupHash(ctx, ctx.Args[1])
	if !ok {
		return
	}
	if !ref.Found() {
		ctx.Out.Array(0)
		return
	}
	spendOnAllFields(ctx, ref, h.Len())
	ctx.Out.Array(h.LiveLen())
	h.Each(func(field, v value.Value) bool {
		ctx.Out.Bulk(choose(field, v).Bytes(ctx.Digits[:]))
		return true
	})
}

func hdelCommand(ctx *call.Context) {
	key := ctx.Args[1]
	h, ref, ok := lookupHash(ctx, key)
	if !ok {
		return
	}
	if ctx.Dialect().Hashes.LazyExpiry {
		h.ShowExpired()
	}
	n := 0
	if ref.Found() {
		for _, field := range ctx.Args[2:] {
			existed := h.Delete(field)
			if existed {
				n++
			}
		}
	}
	if n > 0 {
		ctx.DB.PutHash(key, h, ref.Deadline())
		ctx.TouchedNCompat(key, n)
		ctx.Event(call.EventHash, "hdel", key)
		ctx.NotifyIfEmpty(key, h.Len())
	}
	ctx.Out.Int(int64(n))
}

func hlenCommand(ctx *call.Context) {
	h, ref, ok := lookupHash(ctx, ctx.Args[1])
	switch {
	case !ok:
	case !ref.Found():
		ctx.Out.Int(0)
	default:
		ctx.Out.Int(int64(h.Len()))
	}
}

// lookupField returns the value of a field of the command's hash. If ok is false, it has replied with an error.
func lookupField(ctx *call.Context) (v value.Value, found, ok bool) {
	h, ref, ok := lookupValues(ctx, ctx.Args[2:3])
	if ok && ref.Found() {
		v, found = h.Get(ctx.Args[2])
	}
	return v, found, ok
}

func hstrlenCommand(ctx *call.Context) {
	v, found, ok := lookupField(ctx)
	switch {
	case !ok:
	case !found:
		ctx.Out.Int(0)
	default:
		ctx.Out.Int(int64(v.Len()))
	}
}

func hexistsCommand(ctx *call.Context) {
	_, found, ok := lookupField(ctx)
	switch {
	case !ok:
	case found:
		ctx.Out.Int(1)
	default:
		ctx.Out.Int(0)
	}
}

func hincrbyCommand(ctx *call.Context) {
	by, ok := ctx.Integer(ctx.Args[3])
	if !ok {
		return
	}
	key, field := ctx.Args[1], ctx.Args[2]
	h, ref, ok := lookupValues(ctx, ctx.Args[2:3])
	if !ok {
		return
	}
	var n int64
	if v, found := h.Get(field); found {
		n, ok = number.ParseInt(v.Bytes(ctx.Digits[:]))
		if !ok {
			ctx.Out.Error(errHashInteger)
			return
		}
	}
	underflows := by < 0 && n < math.MinInt64-by
	overflows := by > 0 && n > math.MaxInt64-by
	if underflows || overflows {
		ctx.Out.Error(call.ErrOverflow)
		return
	}
	setField(ctx, key, h, ref, field, strconv.AppendInt(ctx.Digits[:0], n+by, 10), "hincrby")
	ctx.Out.Int(n + by)
}

func hincrbyfloatCommand(ctx *call.Context) {
	key, field := ctx.Args[1], ctx.Args[2]
	by, ok := number.ParseLongDouble(ctx.Args[3])
	switch {
	case !ok:
		ctx.Out.Error(call.ErrNotFloat)
		return
	case by.IsInf():
		ctx.Out.Error(errInfinite)
		return
	}
	h, ref, ok := lookupValues(ctx, ctx.Args[2:3])
	if !ok {
		return
	}
	old := number.NewLongDouble(0)
	if v, found := h.Get(field); found {
		old, ok = number.ParseLongDouble(v.Bytes(ctx.Digits[:]))
		if !ok {
			ctx.Out.Error(errHashFloat)
			return
		}
	}
	sum, ok := ctx.AddFloat(old, ctx.Args[3])
	if !ok {
		return
	}
	setField(ctx, key, h, ref, field, sum, "hincrbyfloat")
	ctx.Out.Bulk(sum)
}

func hscanCommand(ctx *call.Context) {
	ctx.ScanPairs(call.NoValues, func(key []byte) (scan call.Scanner, found, ok bool) {
		h, ref, ok := lookupHash(ctx, key)
		scan = func(cursor uint32, count int, show func(value.Value, ...value.Value)) uint32 {
			return h.Scan(cursor, count, func(field, v value.Value) { show(field, v) })
		}
		return scan, ref.Found(), ok
	})
}
