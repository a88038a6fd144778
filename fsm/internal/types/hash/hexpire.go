package hash

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
)

// hexpireCommands returns the commands for the field deadlines, which Redis added in 7.4.
func hexpireCommands() []*command.Spec {
	const (
		writeFlags = command.Write | command.DenyOOM | command.Fast
		readFlags  = command.ReadOnly | command.Fast
		when       = " condition=[NX | XX | GT | LT]" + namedFields
		cost       = "O(N) for N fields"
		since      = "7.4.0"
		group      = "hash"
	)
	update := command.OneKey(command.RW | command.Update)
	read := command.OneKey(command.RO | command.Access)
	nondeterministic := []string{"nondeterministic_output"}
	return []*command.Spec{
		{Name: "hexpire", Usage: "key seconds" + when, Group: group, Since: since, Complexity: cost,
			Summary: "Let fields of a hash expire after some seconds", Flags: writeFlags, Keys: update, Handler: call.Handler(hexpireCommand),
			Replicate: call.Replicator(asFieldDeadlines)},
		{Name: "hpexpire", Usage: "key milliseconds" + when, Group: group, Since: since, Complexity: cost,
			Summary: "Let fields of a hash expire after some milliseconds", Flags: writeFlags, Keys: update, Handler: call.Handler(hpexpireCommand),
			Replicate: call.Replicator(asFieldDeadlines)},
		{Name: "hexpireat", Usage: "key unix-time-seconds" + when, Group: group, Since: since, Complexity: cost,
			Summary: "Let fields of a hash expire at a time in seconds since the epoch", Flags: writeFlags, Keys: update,
			Handler: call.Handler(hexpireatCommand), Replicate: call.Replicator(asFieldDeadlines)},
		{Name: "hpexpireat", Usage: "key unix-time-milliseconds" + when, Group: group, Since: since, Complexity: cost,
			Summary: "Let fields of a hash expire at a time in milliseconds since the epoch", Flags: writeFlags, Keys: update,
			Handler: call.Handler(hpexpireatCommand), Replicate: call.Replicator(asFieldDeadlines)},
		{Name: "hpersist", Usage: "key" + namedFields, Group: group, Since: since, Complexity: cost,
			Summary: "Remove the expiration times of fields", Flags: command.Write | command.Fast, Keys: update,
			Handler:   call.Handler(hpersistCommand),
			Replicate: call.Replicator(asFieldDeadlines)},
		{Name: "httl", Usage: "key" + namedFields, Group: group, Since: since, Complexity: cost, Tips: nondeterministic,
			Summary: "Return the time until fields expire, in seconds", Flags: readFlags, Keys: read, Handler: call.Handler(httlCommand)},
		{Name: "hpttl", Usage: "key" + namedFields, Group: group, Since: since, Complexity: cost, Tips: nondeterministic,
			Summary: "Return the time until fields expire, in milliseconds", Flags: readFlags, Keys: read, Handler: call.Handler(hpttlCommand)},
		{Name: "hexpiretime", Usage: "key" + namedFields, Group: group, Since: since, Complexity: cost,
			Summary: "Return when fields expire, in seconds since the epoch", Flags: readFlags, Keys: read,
			Handler: call.Handler(hexpiretimeCommand)},
		{Name: "hpexpiretime", Usage: "key" + namedFields, Group: group, Since: since, Complexity: cost,
			Summary: "Return when fields expire, in milliseconds since the epoch", Flags: readFlags, Keys: read,
			Handler: call.Handler(hpexpiretimeCommand)},
	}
}

// namedFields is the end of the usage lines of commands that take a list of fields.
const namedFields = " fields=FIELDS numfields field [field ...]"

// The per-field replies of the commands on deadlines.
const (
	fieldMissing = -2
	fieldNever   = -1 // it has no deadline
	fieldRefused = 0  // NX, XX, GT or LT does not allow it
	fieldDone    = 1
	fieldDeleted = 2 // the time has passed
)

// fieldsOf looks up the hash at key, parses the FIELDS clause that follows the key, and begins a reply with one element per field. If ok is
// false, it has replied with an error instead.
func fieldsOf(ctx *call.Context, key []byte) (h value.Hash, ref keyspace.Ref, list [][]byte, ok bool) {
	h, ref, ok = lookupHash(ctx, key)
	if !ok {
		return h, ref, nil, false
	}
	list, problem := fieldList(ctx, ctx.Args[2:], errNumFields)
	ok = accepted(ctx, problem)
	if ok {
		ctx.Out.Array(len(list))
	}
	return h, ref, list, ok
}

func hexpireCommand(ctx *call.Context)    { expireFields(ctx, 1000, ctx.Now) }
func hpexpireCommand(ctx *call.Context)   { expireFields(ctx, 1, ctx.Now) }
func hexpireatCommand(ctx *call.Context)  { expireFields(ctx, 1000, 0) }
func hpexpireatCommand(ctx *call.Context) { expireFields(ctx, 1, 0) }

// expireFields executes the commands of the HEXPIRE family. The deadline, in ms since the epoch, is base plus the command's
// time argument multiplied by unitMS.
func expireFields(ctx *call.Context, unitMS, base int64) {
	key := ctx.Args[1]
	h, ref, ok := lookupHash(ctx, key)
	if !ok {
		return
	}
	at, problem := fieldDeadline(ctx, ctx.Args[2], unitMS, base)
	if !accepted(ctx, problem) {
		return
	}
	r, ok := parseRequest(ctx, hexpireSyntax, ctx.Args[3:])
	if !ok {
		return
	}
	converted := ref.Found() && prepareForDeadlines(ctx, &h)
	ctx.Out.Array(len(r.fields))
	n := 0
	for _, field := range r.fields {
		result := expireField(ctx, &h, field, at, r.when)
		if result > fieldRefused {
			n++
		}
		ctx.Out.Int(int64(result))
	}
	if n > 0 {
		changedFields(ctx, key, h, ref, n, expireEvent(ctx, at))
	} else if converted {
		storeConverted(ctx, h, ref)
	}
}

// expireField sets the deadline of a field, or deletes the field if the time has passed. It returns the reply for the field.
func expireField(ctx *call.Context, h *value.Hash, field []byte, at int64, o call.ExpireOptions) int {
	old, found := h.Deadline(field)
	switch {
	case !found:
		return fieldMissing
	case !o.Allow(old, at):
		return fieldRefused
	case ctx.HasPassed(at):
		h.Delete(field)
		ctx.Host.CountExpiredField()
		return fieldDeleted
	}
	h.SetDeadline(field, at)
	return fieldDone
}

// expireEvent returns the event for fields whose deadline was set.
func expireEvent(ctx *call.Context, at int64) string {
	if ctx.HasPassed(at) {
		return "hdel"
	}
	return "hexpire"
}

// changedFields stores h, counts n changes, and publishes the events. h and ref must come from lookupHash.
func changedFields(ctx *call.Context, key []byte, h value.Hash, ref keyspace.Ref, n int, events ...string) {
	ctx.DB.PutHash(key, h, ref.Deadline())
	ctx.TouchedN(key, n)
	for _, event := range events {
		ctx.Event(call.EventHash, event, key)
	}
	ctx.NotifyIfEmpty(key, h.Len())
}

func hpersistCommand(ctx *call.Context) {
	key := ctx.Args[1]
	h, ref, list, ok := fieldsOf(ctx, key)
	if !ok {
		return
	}
	changed := false
	for _, field := range list {
		at, found := h.Deadline(field)
		switch {
		case !found:
			ctx.Out.Int(fieldMissing)
		case at == 0:
			ctx.Out.Int(fieldNever)
		default:
			h.SetDeadline(field, 0)
			changed = true
			ctx.Out.Int(fieldDone)
		}
	}
	if changed {
		changedFields(ctx, key, h, ref, 1, "hpersist")
	}
}

func httlCommand(ctx *call.Context) {
	answerFieldDeadlines(ctx, func(at int64) int64 { return (ctx.RemainingTTL(at) + 999) / 1000 })
}

func hpttlCommand(ctx *call.Context) { answerFieldDeadlines(ctx, ctx.RemainingTTL) }

func hexpiretimeCommand(ctx *call.Context) {
	answerFieldDeadlines(ctx, func(at int64) int64 { return (at + 999) / 1000 })
}

func hpexpiretimeCommand(ctx *call.Context) {
	answerFieldDeadlines(ctx, func(at int64) int64 { return at })
}

// answerFieldDeadlines replies with show(deadline) for each field.
func answerFieldDeadlines(ctx *call.Context, show func(at int64) int64) {
	h, ref, list, ok := fieldsOf(ctx, ctx.Args[1])
	if !ok {
		return
	}
	for _, field := range list {
		at, found := int64(0), false
		if ref.Found() {
			at, found = h.Deadline(field)
		}
		switch {
		case !found:
			ctx.Out.Int(fieldMissing)
		case at == 0:
			ctx.Out.Int(fieldNever)
		default:
			ctx.Out.Int(show(at))
		}
	}
}
