package groups

import (
	"context"
	"errors"
	"sync"

	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/server/internal/core"
)

// Share proposes the shared state, such as the users and the replicated parameters, to all data groups in parallel, unless it has done so
// for this version. It waits for at most request-timeout.
func (s *Set) Share() {
	if s.node.Machine.SharedVersion() <= s.sharedVersion.Load() {
		return
	}
	ctx, cancel := context.WithTimeout(s.node.Ctx, s.node.Settings.RequestTimeout())
	defer cancel()
	item, version := s.node.Machine.SharedItem()
	var copies sync.WaitGroup
	for _, g := range s.node.ClusterMap().Groups[1:] {
		if g.Founder == 0 { // skip a group that is being created: it has no slots, and may have no log yet
			copies.Go(panics.Guard(s.node.Fatal, func() { s.copyShared(ctx, g.Number, item, version) }))
		}
	}
	copies.Wait()
	s.sharedVersion.Store(version) // if a slower caller stores an older version, the state is merely proposed again
}

// copyShared proposes item, which holds the given version of the shared state, to a data group. It retries until the group has that version
// or ctx ends.
func (s *Set) copyShared(ctx context.Context, number int, item []byte, version uint64) {
	for attempt := 0; ; attempt++ {
		g := s.Hosted(number)
		if g != nil && g.Machine.SharedVersion() >= version {
			return
		}
		index, err := s.proposeInParts(ctx, number, item)
		if err == nil && g != nil {
			g.Acknowledged.Add(index)
		}
		if err == nil || errors.Is(err, clustermap.ErrNoGroup) {
			return
		}
		if !AwaitRoute(ctx, nil, attempt) {
			s.node.Log.Debug("a group has not taken a change of users, parameters or functions in time", "group", number, "error", err)
			return
		}
	}
}

// UsersChangedAt returns the index in group 0 of the last change to the users that this node knows of. This node's copy of group 0 may be
// lagging, in which case a data group may know of a later change.
func (g *Copy) UsersChangedAt() uint64 {
	return max(g.node.Machine.Access().Index, g.Machine.Access().Index)
}

// HasUsers reports whether this node's users (those in its copy of group 0) are at least as recent as the group's.
func (g *Copy) HasUsers() bool {
	return g.Number == core.RootGroup || g.Machine.Access().Index <= g.node.Machine.Access().Index
}

// AwaitUsers waits until HasUsers is true.
func (g *Copy) AwaitUsers(ctx context.Context) error {
	if g.HasUsers() {
		return nil
	}
	return g.node.Cluster().WaitApplied(ctx, core.RootGroup, g.Machine.Access().Index)
}
