package fsm

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/keyspace"
)

func zsetBlockingCommands() []*command.Spec {
	const w = command.Write | command.Blocking
	const one = "O(log(N)) with N being the number of elements in the sorted set."
	pop := command.RW | command.Access | command.Delete
	return []*command.Spec{
		{Name: "bzpopmin", Usage: "key [key ...] timeout", Group: "sorted-set", Since: "5.0.0", Complexity: one,
			Summary: "Remove and return the member with the lowest score of the first sorted set that exists; wait if there is none",
			Flags:   w | command.NoScript | command.Fast, Keys: command.KeyRange(1, -2, 1, pop), Handler: handler(bzpopminCommand),
			Replicate: asPop("ZPOPMIN")},
		{Name: "bzpopmax", Usage: "key [key ...] timeout", Group: "sorted-set", Since: "5.0.0", Complexity: one,
			Summary: "Remove and return the member with the highest score of the first sorted set that exists; wait if there is none",
			Flags:   w | command.NoScript | command.Fast, Keys: command.KeyRange(1, -2, 1, pop), Handler: handler(bzpopmaxCommand),
			Replicate: asPop("ZPOPMAX")},
		{Name: "bzmpop", Usage: "timeout numkeys key [key ...] <MIN | MAX> [COUNT count]", Group: "sorted-set", Since: "7.0.0",
			Complexity: "O(K) + O(N*log(M)) where K is the number of provided keys, N being the number of elements in the sorted set, " +
				"and M being the number of elements popped.",
			Summary: "Remove and return members of the first sorted set that exists; wait if there is none", Flags: w,
			Keys: command.KeyNum(2, pop), Handler: handler(bzmpopCommand), Replicate: replicator(asMultiPop)},
	}
}

func bzpopminCommand(ctx *commandContext) { ctx.blockingZpop(false) }
func bzpopmaxCommand(ctx *commandContext) { ctx.blockingZpop(true) }

func (ctx *commandContext) blockingZpop(highest bool) {
	last := len(ctx.args) - 1
	if timeout, ok := ctx.timeout(ctx.args[last]); ok {
		ctx.awaitZset(ctx.args[1:last], zpop{max: highest, count: 1, withKey: true}, timeout)
	}
}

func bzmpopCommand(ctx *commandContext) {
	keys, p, ok := ctx.parseZmpop(2)
	if !ok {
		return
	}
	if timeout, ok := ctx.timeout(ctx.args[1]); ok {
		ctx.awaitZset(keys, p, timeout)
	}
}

// awaitZset pops from the first of the keys that has a sorted set, or waits for one.
func (ctx *commandContext) awaitZset(keys [][]byte, p zpop, timeout int64) {
	ctx.await(wait{keys: keys, typ: keyspace.TypeZSet, timeout: timeout, serve: func(key []byte) bool {
		return ctx.zpopFirst([][]byte{key}, p)
	}})
}
