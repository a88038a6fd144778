package fsm

import (
	"fmt"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/reply"
)

// A foreign command comes from another server: from its replication stream, or from its append-only file. It has run there already, and
// must have the same effect here. So it runs as on a Redis replica, while state.Foreign is set:
//
//   - No key or field has expired, and a deadline in the past is stored. The other server sends DEL or HDEL when its own clock says so.
//   - ACL rules, maxmemory and max-command-work do not apply.
//   - The leader's limit on memory applies only to search indexes (Machine.indexRoom).
//   - A script still has the limits lua-max-steps and lua-max-memory, because one that never ends would stop every node.

// RunForeign runs the next command of a stream at the newest feature level. The machine must not have applied entries of a cluster
// yet. now is the time from which relative deadlines count, in ms since the epoch. The commands after MULTI run at EXEC.
//
// The error names a command that is unknown or has failed. A transaction or a script may then have run in part.
func (m *Machine) RunForeign(f *ForeignStream, now int64, args [][]byte) error {
	items, err := m.translateAt(NewestLevel, f, args)
	if len(items) == 0 {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	st, level := m.state, m.state.Level
	st.Clock, st.Level = max(st.Clock, now), NewestLevel
	st.updateAccessTime()
	err = m.applyForeign(items, uint64(now))
	st.Level = level
	for _, db := range st.Databases {
		db.FreeSome(freePerEntry)
	}
	m.publish()
	return err
}

// applyForeign runs items that Translate has returned, until one fails. Their work counts for the entry, but is not limited.
func (m *Machine) applyForeign(items [][]byte, seed uint64) error {
	ctx, out := m.foreign, new(reply.ErrorCatcher)
	m.state.Foreign = true
	m.growth.limit = 0 // refusing a command would lose data
	defer func() {
		m.state.Foreign = false
		ctx.end()
	}()
	for i, item := range items {
		ctx.Budget, *out = call.UnboundedWork, reply.ErrorCatcher{}
		m.apply(ctx, item, itemSeed(seed, i), out)
		m.worked += call.UnboundedWork - ctx.Budget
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
