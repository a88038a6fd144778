package set

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
)

func setCommands() []*command.Spec {
	const (
		write    = command.Write
		readOnly = command.ReadOnly
		fast     = command.Fast
	)
	readsValue := command.OneKey(command.RO | command.Access)
	readsMetadata := command.OneKey(command.RO)
	unordered := []string{"nondeterministic_output_order"}
	nondeterministic := []string{"nondeterministic_output"}
	const perMember = "O(N) for N members named or returned"
	return []*command.Spec{
		{Name: "sadd", Usage: "key member [member ...]", Group: "set", Since: "1.0.0", Complexity: perMember,
			Summary: "Add members to a set, and return the number of new ones", Flags: write | command.DenyOOM | fast,
			Keys: command.OneKey(command.RW | command.Insert), Handler: call.Handler(saddCommand), Replicate: call.Replicator(call.AsIs)},
		{Name: "srem", Usage: "key member [member ...]", Group: "set", Since: "1.0.0", Complexity: perMember,
			Summary: "Remove members from a set", Flags: write | fast,
			Keys: command.OneKey(command.RW | command.Delete), Handler: call.Handler(sremCommand), Replicate: call.Replicator(call.AsIs)},
		{Name: "smove", Usage: "source destination member", Group: "set", Since: "1.0.0", Complexity: "O(1)",
			Hooks:   call.GroupHooks{StandIn: standInForSmove},
			Summary: "Move a member from one set to another", Flags: write | fast,
			Keys:    command.Keys(command.OneKey(command.RW|command.Access|command.Delete), command.KeyAt(2, command.RW|command.Insert)),
			Handler: call.Handler(smoveCommand), Replicate: call.Replicator(call.AsIs)},
		{Name: "spop", Usage: "key [count]", Group: "set", Since: "1.0.0", Complexity: perMember, Tips: nondeterministic,
			Summary: "Remove and return random members", Flags: write | fast | command.Amplifies,
			Keys: command.OneKey(command.RW | command.Access | command.Delete), Handler: call.Handler(spopCommand),
			Replicate: call.Replicator(call.ByHandler)},
		{Name: "srandmember", Usage: "key [count]", Group: "set", Since: "1.0.0", Complexity: perMember, Tips: nondeterministic,
			Summary: "Return random members", Flags: readOnly, Keys: readsValue, Handler: call.Handler(srandmemberCommand),
			Differs: "A count below -16777216 is out of range, so that the reply cannot use unbounded memory."},
		{Name: "scard", Usage: "key", Group: "set", Since: "1.0.0", Complexity: "O(1)",
			Summary: "Return the number of members", Flags: readOnly | fast, Keys: readsMetadata, Handler: call.Handler(scardCommand)},
		{Name: "sismember", Usage: "key member", Group: "set", Since: "1.0.0", Complexity: "O(1)",
			Summary: "Check whether a set has a member", Flags: readOnly | fast, Keys: readsMetadata,
			Handler: call.Handler(sismemberCommand)},
		{Name: "smismember", Usage: "key member [member ...]", Group: "set", Since: "6.2.0", Complexity: perMember,
			Summary: "Check which of several members a set has", Flags: readOnly | fast, Keys: readsValue,
			Handler: call.Handler(smismemberCommand)},
		{Name: "smembers", Usage: "key", Group: "set", Since: "1.0.0", Complexity: perMember, Tips: unordered,
			Summary: "Return all members", Flags: readOnly, Keys: readsValue, Handler: call.Handler(smembersCommand)},
		{Name: "sscan", Usage: "key cursor [MATCH pattern] [COUNT count]", Group: "set", Since: "2.8.0",
			Complexity: "O(1) for a call, O(N) for all N members", Flags: readOnly, Keys: readsValue, Tips: nondeterministic,
			Summary: "Iterate over the members of a set",
			Handler: call.Handler(sscanCommand),
			Differs: "Cursors are valid on all nodes and across restarts. An empty or signed cursor returns `ERR invalid cursor`."},
	}
}

func saddCommand(ctx *call.Context) {
	key := ctx.Args[1]
	s, ref, ok := lookupSet(ctx, key)
	if !ok {
		return
	}
	added := 0
	converted := s.Reserve(ctx.Args[2:])
	for _, member := range ctx.Args[2:] {
		spendSearches(ctx, &s, 1)
		isNew := s.Add(value.Text(member))
		if isNew {
			added++
		}
	}
	if added > 0 {
		ctx.DB.PutSet(key, s, ref.Deadline())
		ctx.TouchedN(key, added)
		ctx.Event(call.EventSet, "sadd", key)
	} else if converted {
		ctx.DB.PutSet(key, s, ref.Deadline())
		ctx.ChangesInPlace(key)
	}
	ctx.Out.Int(int64(added))
}

func sremCommand(ctx *call.Context) {
	key := ctx.Args[1]
	s, ref, ok := lookupSet(ctx, key)
	if !ok {
		return
	}
	removed := 0
	if ref.Found() {
		for _, member := range ctx.Args[2:] {
			spendSearches(ctx, &s, 1)
			existed := s.Remove(value.Text(member))
			if existed {
				removed++
			}
		}
	}
	if removed > 0 {
		ctx.DB.PutSet(key, s, ref.Deadline())
		ctx.TouchedN(key, removed)
		ctx.Event(call.EventSet, "srem", key)
		ctx.NotifyIfEmpty(key, s.Len())
	}
	ctx.Out.Int(int64(removed))
}

func smoveCommand(ctx *call.Context) {
	from := ctx.Args[1]
	to := ctx.Args[2]
	member := value.Text(ctx.Args[3])
	source, ref, ok := lookupSet(ctx, from)
	if !ok {
		return
	}
	if !ref.Found() {
		ctx.Out.Int(0)
		return
	}
	target, targetRef, ok := lookupSet(ctx, to)
	if !ok {
		return
	}
	spendSearches(ctx, &source, 2)
	spendSearches(ctx, &target, 1)
	ctx.UseMemory(int64(member.Len())) // the target's copy is made before the source's is freed
	switch {
	case !source.Has(member):
		ctx.Out.Int(0)
		return
	case targetRef.Found() && targetRef.Same(ref):
		ctx.Out.Int(1)
		return
	}
	source.Remove(member)
	ctx.DB.PutSet(from, source, ref.Deadline())
	ctx.Touched(from)
	ctx.Event(call.EventSet, "srem", from)
	ctx.NotifyIfEmpty(from, source.Len())
	addMoved(ctx)
	if ctx.Result.Effects.Wanted {
		ctx.Effect("SREM", from, ctx.Args[3])
		ctx.Effect("SADD", to, ctx.Args[3])
	}
	ctx.Out.Int(1)
}

// standInForSmove is the call.GroupHooks.StandIn of SMOVE. A stand-in has the member if the set has it, and one other member if the set has any.
func standInForSmove(ctx *call.Context, arg int, ref keyspace.Ref) [][]byte {
	if ref.Type() != keyspace.TypeSet {
		return nil
	}
	s, _, _ := setAt(ctx, ref, true, true)
	member := ctx.Args[3]
	words, others := [][]byte{[]byte("SADD"), ctx.Args[arg]}, s.Len()
	if s.Has(value.Text(member)) {
		words = append(words, member)
		others--
	}
	switch {
	case others == 0:
		return words
	case len(member) == 0:
		return append(words, []byte("-"))
	}
	return append(words, nil)
}

// addMoved adds the member of SMOVE to the destination.
func addMoved(ctx *call.Context) {
	key := ctx.Args[2]
	ref, found, ok := ctx.LookupTyped(key, keyspace.TypeSet)
	s, ref, _ := setAt(ctx, ref, found, ok)
	if !found {
		s.Reserve(ctx.Args[3:])
	}
	isNew := s.Add(value.Text(ctx.Args[3]))
	if !isNew {
		return
	}
	ctx.DB.PutSet(key, s, ref.Deadline())
	ctx.Touched(key)
	ctx.Event(call.EventSet, "sadd", key)
	if s.IsListpack() && ctx.Parameters.Limits.Intset == 0 {
		ctx.Result.Effects.Incomplete = true // with this limit, SADD converts an intset to a hash table instead
	}
}

func scardCommand(ctx *call.Context) {
	s, ref, ok := lookupSet(ctx, ctx.Args[1])
	switch {
	case !ok:
	case !ref.Found():
		ctx.Out.Int(0)
	default:
		ctx.Out.Int(int64(s.Len()))
	}
}

func sismemberCommand(ctx *call.Context)  { areMembers(ctx, func(int) {}) }
func smismemberCommand(ctx *call.Context) { areMembers(ctx, ctx.Out.Array) }

// areMembers replies, for each member in the arguments, whether it is in the set. First it calls announce with the number of these members,
// so that SMISMEMBER can begin its array.
func areMembers(ctx *call.Context, announce func(n int)) {
	s, ref, ok := lookupSet(ctx, ctx.Args[1])
	if !ok {
		return
	}
	spendSearches(ctx, &s, len(ctx.Args)-2)
	announce(len(ctx.Args) - 2)
	for _, member := range ctx.Args[2:] {
		if ref.Found() && s.Has(value.Text(member)) {
			ctx.Out.Int(1)
		} else {
			ctx.Out.Int(0)
		}
	}
}

func smembersCommand(ctx *call.Context) {
	s, ref, ok := lookupSet(ctx, ctx.Args[1])
	switch {
	case !ok:
	case !ref.Found():
		ctx.Out.Set(0)
	default:
		ctx.SpendElements(ref, s.Len(), s.Len(), call.WorkVisit)
		ctx.Out.Set(s.Len())
		showSet(ctx, &s)
	}
}

// showSet replies with the members of a set. The caller has begun the reply.
func showSet(ctx *call.Context, s *value.Set) {
	s.Each(func(v value.Value) bool {
		ctx.Out.Bulk(v.Bytes(ctx.Digits[:]))
		return true
	})
}

func sscanCommand(ctx *call.Context) {
	ctx.ScanValue(func(key []byte) (call.Scanner, bool, bool) {
		s, ref, ok := lookupSet(ctx, key)
		return func(cursor uint32, count int, show func(value.Value, ...value.Value)) uint32 {
			return s.Scan(cursor, count, func(member value.Value) { show(member) })
		}, ref.Found(), ok
	})
}

// lookupSet looks up a set, for reading or writing depending on the command. If the key does not exist, a write command gets a
// new set. If the key has another type, lookupSet replies with an error and ok is false.
func lookupSet(ctx *call.Context, key []byte) (s value.Set, ref keyspace.Ref, ok bool) {
	ref, found, ok := ctx.LookupTyped(key, keyspace.TypeSet)
	s, ref, ok = setAt(ctx, ref, found, ok)
	if !s.IsListpack() { // for a listpack, spendSearches counts the work
		ctx.SpendLookups(s.Small())
	}
	return s, ref, ok
}

// sourceSet is like lookupSet, for a key that the command only reads.
func sourceSet(ctx *call.Context, key []byte) (s value.Set, ref keyspace.Ref, ok bool) {
	ref, found, ok := ctx.LookupTypedForRead(key, keyspace.TypeSet)
	return setAt(ctx, ref, found, ok)
}

func setAt(ctx *call.Context, ref keyspace.Ref, found, ok bool) (value.Set, keyspace.Ref, bool) {
	var s value.Set
	switch limit := ctx.Parameters.Limits.Intset; {
	case !ok:
	case found:
		s = ctx.DB.SetAt(ref, limit)
	case ctx.Writing:
		s = value.NewSet(ctx.DB.Memory(), limit)
	}
	s.UseLimits(ctx.Parameters.Limits.Set)
	return s, ref, ok
}

// spendSearches counts the work of finding, adding or removing n members of a listpack. Each such operation reads the whole listpack. It
// counts nothing for the other encodings. Although it may stop the command, it is safe to call between changes, because changes to a
// listpack have no effect until the set is stored.
func spendSearches(ctx *call.Context, s *value.Set, n int) {
	const membersPerUnit = 3
	if s.IsListpack() {
		ctx.Spend(int64(n) * int64(s.Len()/membersPerUnit+len(s.Small())/call.BytesPerUnit))
	}
}
