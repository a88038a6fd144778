package hash

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
)

// hgetexCommands returns commands that Redis added in 8.0.
func hgetexCommands() []*command.Spec {
	const (
		times      = "EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds"
		cost       = "O(N) for N fields"
		since      = "8.0.0"
		group      = "hash"
		writeFlags = command.Write | command.Fast
	)
	return []*command.Spec{
		{Name: "hgetdel", Usage: "key" + namedFields, Group: group, Since: since, Complexity: cost,
			Summary: "Return the values of fields, and delete the fields", Flags: writeFlags,
			Keys: command.OneKey(command.RW | command.Access | command.Delete), Handler: call.Handler(hgetdelCommand),
			Replicate: call.Replicator(asFieldDeadlines)},
		{Name: "hgetex", Usage: "key expiration=[" + times + " | PERSIST]" + namedFields, Group: group, Since: since, Complexity: cost,
			Summary: "Return the values of fields, and set or remove their expiration times", Flags: writeFlags,
			Keys: command.OneKey(command.RW | command.Access | command.Update), Handler: call.Handler(hgetexCommand),
			Replicate: call.Replicator(asFieldDeadlines)},
		{Name: "hsetex", Usage: "key key-condition=[NX | XX] condition=[FNX | FXX] expiration=[" + times + " | KEEPTTL] " +
			"fields=FIELDS numfields field value [field value ...]",
			Group: group, Since: since, Complexity: cost,
			Summary: "Set fields of a hash with an expiration time, optionally only if all of them exist, or none",
			Flags:   writeFlags | command.DenyOOM,
			Keys:    command.OneKey(command.RW | command.Update), Handler: call.Handler(hsetexCommand), Replicate: call.Replicator(asFields)},
	}
}

func hgetdelCommand(ctx *call.Context) {
	key := ctx.Args[1]
	h, ref, ok := lookupHash(ctx, key)
	if !ok {
		return
	}
	list, problem := fieldList(ctx, ctx.Args[2:], errNumFields)
	if !accepted(ctx, problem) {
		return
	}
	checkReplySize(ctx, &h, ref, list)
	ref = expireNamed(ctx, &h, ref, list)
	ctx.Out.Array(len(list))
	n := 0
	for _, field := range list {
		valueOrNull(ctx, &h, ref, field)
		existed := h.Delete(field)
		if existed {
			n++
		}
	}
	if n > 0 {
		changedFields(ctx, key, h, ref, n, "hdel")
	}
}

// checkReplySize stops a command if writing its reply would exceed its work limit. valueOrNull counts the same bytes, but only after the
// reply has begun, when it is too late to stop. A single field needs no check, because its value is read anyway.
func checkReplySize(ctx *call.Context, h *value.Hash, ref keyspace.Ref, fields [][]byte) {
	if len(fields) == 1 || !ref.Found() || !ctx.CountsAllWork() {
		return
	}
	if upperBound := int64(len(fields)) * ctx.DB.Size(ref); upperBound/call.BytesPerUnit <= ctx.Budget {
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

func hgetexCommand(ctx *call.Context) {
	key := ctx.Args[1]
	h, ref, ok := lookupHash(ctx, key)
	if !ok {
		return
	}
	r, ok := parseRequest(ctx, hgetexSyntax, ctx.Args[2:])
	if !ok {
		return
	}
	checkReplySize(ctx, &h, ref, r.fields)
	ref = expireNamed(ctx, &h, ref, r.fields)
	converted := ref.Found() && r.has(optTime|optPersist) && prepareForDeadlines(ctx, &h)
	ctx.Out.Array(len(r.fields))
	n := 0
	for _, field := range r.fields {
		valueOrNull(ctx, &h, ref, field)
		old, _ := h.Deadline(field)
		switch {
		case r.has(optTime) && expireField(ctx, &h, field, r.at, call.ExpireOptions{}) > fieldRefused:
			n++
		case r.has(optPersist) && old != 0:
			h.SetDeadline(field, 0)
			n++
		}
	}
	switch {
	case n > 0 && r.has(optPersist):
		changedFields(ctx, key, h, ref, n, "hpersist")
	case n > 0:
		changedFields(ctx, key, h, ref, n, expireEvent(ctx, r.at))
	case converted:
		storeConverted(ctx, h, ref)
	}
}

func hsetexCommand(ctx *call.Context) {
	r, ok := parseRequest(ctx, hsetexSyntax, ctx.Args[2:])
	if !ok {
		return
	}
	key := ctx.Args[1]
	h, ref, ok := lookupHash(ctx, key)
	if !ok {
		return
	}
	if !conditionsHold(&r, &h, ref.Found()) {
		if h.Hides() {
			expireNamed(ctx, &h, ref, namesOf(r.fields))
		}
		ctx.Out.Int(0)
		return
	}
	events := make([]string, 0, 3)
	if setPairs(ctx, &r, &h) {
		events = append(events, "hexpired")
	}
	events = append(events, "hset")
	if r.has(optTime) {
		events = append(events, expireEvent(ctx, r.at))
	}
	changedFields(ctx, key, h, ref, len(r.fields)/2, events...)
	ctx.Out.Int(1)
}

// conditionsHold reports whether HSETEX may set its fields. NX and XX apply to the key, and FNX and FXX to all fields.
func conditionsHold(r *request, h *value.Hash, keyExists bool) bool {
	for i := 0; i < len(r.fields) && r.has(optFNX|optFXX); i += 2 {
		if h.Exists(r.fields[i]) != r.has(optFXX) {
			return false
		}
	}
	return !r.has(optNX|optXX) || keyExists == r.has(optXX)
}

// setPairs sets the fields of HSETEX, and their deadlines. It reports whether FNX encountered expired fields that must be
// announced. They are overwritten rather than deleted first, so that the key and its deadline survive.
func setPairs(ctx *call.Context, r *request, h *value.Hash) (expired bool) {
	prepareForFields(ctx, h, len(r.fields)/2)
	if r.has(optTime) {
		prepareForDeadlines(ctx, h)
	}
	limits := ctx.Parameters.Limits.Hash
	for i := 0; i < len(r.fields); i += 2 {
		field, v := r.fields[i], r.fields[i+1]
		if r.has(optFNX) && h.Hidden(field) && ctx.Dialect().Hashes.LazyExpiry {
			ctx.Host.CountExpiredField()
			expired = true
		}
		switch {
		case r.has(optTime):
			h.Update(field, v, limits) // expireField replaces the deadline
			expireField(ctx, h, field, r.at, call.ExpireOptions{})
		case r.has(optKeepTTL):
			h.Update(field, v, limits)
		default:
			h.Set(field, v, limits)
		}
	}
	return expired
}

// namesOf returns the fields from a list of fields and values.
func namesOf(pairs [][]byte) [][]byte {
	fields := make([][]byte, len(pairs)/2)
	for i := range fields {
		fields[i] = pairs[2*i]
	}
	return fields
}
