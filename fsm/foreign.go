package fsm

import (
	"fmt"

	"github.com/redraftdb/redraft/fsm/reply"
)

// A foreign command comes from another server: from its replication stream, or from its append-only file. It has run there already, and
// must have the same effect here. So it runs as on a Redis replica, while state.foreign is set:
//
//   - No key or field has expired, and a deadline in the past is stored. The other server sends DEL or HDEL when its own clock says so.
//   - ACL rules, maxmemory and max-command-work do not apply.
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
	st, level := m.state, m.state.level
	st.clock, st.level = max(st.clock, now), NewestLevel
	st.updateAccessTime()
	err = m.applyForeign(items, uint64(now))
	st.level = level
	for _, db := range st.databases {
		db.FreeSome(freePerEntry)
	}
	m.publish()
	return err
}

// applyForeign runs items that Translate has returned, until one fails. Their work counts for the entry, but is not limited.
func (m *Machine) applyForeign(items [][]byte, seed uint64) error {
	ctx, out := &m.foreign, new(reply.ErrorCatcher)
	m.state.foreign = true
	defer func() {
		m.state.foreign = false
		ctx.end()
	}()
	for i, item := range items {
		ctx.budget, *out = unboundedWork, reply.ErrorCatcher{}
		m.apply(ctx, item, itemSeed(seed, i), out)
		m.worked += unboundedWork - ctx.budget
		if out.Caught == "" {
			continue
		}
		if len(ctx.args) < 2 {
			return fmt.Errorf("command %q has failed: %.300s", ctx.name(), out.Caught)
		}
		return fmt.Errorf("command %q with the first argument %.64q has failed: %.300s", ctx.name(), ctx.args[1], out.Caught)
	}
	return nil
}

// hasPassed reports whether a deadline that a command sets has passed, so that the key or the field is deleted instead. A deadline
// before 1970 cannot be stored.
func (ctx *commandContext) hasPassed(at int64) bool {
	return at <= ctx.now && !(ctx.state.foreign && at > 0)
}

// fieldExpiryTime returns the time against which the deadlines of fields are checked. It is 0 for a foreign command, so that no field has
// expired; see value.Hash.HideExpired.
func (ctx *commandContext) fieldExpiryTime() int64 {
	if ctx.state.foreign {
		return 0
	}
	return ctx.now
}
