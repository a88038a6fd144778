package groups

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/presence"
)

// This file looks after the commands that wait in the replicated state of a group, when their clients or nodes are gone.

// waiterState is what a Copy knows about this node's commands that wait in the replicated state.
type waiterState struct {
	gate       *presence.Gate // see presence.go
	progress   progress
	refreshing atomic.Bool // the gate's Refresh is running
	blocked    blockedList
	readers    blockedList // commands that wait only on this node, such as XREAD
	abandoned  abandonedCommands
	returning  atomic.Bool // announceReturn is proposing an item
	leaderless int         // seconds since this node last knew a leader; only DropOrphanedWaiters uses it
}

// abandonedCommands holds the blocked commands whose sessions have stopped waiting, until an item in the log has ended them.
type abandonedCommands struct {
	mu      sync.Mutex
	origins map[logitem.Origin]bool
}

func (d *abandonedCommands) add(o logitem.Origin) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.origins == nil {
		d.origins = map[logitem.Origin]bool{}
	}
	d.origins[o] = true
}

func (d *abandonedCommands) remove(o logitem.Origin) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.origins, o)
}

// all returns the commands in no particular order.
func (d *abandonedCommands) all() []logitem.Origin {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Collect(maps.Keys(d.origins))
}

// items returns the items that end the commands.
func (d *abandonedCommands) items() (items [][]byte) {
	for _, o := range d.all() {
		items = append(items, fsm.Unblock(o, fsm.UnblockTimeout))
	}
	return items
}

// EndInLog ends a blocked command that nobody is waiting for anymore. It keeps proposing the unblock item in the background until the item
// is applied, and makes at least one attempt even if the server is closing.
func (g *Copy) EndInLog(o logitem.Origin) {
	g.waiters.abandoned.add(o)
	g.node.Go(func() {
		defer g.waiters.abandoned.remove(o)
		for !g.TryItem(fsm.Unblock(o, fsm.UnblockTimeout)) {
			select {
			case <-g.Ctx.Done():
				return
			case <-time.After(RetryPause):
			}
		}
	})
}

// endIfOwn ends a blocked command that has no waiter, if it comes from this incarnation of this node. Such a command was applied
// after its session had stopped waiting. The machine calls endIfOwn under its lock.
func (g *Copy) endIfOwn(o logitem.Origin) {
	if g.node.Ready.Load() && o.Node == g.node.ID && o.Incarnation == g.node.Incarnation {
		g.EndInLog(o)
	}
}

// RetryPause is the time between attempts to end a blocked command through the log.
const RetryPause = 200 * time.Millisecond

// silentLimit is how long a member may be silent before the blocked commands of its clients are dropped. It applies only below
// fsm.LevelFailover.
const silentLimit = 5 * time.Second

// CheckWaiters makes sure that blocked commands are served if, and only if, their clients can get the reply. It is called on every
// tick. It reports whether this node leads and other nodes have blocked clients. In that case the node must notice a silent node quickly.
func (g *Copy) CheckWaiters() (hasRemoteWaiters bool) {
	c := g.node.Cluster()
	if c == nil || !g.node.Ready.Load() {
		return false
	}
	if g.Machine.NeedsReturn(g.node.ID, g.node.Incarnation) {
		g.announceReturn() // try again: the last call had no effect if an earlier call was just finishing
	}
	applied, _ := g.Machine.Applied()
	g.waiters.progress.note(applied)
	if !c.Leads(g.Number) || !g.Machine.HasLevel(fsm.LevelFailover) {
		return false
	}
	served := g.Machine.Served()
	if !slices.ContainsFunc(served, func(id string) bool { return id != g.node.ID }) {
		return false
	}
	g.markSilentNodes(served, c.Members(g.Number))
	return true
}

// markSilentNodes checks servedNodes, the nodes that have waiting commands and are not marked as away. If one of them does not answer this
// leader, markSilentNodes marks it as away. If one is no longer a member, its waiting commands are dropped.
func (g *Copy) markSilentNodes(servedNodes []string, members []core.Member) {
	for _, id := range servedNodes {
		i := slices.IndexFunc(members, func(m core.Member) bool { return m.ID == id })
		switch {
		case i < 0 && len(members) > 0: // the node was removed, and kept sending commands until it noticed
			g.dropWaiting(id, 0)
		case i >= 0 && members[i].Silent:
			g.node.StartTask(&g.Dropping, func() {
				g.warnAbsent(id)
				g.TryItem(fsm.NodeAway(id))
			})
		}
	}
}

// announceReturn proposes fsm.NodeReturned in the background, until this node's waiting clients are served again. The machine calls it
// under its lock when this node is marked as away. The same entry ends the commands of clients that have left meanwhile. Otherwise those
// clients could be assigned an element.
func (g *Copy) announceReturn() {
	g.node.StartTask(&g.waiters.returning, func() {
		for g.Machine.NeedsReturn(g.node.ID, g.node.Incarnation) {
			ctx, cancel := context.WithTimeout(g.node.Grace, g.node.Settings.RequestTimeout())
			g.submit(ctx, append(g.waiters.abandoned.items(), fsm.NodeReturned(g.node.ID, g.node.Incarnation))) // through the leader's gate
			cancel()
			select {
			case <-g.Ctx.Done():
				return
			case <-time.After(returnPause): // give this node time to apply the entry
			}
		}
	})
}

const returnPause = 10 * time.Millisecond

// DropOrphanedWaiters drops blocked commands whose clients can no longer get a reply. These are the commands from before this node's last
// start and, on the leader below fsm.LevelFailover, the commands of nodes that have been silent for longer than silentLimit. It is called
// every second. If this node has been without a leader for longer than request-timeout, its sessions stop waiting.
func (g *Copy) DropOrphanedWaiters() {
	c := g.node.Cluster()
	if c == nil || !g.node.Ready.Load() {
		return
	}
	g.dropWaiting(g.node.ID, g.node.Incarnation)
	if g.waiters.gate.IsInUse() {
		g.node.StartTask(&g.waiters.refreshing, g.waiters.gate.Refresh)
	}
	g.waiters.leaderless++
	if c.Status(g.Number).LeaderID != "" {
		g.waiters.leaderless = 0
	} else if time.Duration(g.waiters.leaderless)*time.Second > g.node.Settings.RequestTimeout() {
		g.endWaiting(EndLost)
		for _, b := range g.waiters.readers.all() {
			b.Finish(EndLost)
		}
	}
	if !c.Leads(g.Number) || g.Machine.HasLevel(fsm.LevelFailover) {
		return
	}
	for _, m := range c.Members(g.Number) {
		if m.ID != g.node.ID && m.Known && m.Contact > silentLimit {
			g.dropWaiting(m.ID, 0)
		}
	}
}

// dropWaiting proposes to end the waiting commands of a node's clients. If keepIncarnation is not 0, the commands of that incarnation are
// kept.
func (g *Copy) dropWaiting(node string, keepIncarnation uint64) {
	if !g.Machine.Waits(node, keepIncarnation) || g.Dropping.Load() {
		return
	}
	g.node.Log.Warn("blocked commands of a node's clients are dropped, because it was removed, has restarted or does not respond",
		"node", g.node.NodeName(node))
	g.node.StartTask(&g.Dropping, func() { g.TryItem(fsm.DropWaiting(node, keepIncarnation)) })
}
