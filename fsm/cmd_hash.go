package fsm

import (
	"math"
	"strconv"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/value/number"
)

func hashCommands() []*command.Spec {
	const (
		w = command.Write | command.DenyOOM | command.Fast
		r = command.ReadOnly
		f = command.ReadOnly | command.Fast
	)
	read := command.OneKey(command.RO | command.Access)
	look := command.OneKey(command.RO)
	update := command.OneKey(command.RW | command.Update)
	modify := command.OneKey(command.RW | command.Access | command.Update)
	order := []string{"nondeterministic_output_order"}
	return []*command.Spec{
		{Name: "hset", Usage: "key field value [field value ...]", Group: "hash", Since: "2.0.0", Complexity: "O(N) for N fields",
			Summary: "Set fields of a hash, and return the number of new ones", Flags: w, Keys: update, Handler: handler(hsetCommand),
			Replicate: replicator(asIs)},
		{Name: "hmset", Usage: "key field value [field value ...]", Group: "hash", Since: "2.0.0", Complexity: "O(N) for N fields",
			Summary: "Set fields of a hash", Flags: w, Keys: update, Deprecated: "4.0.0",
			ReplacedBy: "`HSET` with multiple field-value pairs", Handler: handler(hmsetCommand), Replicate: replicator(asIs)},
		{Name: "hsetnx", Usage: "key field value", Group: "hash", Since: "2.0.0", Complexity: "O(1)",
			Summary: "Set a field of a hash unless it exists", Flags: w,
			Keys: command.OneKey(command.RW | command.Insert), Handler: handler(hsetnxCommand), Replicate: replicator(asField)},
		{Name: "hget", Usage: "key field", Group: "hash", Since: "2.0.0", Complexity: "O(1)",
			Summary: "Return the value of a field", Flags: f, Keys: read, Handler: handler(hgetCommand)},
		{Name: "hmget", Usage: "key field [field ...]", Group: "hash", Since: "2.0.0", Complexity: "O(N) for N fields",
			Summary: "Return the values of several fields", Flags: f, Keys: read, Handler: handler(hmgetCommand)},
		{Name: "hgetall", Usage: "key", Group: "hash", Since: "2.0.0", Complexity: "O(N) for N fields", Tips: order,
			Summary: "Return all fields of a hash with their values", Flags: r, Keys: read, Handler: handler(hgetallCommand)},
		{Name: "hkeys", Usage: "key", Group: "hash", Since: "2.0.0", Complexity: "O(N) for N fields", Tips: order,
			Summary: "Return all fields of a hash", Flags: r, Keys: read, Handler: handler(hkeysCommand)},
		{Name: "hvals", Usage: "key", Group: "hash", Since: "2.0.0", Complexity: "O(N) for N fields", Tips: order,
			Summary: "Return all values of a hash", Flags: r, Keys: read, Handler: handler(hvalsCommand)},
		{Name: "hdel", Usage: "key field [field ...]", Group: "hash", Since: "2.0.0", Complexity: "O(N) for N fields",
			Summary: "Delete fields of a hash", Flags: command.Write | command.Fast,
			Keys: command.OneKey(command.RW | command.Delete), Handler: handler(hdelCommand), Replicate: replicator(asDeletedFields)},
		{Name: "hlen", Usage: "key", Group: "hash", Since: "2.0.0", Complexity: "O(1)",
			Summary: "Return the number of fields", Flags: f, Keys: look, Handler: handler(hlenCommand)},
		{Name: "hstrlen", Usage: "key field", Group: "hash", Since: "3.2.0", Complexity: "O(1)",
			Summary: "Return the length of the value of a field, in bytes", Flags: f, Keys: look, Handler: handler(hstrlenCommand)},
		{Name: "hexists", Usage: "key field", Group: "hash", Since: "2.0.0", Complexity: "O(1)",
			Summary: "Check whether a field exists", Flags: f, Keys: look, Handler: handler(hexistsCommand)},
		{Name: "hincrby", Usage: "key field increment", Group: "hash", Since: "2.0.0", Complexity: "O(1)",
			Summary: "Add to the integer in a field; a missing field counts as 0", Flags: w, Keys: modify, Handler: handler(hincrbyCommand),
			Replicate: replicator(asField)},
		{Name: "hincrbyfloat", Usage: "key field increment:double", Group: "hash", Since: "2.6.0", Complexity: "O(1)",
			Summary: "Add to the floating-point number in a field; a missing field counts as 0", Flags: w, Keys: modify,
			Handler: handler(hincrbyfloatCommand), Replicate: replicator(asField)},
		{Name: "hscan", Usage: "key cursor [MATCH pattern] [COUNT count]", Group: "hash", Since: "2.8.0",
			Complexity: "O(1) for a call, O(N) for all N fields", Flags: r, Keys: read, Tips: []string{"nondeterministic_output"},
			Summary: "Iterate over the fields of a hash",
			Handler: handler(hscanCommand),
			Differs: "Cursors are valid on all nodes, and after a restart. An empty cursor, or one with a sign, is an error: `ERR invalid cursor`."},
		{Name: "hrandfield", Usage: "key [count [WITHVALUES]]", Group: "hash", Since: "6.2.0", Complexity: "O(N) for N fields returned",
			Summary: "Return random fields", Flags: r, Keys: read, Tips: []string{"nondeterministic_output"},
			Handler: handler(hrandfieldCommand),
			Differs: "A count below -16777216 is out of range, so that the reply cannot take any amount of memory."},
	}
}

func hsetCommand(ctx *commandContext) {
	if added, ok := ctx.setFields(); ok {
		ctx.out.Int(int64(added))
	}
}

func hmsetCommand(ctx *commandContext) {
	if _, ok := ctx.setFields(); ok {
		ctx.out.Status("OK")
	}
}

// setFields executes HSET and HMSET up to the answer. If ok is false, it has answered with an error.
func (ctx *commandContext) setFields() (added int, ok bool) {
	if len(ctx.args)%2 != 0 {
		ctx.out.Error(errArity(ctx.name()))
		return 0, false
	}
	key := ctx.args[1]
	h, ref, ok := ctx.hash(key)
	if !ok {
		return 0, false
	}
	limits := ctx.state.parameters.limits.Hash
	for i := 2; i < len(ctx.args); i += 2 {
		if h.Set(ctx.args[i], ctx.args[i+1], limits) {
			added++
		}
	}
	ctx.db.PutHash(key, h, ref.Deadline())
	ctx.touchedNCompat(key, len(ctx.args)/2-1)
	ctx.event(EventHash, "hset", key)
	return added, true
}

func hsetnxCommand(ctx *commandContext) {
	key, field := ctx.args[1], ctx.args[2]
	h, ref, ok := ctx.hash(key)
	switch {
	case !ok:
		return
	case h.Exists(field):
		ctx.out.Int(0)
		return
	}
	ctx.setField(key, h, ref, field, ctx.args[3], "hset")
	ctx.out.Int(1)
}

// setField sets one field of the hash h, which hash returned with ref, and publishes an event.
func (ctx *commandContext) setField(key []byte, h value.Hash, ref keyspace.Ref, field, v []byte, event string) {
	h.Update(field, v, ctx.state.parameters.limits.Hash)
	ctx.db.PutHash(key, h, ref.Deadline())
	ctx.touched(key)
	ctx.event(EventHash, event, key)
}

// valueOrNull answers with the value of a field, or null if it does not exist.
func (ctx *commandContext) valueOrNull(h *value.Hash, ref keyspace.Ref, field []byte) {
	if ref.Found() {
		if v, ok := h.Get(field); ok {
			ctx.overspend(int64(v.Len() / bytesPerUnit))
			ctx.out.Bulk(v.Bytes(ctx.digits[:]))
			return
		}
	}
	ctx.out.Null()
}

func hgetCommand(ctx *commandContext) {
	if h, ref, ok := ctx.hash(ctx.args[1]); ok {
		ctx.valueOrNull(&h, ref, ctx.args[2])
	}
}

func hmgetCommand(ctx *commandContext) {
	h, ref, ok := ctx.hash(ctx.args[1])
	if !ok {
		return
	}
	ctx.parts = ctx.parts[:0]
	for _, field := range ctx.args[2:] {
		var p part
		if ref.Found() {
			p.Value, p.there = h.Get(field)
		}
		ctx.parts = append(ctx.parts, p)
	}
	ctx.answerParts()
}

func hgetallCommand(ctx *commandContext) {
	h, ref, ok := ctx.hash(ctx.args[1])
	if !ok {
		return
	}
	if !ref.Found() {
		ctx.out.Map(0)
		return
	}
	ctx.spendElements(ref, h.Len(), h.Len(), 2*workVisit)
	ctx.out.Map(h.LiveLen())
	h.Each(func(field, v value.Value) bool {
		ctx.out.Bulk(field.Bytes(ctx.digits[:]))
		ctx.out.Bulk(v.Bytes(ctx.digits[:]))
		return true
	})
}

func hkeysCommand(ctx *commandContext) {
	ctx.listHash(func(field, _ value.Value) value.Value { return field })
}
func hvalsCommand(ctx *commandContext) { ctx.listHash(func(_, v value.Value) value.Value { return v }) }

// listHash answers with the fields, the values, or both.
func (ctx *commandContext) listHash(part func(field, v value.Value) value.Value) {
	h, ref, ok := ctx.hash(ctx.args[1])
	if !ok {
		return
	}
	if !ref.Found() {
		ctx.out.Array(0)
		return
	}
	ctx.spendElements(ref, h.Len(), h.Len(), 2*workVisit)
	ctx.out.Array(h.LiveLen())
	h.Each(func(field, v value.Value) bool {
		ctx.out.Bulk(part(field, v).Bytes(ctx.digits[:]))
		return true
	})
}

func hdelCommand(ctx *commandContext) {
	key := ctx.args[1]
	h, ref, ok := ctx.hash(key)
	if !ok {
		return
	}
	n := 0
	if ref.Found() {
		for _, field := range ctx.args[2:] {
			if h.Delete(field) {
				n++
			}
		}
	}
	if n > 0 {
		ctx.db.PutHash(key, h, ref.Deadline())
		ctx.touchedNCompat(key, n)
		ctx.event(EventHash, "hdel", key)
		ctx.emptied(key, h.Len())
	}
	ctx.out.Int(int64(n))
}

func hlenCommand(ctx *commandContext) {
	h, ref, ok := ctx.hash(ctx.args[1])
	switch {
	case !ok:
	case !ref.Found():
		ctx.out.Int(0)
	default:
		ctx.out.Int(int64(h.Len()))
	}
}

// field returns the value of a field of the command's hash. If ok is false, it has answered.
func (ctx *commandContext) field() (v value.Value, found, ok bool) {
	h, ref, ok := ctx.hash(ctx.args[1])
	if ok && ref.Found() {
		v, found = h.Get(ctx.args[2])
	}
	return v, found, ok
}

func hstrlenCommand(ctx *commandContext) {
	v, found, ok := ctx.field()
	switch {
	case !ok:
	case !found:
		ctx.out.Int(0)
	default:
		ctx.out.Int(int64(v.Len()))
	}
}

func hexistsCommand(ctx *commandContext) {
	_, found, ok := ctx.field()
	switch {
	case !ok:
	case found:
		ctx.out.Int(1)
	default:
		ctx.out.Int(0)
	}
}

func hincrbyCommand(ctx *commandContext) {
	by, ok := ctx.integer(ctx.args[3])
	if !ok {
		return
	}
	key, field := ctx.args[1], ctx.args[2]
	h, ref, ok := ctx.hash(key)
	if !ok {
		return
	}
	var n int64
	if v, found := h.Get(field); found {
		if n, ok = number.ParseInt(v.Bytes(ctx.digits[:])); !ok {
			ctx.out.Error(errHashInteger)
			return
		}
	}
	if by < 0 && n < math.MinInt64-by || by > 0 && n > math.MaxInt64-by {
		ctx.out.Error(errOverflow)
		return
	}
	ctx.setField(key, h, ref, field, strconv.AppendInt(ctx.digits[:0], n+by, 10), "hincrby")
	ctx.out.Int(n + by)
}

func hincrbyfloatCommand(ctx *commandContext) {
	key, field := ctx.args[1], ctx.args[2]
	switch by, ok := number.ParseLongDouble(ctx.args[3]); {
	case !ok:
		ctx.out.Error(errNotFloat)
		return
	case by.IsInf():
		ctx.out.Error(errInfinite)
		return
	}
	h, ref, ok := ctx.hash(key)
	if !ok {
		return
	}
	old := number.NewLongDouble(0)
	if v, found := h.Get(field); found {
		if old, ok = number.ParseLongDouble(v.Bytes(ctx.digits[:])); !ok {
			ctx.out.Error(errHashFloat)
			return
		}
	}
	sum, ok := ctx.addFloat(old, ctx.args[3])
	if !ok {
		return
	}
	ctx.setField(key, h, ref, field, sum, "hincrbyfloat")
	ctx.out.Bulk(sum)
}

func hscanCommand(ctx *commandContext) {
	ctx.scanValue(func(key []byte) (scanner, bool, bool) {
		h, ref, ok := ctx.hash(key)
		return func(cursor uint32, count int, show func(value.Value, ...value.Value)) uint32 {
			return h.Scan(cursor, count, func(field, v value.Value) { show(field, v) })
		}, ref.Found(), ok
	})
}

// hash looks up a hash, for reading or writing as the command does. For a key that does not exist it returns a new hash to
// a command that writes. Fields that have expired are absent. If the key has another type, hash answers with an error
// and ok is false.
func (ctx *commandContext) hash(key []byte) (h value.Hash, ref keyspace.Ref, ok bool) {
	ref, found, ok := ctx.lookupTyped(key, keyspace.TypeHash)
	switch {
	case !ok:
	case found:
		h = ctx.db.HashAt(ref)
		ctx.spendLookups(h.Small())
		h.HideExpired(ctx.fieldExpiryTime())
	case ctx.writing:
		h = value.NewHash(ctx.db.Memory())
	}
	return h, ref, ok
}
