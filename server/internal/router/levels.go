package router

import (
	"cmp"
	"context"
	"math"
	"time"

	"github.com/redraftdb/redraft/server/consistency"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/relay"
)

// This file makes reads wait until a copy is as up to date as the client's consistency level requires.

// An ownWrite is the last write of a client in a group.
type ownWrite struct {
	group    int
	index    uint64        // index of the entry; 0 if the client has not written
	behind   bool          // this node may not have applied the entry yet
	proposed groups.Moment // taken just before the write was proposed; 0 if another node proposed it
}

// lastWrite returns the client's last write in a group. The result is valid until lastWrite is called again.
func (c *Client) lastWrite(group int) *ownWrite {
	for i := range c.written {
		if c.written[i].group == group {
			return &c.written[i]
		}
	}
	c.written = append(c.written, ownWrite{group: group})
	return &c.written[len(c.written)-1]
}

// WroteAt returns the index of the client's last write in a group, or 0.
func (c *Client) WroteAt(group int) uint64 { return c.lastWrite(group).index }

// SetWroteAt records the index of a write that the client has made through another node.
func (c *Client) SetWroteAt(group int, index uint64) {
	*c.lastWrite(group) = ownWrite{group: group, index: index, behind: index != 0}
}

// ReadLevel returns the consistency level of the client's reads: the level that it chose, or the default. On a leader the default is
// linearizable. It stays at least linearizable after the node loses the leadership, because the client does not notice that change.
//
// A user whose rights are in doubt reads at least at the level linearizable, which confirms the rights too.
func (c *Client) ReadLevel(leads bool) consistency.Level {
	l := c.chosenLevel(leads)
	if l.Kind < consistency.Linearizable && c.router.groups.Doubts(c.Rights.Rules) {
		return consistency.Level{Kind: consistency.Linearizable}
	}
	return l
}

// chosenLevel is like ReadLevel, but does not look at the user.
func (c *Client) chosenLevel(leads bool) consistency.Level {
	o := &c.Options
	o.Led = o.Led || leads
	if o.Level.Kind != consistency.Default {
		return o.Level
	}
	if l := *c.node.Settings.ReadLevel.Load(); !o.Led || l.Kind >= consistency.Linearizable {
		return l
	}
	return consistency.Level{Kind: consistency.Linearizable}
}

// AwaitLevel waits until a copy is recent enough for a read that starts now at level l. It returns an error text if the timeout expires.
func (c *Client) AwaitLevel(g *groups.Copy, l consistency.Level, timeout time.Duration) string {
	c.since = c.router.groups.Now()
	return c.awaitLevel(g, l, timeout)
}

// awaitLevel is like AwaitLevel, but for the reads of the current request.
func (c *Client) awaitLevel(g *groups.Copy, l consistency.Level, timeout time.Duration) string {
	if c.hasLevel(g, l) {
		return c.awaitKeys(g, timeout)
	}
	changed := g.NextLeaderChange()
	err := c.waitFor(c.Deadline.Begin(timeout), g, l)
	c.Deadline.End()
	c.Delays.addRequest(changed, errs.OutcomeOf(err))
	if err != nil {
		return errs.ReadError(err)
	}
	return c.awaitKeys(g, timeout)
}

// awaitKeys returns LOADING if a copy has dropped its keys in order to load the leader's snapshot. It waits a moment first, so that clients
// do not notice a short load.
func (c *Client) awaitKeys(g *groups.Copy, timeout time.Duration) string {
	if !g.Machine.Unloaded() {
		return ""
	}
	index, _ := g.Machine.Applied()
	if cluster := c.node.Cluster(); cluster != nil && g.Machine.Unloaded() { // checked again, so index belongs to the old state
		ctx := c.Deadline.Begin(min(timeout, core.StateTimeout))
		_ = cluster.WaitApplied(ctx, g.Number, index+1) // the check below tells whether the wait succeeded
		c.Deadline.End()
	}
	if g.Machine.Unloaded() {
		return errs.Installing
	}
	return ""
}

// hasLevel reports whether a copy is known to be recent enough for the reads of the current request.
func (c *Client) hasLevel(g *groups.Copy, l consistency.Level) bool {
	switch l.Kind {
	case consistency.Stale:
		return true
	case consistency.Bounded:
		return false
	case consistency.Session:
		return g.Acknowledged.Applied() && g.CoversMessages()
	}
	return !c.lastWrite(g.Number).behind && c.isCovered(g, l) && g.HasUsers()
}

// isCovered reports whether the linearizable reads of the current request need to wait only for the client's last write. That is the case
// if the copy was confirmed to be up to date after the reads arrived. It is also the case if the write was proposed after they arrived,
// because its entry then follows everything that had been acknowledged by that time.
func (c *Client) isCovered(g *groups.Copy, l consistency.Level) bool {
	return g.Reads.ConfirmedAfter(c.since, l.Kind == consistency.LinearizableStrict) || c.lastWrite(g.Number).proposed > c.since
}

func (c *Client) waitFor(ctx context.Context, g *groups.Copy, l consistency.Level) (err error) {
	cluster := c.node.Cluster()
	written := c.lastWrite(g.Number)
	switch {
	case l.Kind == consistency.Bounded:
		return cluster.WaitFresh(ctx, g.Number, l.MaxAge)
	case l.Kind == consistency.Session:
		err = cmp.Or(g.Acknowledged.Wait(ctx, cluster, g.Number), g.AwaitMessages(ctx))
	case c.isCovered(g, l):
		err = cluster.WaitApplied(ctx, g.Number, written.index)
	default:
		err = g.Reads.Confirm(ctx, l.Kind == consistency.LinearizableStrict)
	}
	if err != nil {
		return err
	}
	written.behind = false
	if l.Kind == consistency.Session {
		return nil
	}
	return g.AwaitUsers(ctx)
}

// awaitRead is like awaitLevel, for use in a Task. In a data group it also checks the user's rights, because the group may know of a newer
// ACL change than this node's copy of group 0.
func (c *Client) awaitRead(g *groups.Copy, l consistency.Level) string {
	return c.Untimed(func() string {
		problem := c.awaitLevel(g, l, c.node.Settings.RequestTimeout())
		if problem != "" || g.Number == core.RootGroup {
			return problem
		}
		return string(c.recheckRights(g))
	})
}

// AwaitOwnWrites waits until a copy has applied the client's own writes. It returns an error text if that takes too long.
func (c *Client) AwaitOwnWrites(g *groups.Copy) string {
	written := c.lastWrite(g.Number)
	if written.behind && c.awaitApplied(g, written.index) != nil {
		return errs.ReadWait
	}
	written.behind = false
	return ""
}

func (c *Client) awaitApplied(g *groups.Copy, index uint64) error {
	if c.node.Cluster() == nil {
		return core.ErrNotReady
	}
	changed := g.NextLeaderChange()
	err := c.node.Cluster().WaitApplied(c.Begin(), g.Number, index)
	c.Deadline.End()
	c.Delays.addRequest(changed, errs.OutcomeOf(err))
	return err
}

// Copies returns whether this node has the client's writes on disk, as 0 or 1, and how many other nodes have them. Each figure is the
// minimum over all groups. If this node has no copy of a group, a member of that group counts in its place. Copies may be called during
// Wait.
func (c *Client) Copies() (local, replicas int64) {
	local, replicas = math.MaxInt64, math.MaxInt64
	for _, w := range c.written {
		if w.index != 0 {
			writeLocal, writeReplicas := c.copiesOf(w)
			local = min(local, writeLocal)
			replicas = min(replicas, writeReplicas)
		}
	}
	if local == math.MaxInt64 {
		return c.copiesOf(ownWrite{group: core.RootGroup})
	}
	return local, replicas
}

// AskForCopies asks the other nodes whether they have the client's writes, for a later call of Copies. It does not block.
func (c *Client) AskForCopies() {
	c.router.leaders.AskMembers()
	for _, w := range c.written {
		if g := c.router.groups.Serving(w.group); g != nil {
			g.AskReplicas(w.index)
		}
	}
}

// copiesOf is like Copies, but for one write. If no member answers, it returns the number of copies that every committed entry is known to
// have.
func (c *Client) copiesOf(w ownWrite) (local, replicas int64) {
	if g := c.router.groups.Serving(w.group); g != nil {
		return g.LocalCopies(w.index), g.ReplicasWith(w.index)
	}
	mapped := c.node.ClusterMap().Group(w.group)
	if mapped == nil { // its slots have moved, and the keys are in the log of another group
		return 1, c.router.groups.Root.ReplicasWith(0)
	}
	c.conn.HandOff()
	ctx, cancel := context.WithTimeout(c.node.Ctx, core.StateTimeout)
	defer cancel()
	h := relay.Header{User: c.Rights.User, Generation: c.Rights.Generation, ACLIndex: c.Rights.index(), Protocol: 2, WroteAt: w.index,
		Copies: true}
	result, _ := c.router.pool.Ask(ctx, c.router.relayRoute(mapped), h)
	return result.Local, max(result.Replicas, int64(len(mapped.Status.Voters)/2))
}
