package health

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/cluster/waitlock"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/server/internal/core"
)

// stopCheckTimeout limits each check in CheckSafeToStop.
const stopCheckTimeout = 1500 * time.Millisecond

// CheckSafeToStop returns nil if this node can be stopped now without any group losing its majority. Otherwise the error says why not, in a
// sentence for an operator. Anything that cannot be determined counts as unsafe. So do an expired certificate, and too few followers
// for min-replicas-to-write.
//
// It relies only on answers that the other nodes give after it was called. It takes at most three seconds: the rest of a check that is
// already running, plus a check of its own. It does not lock the machine.
func (ch *Checker) CheckSafeToStop() error { return ch.stopChecks.run(ch.checkSafeToStop) }

func (ch *Checker) checkSafeToStop() error {
	c := ch.Node.Cluster()
	poller, ok := c.(core.Poller)
	switch {
	case c == nil:
		return errors.New("the node is loading its data, or waits to join a cluster")
	case c.Removed(core.RootGroup):
		return nil
	case !ok:
		return errors.New("the node cannot ask the other nodes")
	}
	ctx, cancel := context.WithTimeout(ch.Node.Ctx, stopCheckTimeout)
	defer cancel()
	if err := ch.checkCertificates(ctx); err != nil {
		return err
	}
	if c.WaitLinearizable(ctx, core.RootGroup, false) != nil { // an old cluster map may lack groups
		return errors.New("the node cannot confirm that it knows all groups: it lags behind, or reaches no majority of the voters")
	}
	return ch.checkGroups(ch.Node.ClusterMap(), func(g *clustermap.Group) error {
		ids := ch.Leaders.ContactsOf(g)
		if g.Number != core.RootGroup && g.Slots.IsEmpty() && g.Incoming.IsEmpty() {
			if id, _ := poller.FindLeader(ctx, g.Number, ids); id == "" { // the group has neither a majority nor keys to lose
				return nil
			}
		}
		if err := poller.CheckWithout(ctx, g.Number, ids, ch.Node.ID); err != nil {
			return err
		}
		return ch.checkReplicas(ctx, g)
	})
}

// checkGroupsOf returns an error if a data group would lose its majority without the node id. It checks only the groups that have slots and
// a copy on that node.
func (ch *Checker) checkGroupsOf(id string) error {
	poller, ok := ch.Node.Cluster().(core.Poller)
	if !ok {
		return nil
	}
	ctx, cancel := context.WithTimeout(ch.Node.Ctx, ch.Node.Settings.RequestTimeout()) // a group that the node led may be holding an election
	defer cancel()
	return ch.checkGroups(ch.Node.ClusterMap(), func(g *clustermap.Group) error {
		if g.Number == core.RootGroup || !g.Hosts(id) || g.Slots.IsEmpty() {
			return nil
		}
		return poller.CheckWithout(ctx, g.Number, ch.Leaders.ContactsOf(g), id)
	})
}

// checkGroups calls check for all groups that are not abandoned, in parallel. It returns the error of the group with the lowest number.
func (ch *Checker) checkGroups(m *clustermap.Map, check func(*clustermap.Group) error) error {
	failures := make([]error, len(m.Groups))
	var checks sync.WaitGroup
	for i := range m.Groups {
		if g := &m.Groups[i]; !m.IsAbandoned(g.Number) {
			failures[i] = core.ErrPanicked
			checks.Go(panics.Guard(ch.Node.Fatal, func() { failures[i] = check(g) }))
		}
	}
	checks.Wait()
	return cmp.Or(failures...)
}

// stopChecks lets one check run at a time, however many clients ask. Clients that ask while a check is running share the next check.
type stopChecks struct {
	mu    waitlock.Mutex // held during a check
	begun atomic.Uint64  // number of checks that have begun
	err   error          // the result of the last check
}

// run returns the result of a call of check that started after run was called.
func (c *stopChecks) run(check func() error) error {
	before := c.begun.Load()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.begun.CompareAndSwap(before, before+1) {
		c.err = core.ErrPanicked // remains set if check panics
		c.err = check()
	}
	return c.err
}

// CheckRemove returns an error if removing a member now would endanger its data groups. It must be called on the leader of group 0. It asks
// the voters of those groups, and may wait for up to request-timeout.
func (ch *Checker) CheckRemove(id string) error {
	switch {
	case !ch.Node.ClusterMap().IsSpread():
		return nil
	case ch.Node.Cluster() == nil:
		return core.ErrNotReady
	}
	if err := ch.Groups.Controller.Load().CheckRemove(id); err != nil {
		return err
	}
	return ch.checkGroupsOf(id)
}
