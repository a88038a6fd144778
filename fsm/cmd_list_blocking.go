package fsm

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/reply"
)

func listBlockingCommands() []*command.Spec {
	const (
		w    = command.Write | command.Blocking
		own  = w | command.NoScript
		adds = own | command.DenyOOM
	)
	const each = "O(N) where N is the number of provided keys."
	pop := command.RW | command.Access | command.Delete
	move := command.Keys(command.OneKey(pop), command.KeyAt(2, command.RW|command.Insert))
	return []*command.Spec{
		{Name: "blpop", Usage: "key [key ...] timeout", Group: "list", Since: "2.0.0", Complexity: each,
			Summary: "Remove and return the first element of the first list that exists; wait if there is none", Flags: own,
			Keys: command.KeyRange(1, -2, 1, pop), Handler: handler(blpopCommand), Replicate: asPop("LPOP")},
		{Name: "brpop", Usage: "key [key ...] timeout", Group: "list", Since: "2.0.0", Complexity: each,
			Summary: "Remove and return the last element of the first list that exists; wait if there is none", Flags: own,
			Keys: command.KeyRange(1, -2, 1, pop), Handler: handler(brpopCommand), Replicate: asPop("RPOP")},
		{Name: "blmove", Usage: "source destination wherefrom=<LEFT | RIGHT> whereto=<LEFT | RIGHT> timeout", Group: "list",
			Since: "6.2.0", Complexity: "O(1)", Summary: "Move an element from one end of a list to one end of another, and return it; wait if there is none",
			Flags: adds, Keys: move, Handler: handler(blmoveCommand), Replicate: withoutTimeout("LMOVE")},
		{Name: "brpoplpush", Usage: "source destination timeout", Group: "list", Since: "2.2.0", Complexity: "O(1)",
			Deprecated: "6.2.0", ReplacedBy: "`BLMOVE` with the `RIGHT` and `LEFT` arguments",
			Summary: "Move the last element of a list to the head of another, and return it; wait if there is none", Flags: adds,
			Keys: move, Handler: handler(brpoplpushCommand), Replicate: withoutTimeout("RPOPLPUSH")},
		{Name: "blmpop", Usage: "timeout numkeys key [key ...] <LEFT | RIGHT> [COUNT count]", Group: "list", Since: "7.0.0",
			Complexity: "O(N+M) where N is the number of provided keys and M is the number of elements returned.",
			Summary:    "Remove and return elements of the first list that exists; wait if there is none", Flags: w,
			Keys: command.KeyNum(2, pop), Handler: handler(blmpopCommand), Replicate: replicator(asMultiPop)},
	}
}

func blpopCommand(ctx *commandContext) { ctx.blockingPop(true) }
func brpopCommand(ctx *commandContext) { ctx.blockingPop(false) }

func (ctx *commandContext) blockingPop(front bool) {
	last := len(ctx.args) - 1
	timeout, ok := ctx.timeout(ctx.args[last])
	if !ok {
		return
	}
	ctx.await(wait{keys: ctx.args[1:last], typ: keyspace.TypeList, timeout: timeout, serve: func(key []byte) bool {
		popped, ok := ctx.popList(key, front, 1, func(int) {
			ctx.out.Array(2)
			ctx.out.Bulk(key)
		})
		return popped || !ok
	}})
}

func blmpopCommand(ctx *commandContext) {
	p, ok := ctx.parseMultiPop(ctx.args[2:])
	if !ok {
		return
	}
	timeout, ok := ctx.timeout(ctx.args[1])
	if !ok {
		return
	}
	ctx.await(wait{keys: p.keys, typ: keyspace.TypeList, timeout: timeout, serve: func(key []byte) bool {
		popped, ok := ctx.popFirst(multiPop{keys: [][]byte{key}, front: p.front, count: p.count})
		return popped || !ok
	}})
}

func blmoveCommand(ctx *commandContext) {
	fromFront, ok := ctx.side(ctx.args[3])
	if !ok {
		return
	}
	if toFront, ok := ctx.side(ctx.args[4]); ok {
		ctx.blockingMove(fromFront, toFront, ctx.args[5])
	}
}

func brpoplpushCommand(ctx *commandContext) { ctx.blockingMove(false, true, ctx.args[3]) }

func (ctx *commandContext) blockingMove(fromFront, toFront bool, within []byte) {
	timeout, ok := ctx.timeout(within)
	if !ok {
		return
	}
	ctx.await(wait{keys: ctx.args[1:2], typ: keyspace.TypeList, timeout: timeout, empty: reply.Sink.Null, serve: func(key []byte) bool {
		moved, ok := ctx.moveList(key, ctx.args[2], fromFront, toFront)
		return moved || !ok
	}})
}
