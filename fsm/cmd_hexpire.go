package fsm

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// hexpireCommands returns the commands for the deadlines of fields, which Redis has from 7.4 on.
func hexpireCommands() []*command.Spec {
	const (
		w      = command.Write | command.DenyOOM | command.Fast
		r      = command.ReadOnly | command.Fast
		when   = " condition=[NX | XX | GT | LT]" + namedFields
		cost   = "O(N) for N fields"
		since  = "7.4.0"
		family = "hash"
	)
	update := command.OneKey(command.RW | command.Update)
	read := command.OneKey(command.RO | command.Access)
	open := []string{"nondeterministic_output"}
	return []*command.Spec{
		{Name: "hexpire", Usage: "key seconds" + when, Group: family, Since: since, Complexity: cost,
			Summary: "Let fields of a hash expire after some seconds", Flags: w, Keys: update, Handler: handler(hexpireCommand),
			Replicate: replicator(asFieldDeadlines)},
		{Name: "hpexpire", Usage: "key milliseconds" + when, Group: family, Since: since, Complexity: cost,
			Summary: "Let fields of a hash expire after some milliseconds", Flags: w, Keys: update, Handler: handler(hpexpireCommand),
			Replicate: replicator(asFieldDeadlines)},
		{Name: "hexpireat", Usage: "key unix-time-seconds" + when, Group: family, Since: since, Complexity: cost,
			Summary: "Let fields of a hash expire at a time in seconds since the epoch", Flags: w, Keys: update,
			Handler: handler(hexpireatCommand), Replicate: replicator(asFieldDeadlines)},
		{Name: "hpexpireat", Usage: "key unix-time-milliseconds" + when, Group: family, Since: since, Complexity: cost,
			Summary: "Let fields of a hash expire at a time in milliseconds since the epoch", Flags: w, Keys: update,
			Handler: handler(hpexpireatCommand), Replicate: replicator(asFieldDeadlines)},
		{Name: "hpersist", Usage: "key" + namedFields, Group: family, Since: since, Complexity: cost,
			Summary: "Remove the expiration times of fields", Flags: command.Write | command.Fast, Keys: update, Handler: handler(hpersistCommand),
			Replicate: replicator(asFieldDeadlines)},
		{Name: "httl", Usage: "key" + namedFields, Group: family, Since: since, Complexity: cost, Tips: open,
			Summary: "Return the time until fields expire, in seconds", Flags: r, Keys: read, Handler: handler(httlCommand)},
		{Name: "hpttl", Usage: "key" + namedFields, Group: family, Since: since, Complexity: cost, Tips: open,
			Summary: "Return the time until fields expire, in milliseconds", Flags: r, Keys: read, Handler: handler(hpttlCommand)},
		{Name: "hexpiretime", Usage: "key" + namedFields, Group: family, Since: since, Complexity: cost,
			Summary: "Return when fields expire, in seconds since the epoch", Flags: r, Keys: read,
			Handler: handler(hexpiretimeCommand)},
		{Name: "hpexpiretime", Usage: "key" + namedFields, Group: family, Since: since, Complexity: cost,
			Summary: "Return when fields expire, in milliseconds since the epoch", Flags: r, Keys: read,
			Handler: handler(hpexpiretimeCommand)},
	}
}

// namedFields is the end of the usage lines of commands on named fields.
const namedFields = " fields=FIELDS numfields field [field ...]"

// The answers of commands on deadlines, for each field.
const (
	fieldMissing = -2
	fieldNever   = -1 // it has no deadline
	fieldRefused = 0  // NX, XX, GT or LT does not allow it
	fieldDone    = 1
	fieldDeleted = 2 // the time has passed
)

// fieldList parses the arguments from an index on: FIELDS, a number, and as many fields. If they are invalid, it answers
// with an error: with wrong if the number is not positive.
func (ctx *commandContext) fieldList(from int, wrong string) (list [][]byte, ok bool) {
	switch {
	case !command.IsWord(ctx.args[from], "FIELDS"):
		ctx.out.Error(errFields)
		return nil, false
	case from+1 == len(ctx.args):
		ctx.out.Error(errArity(ctx.name()))
		return nil, false
	}
	n, ok := number.ParseInt(ctx.args[from+1])
	list = ctx.args[from+2:]
	switch {
	case !ok || n < 1:
		ctx.out.Error(wrong)
		return nil, false
	case n != int64(len(list)):
		ctx.out.Error(errNumFieldsMatch)
		return nil, false
	}
	return list, true
}

// fieldsOf parses the arguments of a command on a hash and named fields of it, and begins an answer of one part for each
// field. If the arguments are invalid, it answers with an error.
func (ctx *commandContext) fieldsOf(key []byte) (h value.Hash, ref keyspace.Ref, list [][]byte, ok bool) {
	if h, ref, ok = ctx.hash(key); !ok {
		return h, ref, nil, false
	}
	if list, ok = ctx.fieldList(2, errNumFields); ok {
		ctx.out.Array(len(list))
	}
	return h, ref, list, ok
}

// fieldDeadline parses a time in units of unit ms that counts from base, or answers with an error.
func (ctx *commandContext) fieldDeadline(text []byte, unit, base int64) (at int64, ok bool) {
	n, ok := ctx.integer(text)
	switch {
	case !ok:
		return 0, false
	case n < 0:
		ctx.out.Error(errFieldTime)
		return 0, false
	case n > value.MaxDeadline/unit || n*unit > value.MaxDeadline-base:
		ctx.out.Error(errExpire(ctx.name()))
		return 0, false
	}
	return n*unit + base, true
}

func hexpireCommand(ctx *commandContext)    { ctx.expireFields(1000, ctx.now) }
func hpexpireCommand(ctx *commandContext)   { ctx.expireFields(1, ctx.now) }
func hexpireatCommand(ctx *commandContext)  { ctx.expireFields(1000, 0) }
func hpexpireatCommand(ctx *commandContext) { ctx.expireFields(1, 0) }

// expireFields executes the commands of the HEXPIRE family. Their time is in units of unit ms and counts from base.
func (ctx *commandContext) expireFields(unit, base int64) {
	key := ctx.args[1]
	h, ref, ok := ctx.hash(key)
	if !ok {
		return
	}
	at, ok := ctx.fieldDeadline(ctx.args[2], unit, base)
	if !ok {
		return
	}
	var o expireOptions
	from := 3
	if o.parse(ctx.args[from:from+1]) == "" {
		from++
	}
	list, ok := ctx.fieldList(from, errNumFieldsExpire)
	if !ok {
		return
	}
	ctx.out.Array(len(list))
	n := 0
	for _, field := range list {
		result := ctx.expireField(&h, field, at, o)
		if result > fieldRefused {
			n++
		}
		ctx.out.Int(int64(result))
	}
	if n > 0 {
		ctx.changedFields(key, h, ref, n, ctx.expireEvent(at))
	}
}

// expireField sets the deadline of a field, or deletes the field if the time has passed. It returns the answer for the
// field.
func (ctx *commandContext) expireField(h *value.Hash, field []byte, at int64, o expireOptions) int {
	old, found := h.Deadline(field)
	switch {
	case !found:
		return fieldMissing
	case !o.allow(old, at):
		return fieldRefused
	case ctx.hasPassed(at):
		h.Delete(field)
		return fieldDeleted
	}
	h.SetDeadline(field, at)
	return fieldDone
}

// expireEvent returns the event of fields whose deadline was set.
func (ctx *commandContext) expireEvent(at int64) string {
	if ctx.hasPassed(at) {
		return "hdel"
	}
	return "hexpire"
}

// changedFields stores the hash h, which hash returned with ref, after n changes, and publishes events.
func (ctx *commandContext) changedFields(key []byte, h value.Hash, ref keyspace.Ref, n int, events ...string) {
	ctx.db.PutHash(key, h, ref.Deadline())
	ctx.touchedN(key, n)
	for _, event := range events {
		ctx.event(EventHash, event, key)
	}
	ctx.emptied(key, h.Len())
}

func hpersistCommand(ctx *commandContext) {
	key := ctx.args[1]
	h, ref, list, ok := ctx.fieldsOf(key)
	if !ok {
		return
	}
	changed := false
	for _, field := range list {
		switch at, found := h.Deadline(field); {
		case !found:
			ctx.out.Int(fieldMissing)
		case at == 0:
			ctx.out.Int(fieldNever)
		default:
			h.SetDeadline(field, 0)
			changed = true
			ctx.out.Int(fieldDone)
		}
	}
	if changed {
		ctx.changedFields(key, h, ref, 1, "hpersist")
	}
}

func httlCommand(ctx *commandContext) {
	ctx.answerFieldDeadlines(func(at int64) int64 { return (ctx.remainingTTL(at) + 999) / 1000 })
}

func hpttlCommand(ctx *commandContext) { ctx.answerFieldDeadlines(ctx.remainingTTL) }

func hexpiretimeCommand(ctx *commandContext) {
	ctx.answerFieldDeadlines(func(at int64) int64 { return (at + 999) / 1000 })
}

func hpexpiretimeCommand(ctx *commandContext) {
	ctx.answerFieldDeadlines(func(at int64) int64 { return at })
}

// answerFieldDeadlines answers with show(deadline) for each field.
func (ctx *commandContext) answerFieldDeadlines(show func(at int64) int64) {
	h, ref, list, ok := ctx.fieldsOf(ctx.args[1])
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
			ctx.out.Int(fieldMissing)
		case at == 0:
			ctx.out.Int(fieldNever)
		default:
			ctx.out.Int(show(at))
		}
	}
}
