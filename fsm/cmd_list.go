package fsm

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/value/number"
)

func listCommands() []*command.Spec {
	const (
		w = command.Write | command.DenyOOM
		f = command.Write | command.Fast
		r = command.ReadOnly
	)
	read := command.OneKey(command.RO | command.Access)
	insert := command.OneKey(command.RW | command.Insert)
	remove := command.OneKey(command.RW | command.Delete)
	pop := command.OneKey(command.RW | command.Access | command.Delete)
	const each, walk = "O(N) for N elements pushed", "O(N) for N elements passed or returned"
	return []*command.Spec{
		{Name: "lpush", Usage: "key element [element ...]", Group: "list", Since: "1.0.0", Complexity: each,
			Summary: "Add elements to the head of a list", Flags: w | f, Keys: insert, Handler: handler(lpushCommand),
			Replicate: replicator(asIs)},
		{Name: "rpush", Usage: "key element [element ...]", Group: "list", Since: "1.0.0", Complexity: each,
			Summary: "Add elements to the tail of a list", Flags: w | f, Keys: insert, Handler: handler(rpushCommand),
			Replicate: replicator(asIs)},
		{Name: "lpushx", Usage: "key element [element ...]", Group: "list", Since: "2.2.0", Complexity: each,
			Summary: "Add elements to the head of a list, if it exists", Flags: w | f, Keys: insert, Handler: handler(lpushxCommand),
			Replicate: replicator(asIs)},
		{Name: "rpushx", Usage: "key element [element ...]", Group: "list", Since: "2.2.0", Complexity: each,
			Summary: "Add elements to the tail of a list, if it exists", Flags: w | f, Keys: insert, Handler: handler(rpushxCommand),
			Replicate: replicator(asIs)},
		{Name: "lpop", Usage: "key [count]", Group: "list", Since: "1.0.0", Complexity: walk,
			Summary: "Remove and return elements from the head of a list", Flags: f, Keys: pop, Handler: handler(lpopCommand),
			Replicate: replicator(asIs)},
		{Name: "rpop", Usage: "key [count]", Group: "list", Since: "1.0.0", Complexity: walk,
			Summary: "Remove and return elements from the tail of a list", Flags: f, Keys: pop, Handler: handler(rpopCommand),
			Replicate: replicator(asIs)},
		{Name: "lmpop", Usage: "numkeys key [key ...] <LEFT | RIGHT> [COUNT count]", Group: "list", Since: "7.0.0",
			Complexity: "O(N+M) for N keys and M elements returned", Summary: "Remove and return elements of the first list that exists",
			Flags: command.Write, Keys: command.KeyNum(1, command.RW|command.Access|command.Delete), Handler: handler(lmpopCommand),
			Replicate: replicator(asMultiPop)},
		{Name: "llen", Usage: "key", Group: "list", Since: "1.0.0", Complexity: "O(1)", Summary: "Return the number of elements",
			Flags: r | command.Fast, Keys: command.OneKey(command.RO), Handler: handler(llenCommand)},
		{Name: "lrange", Usage: "key start stop", Group: "list", Since: "1.0.0", Complexity: "O(log N + M) for M elements of N",
			Summary: "Return a range of elements", Flags: r, Keys: read, Handler: handler(lrangeCommand)},
		{Name: "lindex", Usage: "key index", Group: "list", Since: "1.0.0", Complexity: "O(log N) for N elements",
			Summary: "Return an element by its index; negative indexes count from the tail", Flags: r, Keys: read, Handler: handler(lindexCommand)},
		{Name: "lpos", Usage: "key element [RANK rank] [COUNT num-matches] [MAXLEN len]", Group: "list", Since: "6.0.6",
			Complexity: walk, Summary: "Return the indexes of elements with a value", Flags: r, Keys: read, Handler: handler(lposCommand)},
		{Name: "lset", Usage: "key index element", Group: "list", Since: "1.0.0", Complexity: "O(log N) for N elements",
			Summary: "Replace the element at an index", Flags: w, Keys: command.OneKey(command.RW | command.Update), Handler: handler(lsetCommand),
			Replicate: replicator(asIs)},
		{Name: "linsert", Usage: "key <BEFORE | AFTER> pivot element", Group: "list", Since: "2.2.0", Complexity: walk,
			Summary: "Insert an element before or after the first one with a value", Flags: w, Keys: insert, Handler: handler(linsertCommand),
			Replicate: replicator(asIs)},
		{Name: "lrem", Usage: "key count element", Group: "list", Since: "1.0.0", Complexity: walk,
			Summary: "Remove elements with a value: the first ones, the last ones or all", Flags: command.Write, Keys: remove,
			Handler: handler(lremCommand), Replicate: replicator(asIs)},
		{Name: "ltrim", Usage: "key start stop", Group: "list", Since: "1.0.0", Complexity: "O(N) for N elements removed",
			Summary: "Remove all elements outside a range", Flags: command.Write, Keys: remove, Handler: handler(ltrimCommand),
			Replicate: replicator(asIs)},
		{Name: "lmove", Usage: "source destination wherefrom=<LEFT | RIGHT> whereto=<LEFT | RIGHT>", Group: "list", Since: "6.2.0",
			Complexity: "O(1)", Summary: "Move an element from one end of a list to one end of another, and return it", Flags: w,
			Keys: command.Keys(pop, command.KeyAt(2, command.RW|command.Insert)), Handler: handler(lmoveCommand),
			Replicate: replicator(asIs)},
		{Name: "rpoplpush", Usage: "source destination", Group: "list", Since: "1.2.0", Complexity: "O(1)", Deprecated: "6.2.0",
			ReplacedBy: "`LMOVE` with the `RIGHT` and `LEFT` arguments",
			Summary:    "Move the last element of a list to the head of another, and return it", Flags: w,
			Keys: command.Keys(pop, command.KeyAt(2, command.RW|command.Insert)), Handler: handler(rpoplpushCommand),
			Replicate: replicator(asIs)},
	}
}

func lpushCommand(ctx *commandContext)  { ctx.push(true, false) }
func rpushCommand(ctx *commandContext)  { ctx.push(false, false) }
func lpushxCommand(ctx *commandContext) { ctx.push(true, true) }
func rpushxCommand(ctx *commandContext) { ctx.push(false, true) }

func (ctx *commandContext) push(front, mustExist bool) {
	key := ctx.args[1]
	l, ref, ok := ctx.list(key)
	if !ok {
		return
	}
	if mustExist && !ref.Found() {
		ctx.out.Int(0)
		return
	}
	ctx.spendBytes(l.BytesAround(0) + l.BytesAround(l.Len()-1))
	for _, v := range ctx.args[2:] {
		l.Push(v, front)
	}
	ctx.db.PutList(key, l, ref.Deadline())
	ctx.touchedN(key, len(ctx.args)-2)
	ctx.event(EventList, pushEvent(front), key)
	ctx.out.Int(int64(l.Len()))
}

func lpopCommand(ctx *commandContext) { ctx.pop(true) }
func rpopCommand(ctx *commandContext) { ctx.pop(false) }

func (ctx *commandContext) pop(front bool) {
	switch len(ctx.args) {
	case 2:
		if popped, ok := ctx.popList(ctx.args[1], front, 1, func(int) {}); ok && !popped {
			ctx.out.Null()
		}
		return
	case 3:
	default:
		ctx.out.Error(errArity(ctx.name()))
		return
	}
	count, ok := ctx.atLeast(0, ctx.args[2], errNotPositive)
	if !ok {
		return
	}
	if count == 0 { // nothing is removed, and the key does not count as changed
		if _, ref, ok := ctx.list(ctx.args[1]); ok && ref.Found() {
			ctx.out.Array(0)
		} else if ok {
			ctx.out.NullArray()
		}
		return
	}
	if popped, ok := ctx.popList(ctx.args[1], front, count, ctx.out.Array); ok && !popped {
		ctx.out.NullArray()
	}
}

// atLeast parses an integer that must not be less than a bound, or answers with text.
func (ctx *commandContext) atLeast(least int64, arg []byte, text string) (int, bool) {
	n, ok := number.ParseInt(arg)
	if !ok || n < least {
		ctx.out.Error(text)
		return 0, false
	}
	return int(n), true
}

// side parses LEFT or RIGHT, or answers with an error.
func (ctx *commandContext) side(arg []byte) (front, ok bool) {
	switch {
	case command.IsWord(arg, "LEFT"):
		return true, true
	case command.IsWord(arg, "RIGHT"):
		return false, true
	}
	ctx.out.Error(errSyntax)
	return false, false
}

// multiPop are the arguments of LMPOP and BLMPOP.
type multiPop struct {
	keys  [][]byte
	front bool
	count int
}

// parseMultiPop parses the arguments from numkeys on, or answers with an error.
func (ctx *commandContext) parseMultiPop(args [][]byte) (p multiPop, ok bool) {
	n, ok := ctx.atLeast(1, args[0], errNumKeys)
	if !ok {
		return p, false
	}
	if n >= len(args)-1 {
		ctx.out.Error(errSyntax)
		return p, false
	}
	p.keys, p.count = args[1:n+1], 1
	if p.front, ok = ctx.side(args[n+1]); !ok {
		return p, false
	}
	switch options := args[n+2:]; {
	case len(options) == 0:
		return p, true
	case len(options) < 2 || !command.IsWord(options[0], "COUNT"):
		ctx.out.Error(errSyntax)
		return p, false
	default:
		if p.count, ok = ctx.atLeast(1, options[1], errCount); ok && len(options) > 2 {
			ctx.out.Error(errSyntax)
			ok = false
		}
		return p, ok
	}
}

// popFirst is popList of the first key that has a list. The answer begins with the key.
func (ctx *commandContext) popFirst(p multiPop) (popped, ok bool) {
	for _, key := range p.keys {
		popped, ok = ctx.popList(key, p.front, p.count, func(n int) {
			ctx.out.Array(2)
			ctx.out.Bulk(key)
			ctx.out.Array(n)
		})
		if popped || !ok {
			return popped, ok
		}
	}
	return false, true
}

func lmpopCommand(ctx *commandContext) {
	p, ok := ctx.parseMultiPop(ctx.args[1:])
	if !ok {
		return
	}
	if popped, ok := ctx.popFirst(p); ok && !popped {
		ctx.out.NullArray()
	}
}

func lmoveCommand(ctx *commandContext) {
	fromFront, ok := ctx.side(ctx.args[3])
	if !ok {
		return
	}
	if toFront, ok := ctx.side(ctx.args[4]); ok {
		ctx.move(fromFront, toFront)
	}
}

func rpoplpushCommand(ctx *commandContext) { ctx.move(false, true) }

func (ctx *commandContext) move(fromFront, toFront bool) {
	if moved, ok := ctx.moveList(ctx.args[1], ctx.args[2], fromFront, toFront); ok && !moved {
		ctx.out.Null()
	}
}

// list looks up a list, for reading or writing as the command does. For a key that does not exist it returns a new list to a
// command that writes. If the key has another type, list answers with an error and ok is false.
func (ctx *commandContext) list(key []byte) (l value.List, ref keyspace.Ref, ok bool) {
	ref, found, ok := ctx.lookupTyped(key, keyspace.TypeList)
	switch limits := ctx.state.parameters.limits.List; {
	case !ok:
	case found:
		l = ctx.db.ListAt(ref, limits)
	case ctx.writing:
		l = value.NewList(ctx.db.Memory(), limits)
	}
	return l, ref, ok
}

// pushEvent returns the name of the keyspace event of a push at an end of a list.
func pushEvent(front bool) string {
	if front {
		return "lpush"
	}
	return "rpush"
}

// popEvent returns the name of the keyspace event of a pop from an end of a list.
func popEvent(front bool) string {
	if front {
		return "lpop"
	}
	return "rpop"
}

// popList removes up to count elements from the front of the list at key, or from its back, and answers with them. It calls
// announce with their number first. If the key does not exist, it does nothing and popped is false. If the key has another
// type, it answers with an error and ok is false.
func (ctx *commandContext) popList(key []byte, front bool, count int, announce func(n int)) (popped, ok bool) {
	l, ref, ok := ctx.list(key)
	if !ok || !ref.Found() {
		return false, ok
	}
	size := l.Len()
	n := min(count, size)
	first := size - 1
	if front {
		first = 0
	}
	ctx.spendBytes(l.BytesAround(first))
	ctx.spendElements(ref, n, size, workVisit)
	announce(n)
	left := n
	l.Each(first, !front, func(v value.Value) bool {
		ctx.out.Bulk(ctx.long(v.Bytes(ctx.digits[:])))
		left--
		return left > 0
	})
	ctx.dropEnd(key, l, ref, front, n)
	return true, true
}

// dropEnd removes n elements from an end of the list l, which list returned with ref.
func (ctx *commandContext) dropEnd(key []byte, l value.List, ref keyspace.Ref, front bool, n int) {
	if front {
		l.Delete(0, n)
	} else {
		l.Delete(l.Len()-n, n)
	}
	ctx.db.PutList(key, l, ref.Deadline())
	ctx.touchedN(key, n)
	ctx.event(EventList, popEvent(front), key)
	ctx.emptied(key, l.Len())
}

// moveList moves an element from an end of one list to an end of another, or of the same, and answers with it. moved and ok
// are like the results of popList.
func (ctx *commandContext) moveList(from, to []byte, fromFront, toFront bool) (moved, ok bool) {
	l, ref, ok := ctx.list(from)
	if !ok || !ref.Found() {
		return false, ok
	}
	target, into, ok := ctx.list(to)
	if !ok {
		return false, false
	}
	at := l.Len() - 1
	if fromFront {
		at = 0
	}
	v, _ := l.At(at)
	ctx.spendBytes(l.BytesAround(at) + 2*v.Len())
	ctx.spendBytes(target.BytesAround(0) + target.BytesAround(target.Len()-1))
	ctx.scratch = v.AppendValue(ctx.scratch[:0])
	ctx.out.Bulk(ctx.scratch)
	if into.Found() && into.Same(ref) {
		l.Delete(at, 1)
		l.Push(ctx.scratch, toFront)
		ctx.db.PutList(from, l, ref.Deadline())
	} else {
		target.Push(ctx.scratch, toFront)
		ctx.db.PutList(to, target, into.Deadline())
		l, ref, _ = ctx.list(from)
		l.Delete(at, 1)
		ctx.db.PutList(from, l, ref.Deadline())
	}
	ctx.touched(to)
	ctx.event(EventList, pushEvent(toFront), to)
	ctx.touchedN(from, 0)
	ctx.event(EventList, popEvent(fromFront), from)
	ctx.emptied(from, l.Len())
	return true, true
}
