package counters

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/machine"
)

const errTooMany = "ERR there are too many counters"

func commands() []*command.Spec {
	return []*command.Spec{
		{Name: "counter.start", Usage: "key", Group: "generic", Level: level, Complexity: "O(N) for N counters",
			Summary: "Begin to count the writes to a key", Flags: command.Write | command.DenyOOM | command.Own,
			Keys: command.OneKey(command.RW | command.Update), Handler: machine.Handler(startCommand)},
		{Name: "counter.get", Usage: "key", Group: "generic", Level: level, Complexity: "O(N) for N counters",
			Summary: "Return the number of writes to a key since COUNTER.START", Flags: command.ReadOnly | command.Own,
			Keys: command.OneKey(command.RO | command.Access), Handler: machine.Handler(getCommand)},
	}
}

// startCommand answers 1 if it has added a counter, and 0 if the key has one already.
func startCommand(ctx *machine.Context) {
	s, key := storeOf(ctx.State), ctx.Args[1]
	if s.find(ctx.DBNumber, key) != nil {
		ctx.Out.Int(0)
		return
	}
	if len(s.counters) >= maxCounters {
		ctx.Out.Error(errTooMany)
		return
	}
	ttl := ctx.State.Settings.Int(paramTTL) * 1000
	s.add(counter{db: ctx.DBNumber, key: string(key), expiresAt: ctx.Now + ttl})
	ctx.Out.Int(1)
}

// getCommand answers with the count, or with null if the key has no counter.
func getCommand(ctx *machine.Context) {
	c := storeOf(ctx.State).find(ctx.DBNumber, ctx.Args[1])
	if c == nil {
		ctx.Out.Null()
		return
	}
	ctx.Out.Int(c.writes)
}
