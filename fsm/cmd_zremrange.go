package fsm

import "github.com/redraftdb/redraft/fsm/command"

func zremrangeCommands() []*command.Spec {
	const (
		g    = "sorted-set"
		f    = command.ReadOnly | command.Fast
		some = "O(log N + M) for M members of N"
	)
	read := command.OneKey(command.RO | command.Access)
	remove := command.OneKey(command.RW | command.Delete)
	return []*command.Spec{
		{Name: "zcount", Usage: "key min:double max:double", Group: g, Since: "2.0.0", Complexity: "O(log N) for N members",
			Summary: "Count the members with scores in a range", Flags: f, Keys: read, Handler: handler(zcountCommand)},
		{Name: "zlexcount", Usage: "key min max", Group: g, Since: "2.8.9", Complexity: "O(log N) for N members",
			Summary: "Count the members in a lexicographic range, if all scores are equal", Flags: f, Keys: read,
			Differs: unequalScores, Handler: handler(zlexcountCommand)},
		{Name: "zremrangebyrank", Usage: "key start stop", Group: g, Since: "2.0.0", Complexity: some,
			Summary: "Remove a range of members by rank", Flags: command.Write, Keys: remove, Handler: handler(zremrangebyrankCommand),
			Replicate: replicator(byHandler)},
		{Name: "zremrangebyscore", Usage: "key min:double max:double", Group: g, Since: "1.2.0", Complexity: some,
			Summary: "Remove the members with scores in a range", Flags: command.Write, Keys: remove,
			Handler: handler(zremrangebyscoreCommand), Replicate: replicator(byHandler)},
		{Name: "zremrangebylex", Usage: "key min max", Group: g, Since: "2.8.9", Complexity: some, Flags: command.Write, Keys: remove,
			Summary: "Remove the members in a lexicographic range, if all scores are equal",
			Differs: unequalScores, Handler: handler(zremrangebylexCommand), Replicate: replicator(byHandler)},
	}
}

func zcountCommand(ctx *commandContext)    { ctx.zcount(byScore) }
func zlexcountCommand(ctx *commandContext) { ctx.zcount(byLex) }

func (ctx *commandContext) zcount(by order) {
	in, ok := ctx.interval(by, ctx.args[2], ctx.args[3])
	if !ok {
		return
	}
	z, ref, ok := ctx.zset(ctx.args[1])
	if !ok {
		return
	}
	from, to := 0, 0
	if ref.Found() {
		from, to = z.Find(in)
	}
	ctx.out.Int(int64(to - from))
}

func zremrangebyrankCommand(ctx *commandContext) {
	ctx.zremrange(zrange{by: byRank}, "zremrangebyrank")
}
func zremrangebyscoreCommand(ctx *commandContext) {
	ctx.zremrange(zrange{by: byScore}, "zremrangebyscore")
}
func zremrangebylexCommand(ctx *commandContext) { ctx.zremrange(zrange{by: byLex}, "zremrangebylex") }

func (ctx *commandContext) zremrange(q zrange, event string) {
	if !ctx.parseZrange(&q, ctx.args[2:], true) {
		return
	}
	key := ctx.args[1]
	z, ref, ok := ctx.zset(key)
	if !ok {
		return
	}
	from, to := 0, 0
	if ref.Found() {
		from, to = q.ranks(&z)
	}
	ctx.spendElements(ref, to-from, z.Len(), workFind)
	z.DeleteRange(from, to)
	ctx.sendRemovedRanks(key, from, to)
	ctx.zremoved(key, z, ref, to-from, event)
}
