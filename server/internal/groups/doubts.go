package groups

import (
	"context"
	"slices"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/server/internal/access"
	"github.com/redraftdb/redraft/server/internal/core"
)

// Doubts reports whether this node cannot vouch for a user's rights, because the cluster may have taken them away without its knowledge.
// That is the case from its start until it has caught up, and while it has lost contact with group 0. Such a user gets no data that the
// cluster has not confirmed, and no secrets, but may still inspect and stop the node. u may be nil.
//
// The users that the node's own configuration defines are never in doubt. Otherwise no client with a password could read at the level
// stale while the cluster has no leader.
func (s *Set) Doubts(u *acl.User) bool {
	if s.node.Ready.Load() && !s.Root.contact.lost.Load() {
		return false
	}
	return u != nil && !s.node.IsConfigured(u)
}

// usersChanged is called when a data group has applied a change of the users. If group 0 lags behind on this node, it ends what the change
// forbids now, before the group's next entries deliver data to those clients.
func (g *Copy) usersChanged(_, current *fsm.Access) {
	if known := g.node.Access(); g.node.Ready.Load() && current.Index > known.Index {
		g.set.OnUsers(known, current)
	}
}

// mayDoubt reports whether the node would doubt any user if it lost contact with group 0.
func (s *Set) mayDoubt() bool {
	return slices.ContainsFunc(s.node.Access().Users.All(), func(u *acl.User) bool { return !s.node.IsConfigured(u) })
}

// NewHoldback returns a Holdback for this node's clients.
func (s *Set) NewHoldback() *access.Holdback {
	return &access.Holdback{Confirm: s.confirmUsers, Go: s.node.Go, Take: func(bytes int64) bool { return s.node.Memory.Take(bytes) }}
}

// confirmUsers is access.Holdback.Confirm. A node that has lost contact cannot confirm anything, and keeps only the clients that it does not
// doubt.
func (s *Set) confirmUsers() bool {
	for !s.Root.contact.lost.Load() {
		ctx, cancel := context.WithTimeout(s.node.Ctx, s.node.Settings.RequestTimeout())
		err := s.node.Cluster().WaitLinearizable(ctx, core.RootGroup, false)
		cancel()
		if err == nil {
			return true
		}
		Sleep(s.node.Ctx, core.StateTimeout)
		if s.node.Ctx.Err() != nil {
			return false
		}
	}
	s.EndDoubted()
	return true
}
