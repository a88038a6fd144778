package server

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/cluster/waitlock"
	"github.com/redraftdb/redraft/fsm/clustermap"
)

// A Poller is a Cluster that can ask the members of any group about their state, also if this node has no copy of the group. ids are the
// nodes to ask, beginning with the likely leader.
type Poller interface {
	// FindLeader returns the ID and the term of a node that says that it leads a group. id is empty if none does.
	FindLeader(ctx context.Context, group int, ids []string) (id string, term uint64)
	// CheckWithout returns nil as soon as a majority of a group's voters proves to be up and to have caught up, not counting the node with
	// an id. Otherwise it says why not when ctx ends. If the error has a method Summary() string, that names no node.
	CheckWithout(ctx context.Context, group int, ids []string, id string) error
}

// stopCheckTimeout limits one check of CheckSafeToStop.
const stopCheckTimeout = 1500 * time.Millisecond

// CheckSafeToStop returns nil if this node can be stopped now without any group losing its majority. Otherwise the error says why not, in a
// sentence for an operator. What cannot be found out counts against stopping.
//
// It relies only on answers that the other nodes give after it was called. That takes three seconds at most. It does not lock the machine.
func (s *Server) CheckSafeToStop() error { return s.stopChecks.run(s.checkSafeToStop) }

func (s *Server) checkSafeToStop() error {
	c := s.cluster()
	poller, ok := c.(Poller)
	switch {
	case c == nil:
		return errors.New("the node is loading its data, or waits to join a cluster")
	case c.Removed(rootGroup):
		return nil
	case !ok:
		return errors.New("the node cannot ask the other nodes")
	}
	ctx, cancel := context.WithTimeout(s.ctx, stopCheckTimeout)
	defer cancel()
	if c.WaitLinearizable(ctx, rootGroup, false) != nil { // an old cluster map may lack groups
		return errors.New("the node cannot confirm that it knows all groups: it lags behind, or reaches no majority of the voters")
	}
	return s.checkGroups(s.clusterMap(), func(g *clustermap.Group) error {
		ids := s.contactsOf(g)
		if g.Number != rootGroup && g.Slots.IsEmpty() && g.Incoming.IsEmpty() {
			if id, _ := poller.FindLeader(ctx, g.Number, ids); id == "" { // it has neither a majority nor keys to lose
				return nil
			}
		}
		return poller.CheckWithout(ctx, g.Number, ids, s.nodeID)
	})
}

// checkGroupsOf returns an error unless each data group with slots of which a node has a copy has a majority without that node.
func (s *Server) checkGroupsOf(id string) error {
	poller, ok := s.cluster().(Poller)
	if !ok {
		return nil
	}
	ctx, cancel := context.WithTimeout(s.ctx, s.settings.requestTimeout()) // a group that the node has led may be electing
	defer cancel()
	return s.checkGroups(s.clusterMap(), func(g *clustermap.Group) error {
		if g.Number == rootGroup || !g.Hosts(id) || g.Slots.IsEmpty() {
			return nil
		}
		return poller.CheckWithout(ctx, g.Number, s.contactsOf(g), id)
	})
}

// checkGroups calls check for all groups that are not abandoned, side by side. It returns the error of the group with the lowest number.
func (s *Server) checkGroups(m *clustermap.Map, check func(*clustermap.Group) error) error {
	errs := make([]error, len(m.Groups))
	var checks sync.WaitGroup
	for i := range m.Groups {
		if g := &m.Groups[i]; !m.IsAbandoned(g.Number) {
			errs[i] = errPanicked
			checks.Go(panics.Guard(s.options.Fatal, func() { errs[i] = check(g) }))
		}
	}
	checks.Wait()
	return cmp.Or(errs...)
}

// contactsOf returns the IDs of the nodes that may lead a group, beginning with the last known leader.
func (s *Server) contactsOf(g *clustermap.Group) (ids []string) {
	leader, _ := s.leaderID(g)
	all := slices.Concat([]string{leader}, g.Members, g.Leaving)
	for _, m := range s.cluster().Members(g.Number) {
		all = append(all, m.ID)
	}
	for _, id := range all {
		if id != "" && !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	return ids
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
