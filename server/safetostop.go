package server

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

// stopCheckTimeout limits one check of CheckSafeToStop.
const stopCheckTimeout = 1500 * time.Millisecond

// CheckSafeToStop returns nil if this node can be stopped now without any group losing its majority. Otherwise the error says why not, in a
// sentence for an operator. What cannot be found out counts against stopping.
//
// It relies only on answers that the other nodes give after it was called. That takes three seconds at most. It does not lock the machine.
func (s *Server) CheckSafeToStop() error { return s.stopChecks.run(s.checkSafeToStop) }

func (s *Server) checkSafeToStop() error {
	c := s.node.Cluster()
	poller, ok := c.(core.Poller)
	switch {
	case c == nil:
		return errors.New("the node is loading its data, or waits to join a cluster")
	case c.Removed(core.RootGroup):
		return nil
	case !ok:
		return errors.New("the node cannot ask the other nodes")
	}
	ctx, cancel := context.WithTimeout(s.node.Ctx, stopCheckTimeout)
	defer cancel()
	if c.WaitLinearizable(ctx, core.RootGroup, false) != nil { // an old cluster map may lack groups
		return errors.New("the node cannot confirm that it knows all groups: it lags behind, or reaches no majority of the voters")
	}
	return s.checkGroups(s.node.ClusterMap(), func(g *clustermap.Group) error {
		ids := s.leaders.ContactsOf(g)
		if g.Number != core.RootGroup && g.Slots.IsEmpty() && g.Incoming.IsEmpty() {
			if id, _ := poller.FindLeader(ctx, g.Number, ids); id == "" { // it has neither a majority nor keys to lose
				return nil
			}
		}
		return poller.CheckWithout(ctx, g.Number, ids, s.node.ID)
	})
}

// checkGroupsOf returns an error unless each data group with slots of which a node has a copy has a majority without that node.
func (s *Server) checkGroupsOf(id string) error {
	poller, ok := s.node.Cluster().(core.Poller)
	if !ok {
		return nil
	}
	ctx, cancel := context.WithTimeout(s.node.Ctx, s.node.Settings.RequestTimeout()) // a group that the node has led may be electing
	defer cancel()
	return s.checkGroups(s.node.ClusterMap(), func(g *clustermap.Group) error {
		if g.Number == core.RootGroup || !g.Hosts(id) || g.Slots.IsEmpty() {
			return nil
		}
		return poller.CheckWithout(ctx, g.Number, s.leaders.ContactsOf(g), id)
	})
}

// checkGroups calls check for all groups that are not abandoned, side by side. It returns the error of the group with the lowest number.
func (s *Server) checkGroups(m *clustermap.Map, check func(*clustermap.Group) error) error {
	failures := make([]error, len(m.Groups))
	var checks sync.WaitGroup
	for i := range m.Groups {
		if g := &m.Groups[i]; !m.IsAbandoned(g.Number) {
			failures[i] = errPanicked
			checks.Go(panics.Guard(s.node.Fatal, func() { failures[i] = check(g) }))
		}
	}
	checks.Wait()
	return cmp.Or(failures...)
}

// stopChecks lets one check run at a time, however many clients ask. Those who ask while it runs share the next one.
type stopChecks struct {
	mu    waitlock.Mutex // held during a check
	begun atomic.Uint64  // number of checks that have begun
	err   error          // the result of the last one
}

// run returns the result of a call of check that has begun after run was called.
func (c *stopChecks) run(check func() error) error {
	before := c.begun.Load()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.begun.CompareAndSwap(before, before+1) {
		c.err = errPanicked // stays if check panics
		c.err = check()
	}
	return c.err
}
