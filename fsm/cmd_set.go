package fsm

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
)

func setCommands() []*command.Spec {
	const (
		w = command.Write
		r = command.ReadOnly
		f = command.Fast
	)
	read := command.OneKey(command.RO | command.Access)
	look := command.OneKey(command.RO)
	order, chance := []string{"nondeterministic_output_order"}, []string{"nondeterministic_output"}
	const each = "O(N) for N members named or returned"
	return []*command.Spec{
		{Name: "sadd", Usage: "key member [member ...]", Group: "set", Since: "1.0.0", Complexity: each,
			Summary: "Add members to a set, and return the number of new ones", Flags: w | command.DenyOOM | f,
			Keys: command.OneKey(command.RW | command.Insert), Handler: handler(saddCommand), Replicate: replicator(asIs)},
		{Name: "srem", Usage: "key member [member ...]", Group: "set", Since: "1.0.0", Complexity: each,
			Summary: "Remove members from a set", Flags: w | f,
			Keys: command.OneKey(command.RW | command.Delete), Handler: handler(sremCommand), Replicate: replicator(asIs)},
		{Name: "smove", Usage: "source destination member", Group: "set", Since: "1.0.0", Complexity: "O(1)",
			Summary: "Move a member from one set to another", Flags: w | f,
			Keys:    command.Keys(command.OneKey(command.RW|command.Access|command.Delete), command.KeyAt(2, command.RW|command.Insert)),
			Handler: handler(smoveCommand), Replicate: replicator(asIs)},
		{Name: "spop", Usage: "key [count]", Group: "set", Since: "1.0.0", Complexity: each, Tips: chance,
			Summary: "Remove and return random members", Flags: w | f,
			Keys: command.OneKey(command.RW | command.Access | command.Delete), Handler: handler(spopCommand),
			Replicate: replicator(byHandler)},
		{Name: "srandmember", Usage: "key [count]", Group: "set", Since: "1.0.0", Complexity: each, Tips: chance,
			Summary: "Return random members", Flags: r, Keys: read, Handler: handler(srandmemberCommand),
			Differs: "A count below -16777216 is out of range, so that the reply cannot take any amount of memory."},
		{Name: "scard", Usage: "key", Group: "set", Since: "1.0.0", Complexity: "O(1)",
			Summary: "Return the number of members", Flags: r | f, Keys: look, Handler: handler(scardCommand)},
		{Name: "sismember", Usage: "key member", Group: "set", Since: "1.0.0", Complexity: "O(1)",
			Summary: "Check whether a set has a member", Flags: r | f, Keys: look, Handler: handler(sismemberCommand)},
		{Name: "smismember", Usage: "key member [member ...]", Group: "set", Since: "6.2.0", Complexity: each,
			Summary: "Check which of several members a set has", Flags: r | f, Keys: read, Handler: handler(smismemberCommand)},
		{Name: "smembers", Usage: "key", Group: "set", Since: "1.0.0", Complexity: each, Tips: order,
			Summary: "Return all members", Flags: r, Keys: read, Handler: handler(smembersCommand)},
		{Name: "sscan", Usage: "key cursor [MATCH pattern] [COUNT count]", Group: "set", Since: "2.8.0",
			Complexity: "O(1) for a call, O(N) for all N members", Flags: r, Keys: read, Tips: chance,
			Summary: "Iterate over the members of a set",
			Handler: handler(sscanCommand),
			Differs: "Cursors are valid on all nodes, and after a restart. An empty cursor, or one with a sign, is an error: `ERR invalid cursor`."},
	}
}

func saddCommand(ctx *commandContext) {
	key := ctx.args[1]
	s, ref, ok := ctx.set(key)
	if !ok {
		return
	}
	added := 0
	for _, member := range ctx.args[2:] {
		if s.Add(value.Text(member)) {
			added++
		}
	}
	if added > 0 {
		ctx.db.PutSet(key, s, ref.Deadline())
		ctx.touchedN(key, added)
		ctx.event(EventSet, "sadd", key)
	}
	ctx.out.Int(int64(added))
}

func sremCommand(ctx *commandContext) {
	key := ctx.args[1]
	s, ref, ok := ctx.set(key)
	if !ok {
		return
	}
	removed := 0
	if ref.Found() {
		for _, member := range ctx.args[2:] {
			if s.Remove(value.Text(member)) {
				removed++
			}
		}
	}
	if removed > 0 {
		ctx.db.PutSet(key, s, ref.Deadline())
		ctx.touchedN(key, removed)
		ctx.event(EventSet, "srem", key)
		ctx.emptied(key, s.Len())
	}
	ctx.out.Int(int64(removed))
}

func smoveCommand(ctx *commandContext) {
	from, to, member := ctx.args[1], ctx.args[2], value.Text(ctx.args[3])
	source, ref, ok := ctx.set(from)
	if !ok {
		return
	}
	if !ref.Found() {
		ctx.out.Int(0)
		return
	}
	_, into, ok := ctx.set(to)
	switch {
	case !ok:
		return
	case !source.Has(member):
		ctx.out.Int(0)
		return
	case into.Found() && into.Same(ref):
		ctx.out.Int(1)
		return
	}
	source.Remove(member)
	ctx.db.PutSet(from, source, ref.Deadline())
	ctx.touched(from)
	ctx.event(EventSet, "srem", from)
	ctx.emptied(from, source.Len())
	if target, into, _ := ctx.setAt(ctx.lookupTyped(to, keyspace.TypeSet)); target.Add(member) {
		ctx.db.PutSet(to, target, into.Deadline())
		ctx.touched(to)
		ctx.event(EventSet, "sadd", to)
	}
	ctx.out.Int(1)
}

func scardCommand(ctx *commandContext) {
	s, ref, ok := ctx.set(ctx.args[1])
	switch {
	case !ok:
	case !ref.Found():
		ctx.out.Int(0)
	default:
		ctx.out.Int(int64(s.Len()))
	}
}

func sismemberCommand(ctx *commandContext)  { ctx.areMembers(func(int) {}) }
func smismemberCommand(ctx *commandContext) { ctx.areMembers(ctx.out.Array) }

// areMembers answers for each member whether it is in the set. It calls announce with their number first.
func (ctx *commandContext) areMembers(announce func(n int)) {
	s, ref, ok := ctx.set(ctx.args[1])
	if !ok {
		return
	}
	announce(len(ctx.args) - 2)
	for _, member := range ctx.args[2:] {
		if ref.Found() && s.Has(value.Text(member)) {
			ctx.out.Int(1)
		} else {
			ctx.out.Int(0)
		}
	}
}

func smembersCommand(ctx *commandContext) {
	s, ref, ok := ctx.set(ctx.args[1])
	switch {
	case !ok:
	case !ref.Found():
		ctx.out.Set(0)
	default:
		ctx.spendElements(ref, s.Len(), s.Len(), workVisit)
		ctx.out.Set(s.Len())
		ctx.showSet(&s)
	}
}

// showSet answers with the members of a set. The caller has begun the answer.
func (ctx *commandContext) showSet(s *value.Set) {
	s.Each(func(v value.Value) bool {
		ctx.out.Bulk(v.Bytes(ctx.digits[:]))
		return true
	})
}

func sscanCommand(ctx *commandContext) {
	ctx.scanValue(func(key []byte) (scanner, bool, bool) {
		s, ref, ok := ctx.set(key)
		return func(cursor uint32, count int, show func(value.Value, ...value.Value)) uint32 {
			return s.Scan(cursor, count, func(member value.Value) { show(member) })
		}, ref.Found(), ok
	})
}

// set looks up a set, for reading or writing as the command does. For a key that does not exist it returns a new set to a
// command that writes. If the key has another type, set answers with an error and ok is false.
func (ctx *commandContext) set(key []byte) (s value.Set, ref keyspace.Ref, ok bool) {
	s, ref, ok = ctx.setAt(ctx.lookupTyped(key, keyspace.TypeSet))
	ctx.spendLookups(s.Small())
	return s, ref, ok
}

// sourceSet is like set, for a key that the command only reads.
func (ctx *commandContext) sourceSet(key []byte) (s value.Set, ref keyspace.Ref, ok bool) {
	return ctx.setAt(ctx.lookupTypedForRead(key, keyspace.TypeSet))
}

func (ctx *commandContext) setAt(ref keyspace.Ref, found, ok bool) (value.Set, keyspace.Ref, bool) {
	var s value.Set
	switch limit := ctx.state.parameters.limits.Intset; {
	case !ok:
	case found:
		s = ctx.db.SetAt(ref, limit)
	case ctx.writing:
		s = value.NewSet(ctx.db.Memory(), limit)
	}
	return s, ref, ok
}
