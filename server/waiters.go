package server

import (
	"slices"
	"sync"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// This file looks after the commands that wait in the replicated state of a group, when their clients or nodes are gone.

// abandonedCommands are the blocked commands whose sessions no longer wait, until the log has ended them.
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

// items returns the items that end the commands.
func (d *abandonedCommands) items() [][]byte {
	d.mu.Lock()
	defer d.mu.Unlock()
	items := make([][]byte, 0, len(d.origins)+1)
	for o := range d.origins {
		items = append(items, fsm.Unblock(o, fsm.UnblockTimeout))
	}
	return items
}

// endInLog ends a blocked command that nobody waits for any more. It proposes that in the background until it has been applied, at least
// once even if the server is closing.
func (g *group) endInLog(o logitem.Origin) {
	g.abandoned.add(o)
	g.srv.done.Go(func() {
		defer g.abandoned.remove(o)
		for !g.tryItem(fsm.Unblock(o, fsm.UnblockTimeout)) {
			select {
			case <-g.ctx.Done():
				return
			case <-time.After(retryPause):
			}
		}
	})
}

// endIfOwn ends a blocked command that has no waiter, if it comes from this incarnation of this node. Such a command was applied
// after its session had stopped waiting. The machine calls endIfOwn under its lock.
func (g *group) endIfOwn(o logitem.Origin) {
	if g.srv.ready.Load() && o.Node == g.srv.nodeID && o.Incarnation == g.srv.incarnation {
		g.endInLog(o)
	}
}

const retryPause = 200 * time.Millisecond

// silentLimit is how long a member may be silent before the blocked commands of its clients are dropped. It applies only below
// fsm.LevelFailover.
const silentLimit = 5 * time.Second

// lookAfterWaiters makes sure that blocked commands are served if, and only if, their clients can get the reply. It is called with
// each tick. It reports whether this node leads and other nodes have blocked clients. It must then notice a silent node quickly.
func (g *group) lookAfterWaiters() (hasRemoteWaiters bool) {
	c := g.srv.cluster()
	if c == nil || !g.srv.ready.Load() {
		return false
	}
	if g.machine.NeedsReturn(g.srv.nodeID, g.srv.incarnation) {
		g.announceReturn() // its last call had no effect if an earlier one was just ending
	}
	if !c.Leads(g.number) || !g.machine.HasLevel(fsm.LevelFailover) {
		return false
	}
	served := g.machine.Served()
	if !slices.ContainsFunc(served, func(id string) bool { return id != g.srv.nodeID }) {
		return false
	}
	g.markSilentNodes(served, c.Members(g.number))
	return true
}

// markSilentNodes checks the nodes in served. It marks those as away that do not answer this leader, and drops the waiting commands of
// those that are no longer members.
func (g *group) markSilentNodes(served []string, members []Member) {
	for _, id := range served {
		i := slices.IndexFunc(members, func(m Member) bool { return m.ID == id })
		switch {
		case i < 0 && len(members) > 0: // it was removed, and has sent commands until it noticed that
			g.dropWaiting(id, 0)
		case i >= 0 && members[i].Silent:
			g.srv.startTask(&g.dropping, func() {
				g.srv.log.Warn("a node does not answer; its clients that wait for data get none until it does", "node", g.srv.nodeName(id))
				g.tryItem(fsm.NodeAway(id))
			})
		}
	}
}

// announceReturn proposes fsm.NodeReturned in the background, until this node's waiting clients are served again. The machine calls
// it under its lock when this node is marked as away. The same entry ends the commands of clients that have left meanwhile.
// Otherwise they could be given something.
func (g *group) announceReturn() {
	g.srv.startTask(&g.returning, func() {
		for g.machine.NeedsReturn(g.srv.nodeID, g.srv.incarnation) {
			g.proposeOnce(g.srv.settings.requestTimeout(), append(g.abandoned.items(), fsm.NodeReturned(g.srv.nodeID, g.srv.incarnation))...)
			select {
			case <-g.ctx.Done():
				return
			case <-time.After(returnPause): // until this node has applied it
			}
		}
	})
}

const returnPause = 10 * time.Millisecond

// dropOrphanedWaiters drops blocked commands whose clients can no longer get a reply: those from before this node's last start, and
// at early feature levels, if this node leads, those of nodes that have been silent for long. It is called every second. If this
// node has known no leader for longer than request-timeout, the waiting of its sessions ends.
func (g *group) dropOrphanedWaiters() {
	c := g.srv.cluster()
	if c == nil || !g.srv.ready.Load() {
		return
	}
	g.dropWaiting(g.srv.nodeID, g.srv.incarnation)
	g.leaderless++
	if c.Status(g.number).LeaderID != "" {
		g.leaderless = 0
	} else if time.Duration(g.leaderless)*time.Second > g.srv.settings.requestTimeout() {
		g.endWaiting(endLost)
	}
	if !c.Leads(g.number) || g.machine.HasLevel(fsm.LevelFailover) {
		return
	}
	for _, m := range c.Members(g.number) {
		if m.ID != g.srv.nodeID && m.Known && m.Contact > silentLimit {
			g.dropWaiting(m.ID, 0)
		}
	}
}

// dropWaiting proposes to end the waiting commands of a node's clients. If except is not 0, those of this incarnation stay.
func (g *group) dropWaiting(node string, except uint64) {
	if !g.machine.Waits(node, except) || g.dropping.Load() {
		return
	}
	g.srv.log.Warn("blocked commands of a node's clients are dropped, because it was removed, has restarted or does not respond",
		"node", g.srv.nodeName(node))
	g.srv.startTask(&g.dropping, func() { g.tryItem(fsm.DropWaiting(node, except)) })
}

// endWaiting ends the waiting of all sessions of this node whose commands wait in the replicated state of the group.
func (g *group) endWaiting(why ending) {
	for _, ss := range g.srv.sessions.all() {
		if b := ss.blocked.Load(); b != nil && b.group == g {
			b.finish(why)
		}
	}
}
