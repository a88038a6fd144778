package router

import (
	"sync/atomic"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/watch"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/output"
)

// watchState says which keys a client watches, and where. In a sharded cluster, the watched keys and the keys of the transaction must all
// be in one slot of database 0, or all be in other databases.
type watchState struct {
	active bool
	slot   int                         // as returned by Client.slotOf
	group  int                         // the group that owned the slot at the time of WATCH
	copy   atomic.Pointer[groups.Copy] // this node's copy of that group, if it watches the keys; else nil
	keys   watch.Watcher
	named  atomic.Int64 // how many keys WATCH has named
	missed bool         // some keys are not watched, so EXEC returns null
}

// commonSlot returns the command.CommonSlot of slot and the slot of the watched keys.
func (w *watchState) commonSlot(slot int) int {
	if !w.active {
		return slot
	}
	return command.CommonSlot(slot, w.slot)
}

// Watches reports whether the client watches keys.
func (c *Client) Watches() bool { return c.watch.active }

// WatchedKeyChanged reports whether this node knows that a watched key has changed.
func (c *Client) WatchedKeyChanged() bool {
	g := c.watch.copy.Load()
	return g != nil && g.Machine.Marked(&c.watch.keys)
}

// WatchedKeys returns how many keys the client watches. If another node watches them, a key that was named twice counts twice.
func (c *Client) WatchedKeys() int64 {
	if g := c.watch.copy.Load(); g != nil {
		return int64(g.Machine.CountWatched(&c.watch.keys))
	}
	return c.watch.named.Load()
}

// Watch executes a WATCH command in database db; e is the command's info. It returns an error text, or "".
func (c *Client) Watch(e *commands.Info, db int, args [][]byte) string {
	w, call := &c.watch, taskCall(e, db, unknownSlot, args, WatchKeys)
	call.traits |= watches
	slot := w.commonSlot(c.slotOf(&call))
	if slot == command.SeveralSlots && c.node.ClusterMap().IsSpread() {
		return errs.CrossSlot
	}
	if w.active { // watch the new keys in the same place as the earlier ones
		result := c.atWatcher(call)
		w.named.Add(int64(len(args) - 1))
		w.slot = slot
		w.missed = w.missed || result.Refused
		return output.ErrorText(result.Reply)
	}
	result := c.do(rules{}, call)
	problem := output.ErrorText(result.Reply)
	w.active = problem == ""
	w.slot = slot
	w.group = result.group
	if w.active {
		w.named.Store(int64(len(args) - 1))
	}
	return problem
}

// atWatcher runs a call on the node that watches the client's keys. The call is Refused if the keys are no longer watched, or if their slot
// has moved.
func (c *Client) atWatcher(call Call) *Call {
	w, owner := &c.watch, core.RootGroup
	if m := c.node.ClusterMap(); m.IsSpread() && w.slot != otherDatabases {
		owner = c.router.groups.GroupOf(m, w.slot)
	}
	g := w.copy.Load()
	switch {
	case w.missed || owner != w.group:
	case g == nil:
		call.slot = command.NoSlot
		call.group = w.group
		return c.do(rules{atWatcher: true, noRetry: true, whole: true}, call)
	case g.Enter() != nil:
		defer g.Exit()
		return c.do(rules{in: g}, call)
	}
	call.Refused = true
	return &call
}

// WatchKeys is the Task of WATCH.
func WatchKeys(c *Client, g *groups.Copy, call *Call, out *output.Buffer) {
	if problem := c.AwaitWatch(g); problem != "" {
		out.Error(problem)
		return
	}
	w, first := &c.watch, !c.watch.active
	g.Machine.Watch(&w.keys, call.DB, call.Args[1:])
	w.active = true
	w.copy.Store(g)
	// Refuse now if the group does not own the slot. Its copy would not notice changes to the keys, and EXEC could not tell, because the
	// group might own the slot again by then.
	if slot := c.slotOf(call); first && slot >= 0 && slot != otherDatabases && !g.Owns(slot) {
		c.Unwatch()
		out.RefuseSlot()
		return
	}
	out.Status("OK")
}

// AwaitWatch waits until keys can be watched in the copy g. It waits for whatever a read would wait for. At every consistency level it also
// waits for the client's own writes, which would otherwise count as changes by other clients. It returns an error text if that takes too
// long.
func (c *Client) AwaitWatch(g *groups.Copy) string {
	if c.node.Cluster() == nil {
		return ""
	}
	return c.Untimed(func() string {
		if problem := c.AwaitLevel(g, c.ReadLevel(g.Leads()), c.node.Settings.RequestTimeout()); problem != "" {
			return problem
		}
		return c.AwaitOwnWrites(g)
	})
}

// Unwatch stops watching keys.
func (c *Client) Unwatch() {
	w := &c.watch
	if !w.active {
		return
	}
	w.active = false
	w.missed = false
	w.named.Store(0)
	if g := w.copy.Swap(nil); g != nil {
		g.Machine.Unwatch(&w.keys)
	} else if c.relays.streams != nil {
		c.relays.streams.Unwatch()
	}
}
