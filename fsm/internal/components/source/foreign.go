package source

import (
	"fmt"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/reply"
)

// A foreign command comes from another server: from its replication stream, or from its append-only file. It has run there already, and
// must have the same effect here. So it runs as on a Redis replica, while call.State.Foreign is set:
//
//   - Nothing counts as expired, and even a deadline in the past is stored. The other server sends DEL or HDEL when its own clock says so.
//   - ACL rules, maxmemory and max-command-work do not apply.
//   - The leader's limit on memory applies only to search indexes (machine.Entry.FirstGrowth).
//   - A script still has the limits lua-max-steps and lua-max-memory, because a script that never ends would stop every node.

// RunForeign runs the next command of a stream at the newest feature level. The machine must not have applied entries of a cluster
// yet. now is the time from which relative deadlines count, in ms since the epoch. The commands after MULTI run at EXEC.
//
// The error names a command that is unknown or has failed. A transaction or a script may then have run in part.
func RunForeign(m *machine.Machine, f *ForeignStream, now int64, args [][]byte) error {
	items, err := translateAt(m, call.NewestLevel, f, args)
	if len(items) == 0 {
		return err
	}
	return m.Prepare(now, func() error { return applyForeign(m, items, uint64(now)) })
}

// applyForeign runs items that Translate has returned, until one fails. Their work counts toward the entry's total, but is not limited.
func applyForeign(m *machine.Machine, items [][]byte, seed uint64) error {
	st, entry := m.State(), m.Entry()
	ctx := Of(m).foreign
	st.Foreign = true
	entry.Growth.Limit = 0 // refusing a command would lose data
	defer func() {
		st.Foreign = false
		ctx.End()
	}()
	out := new(reply.ErrorCatcher)
	for i, item := range items {
		*out = reply.ErrorCatcher{}
		ctx.Budget = call.UnboundedWork
		ctx.Apply(item, machine.ItemSeed(seed, i), out)
		entry.Work += call.UnboundedWork - ctx.Budget
		if out.Caught == "" {
			continue
		}
		if len(ctx.Args) < 2 {
			return fmt.Errorf("command %q has failed: %.300s", ctx.Name(), out.Caught)
		}
		return fmt.Errorf("command %q with the first argument %.64q has failed: %.300s", ctx.Name(), ctx.Args[1], out.Caught)
	}
	return nil
}

// ReadOptions returns the options for reading the values in another server's snapshot. It takes no lock.
func ReadOptions(m *machine.Machine) keyspace.ReadOptions {
	level := m.Level()
	return keyspace.ReadOptions{Limits: m.Settings().Data.Limits, Foreign: true, StreamExtras: level >= call.LevelRedis8,
		Modules: m.Catalog().Codecs(level)}
}
