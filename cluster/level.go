package cluster

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/proposal"
)

// This file raises the feature level.
//
// A rolling upgrade replaces the nodes one after the other, so for a while two versions apply the same log. They must do the same
// with it. So what a new version does differently in Apply depends on the feature level, a number in the replicated state:
//
//  1. Each node says, in its answer to protocol.CallStatus, which feature level its Machine can apply at most. A version that says nothing
//     knows level 0.
//  2. When every member, voter or not, has told the leader within maxStatusAge that it knows a higher level than the current one,
//     the leader proposes an entry that raises the level.
//  3. Each node changes its behaviour when it applies that entry.
//  4. From then on a node that does not know the level cannot join. A member that does not know it stops at that entry, or at a
//     snapshot that was made after it.
//
// A member that is down keeps the level where it is, until the member returns with the new version or is removed.

// maxStatusAge is how old the status of a member may be in step 2.
const maxStatusAge = 5 * protocol.StatusInterval

// levelRequests is the feature level from which on nodes know requests (proposal.Request) and entries that name their term.
const levelRequests = 3

func (g *group) knowsRequests() bool {
	level, _ := g.machine.FeatureLevels()
	return level >= levelRequests
}

// newestLevel returns the highest feature level that this node says it knows.
func (o *Options) newestLevel() uint64 {
	_, newest := o.Machine.FeatureLevels()
	return min(newest, cmp.Or(o.MaxFeatureLevel, newest))
}

// levelRaiser raises the feature level of a group.
type levelRaiser struct {
	group   *group
	raising atomic.Bool // a proposal is on its way
}

// check raises the feature level if this node leads and every member knows a higher one. Housekeeping calls it. Only one proposal
// is made at a time.
func (r *levelRaiser) check() {
	g := r.group
	l := g.state.Leadership()
	if l == nil || l.Term() == 0 || g.options.LevelItem == nil {
		return
	}
	current, _ := g.machine.FeatureLevels()
	level := min(g.options.newestLevel(), r.commonLevel(time.Now()))
	if level <= current || !r.raising.CompareAndSwap(false, true) {
		return
	}
	g.tasks.SpawnChild(func() {
		defer r.raising.Store(false)
		ctx, cancel := context.WithTimeout(g.tasks.Context(), proposal.Timeout)
		defer cancel()
		if err := g.proposeItem(ctx, g.options.LevelItem(level)); err != nil {
			g.log.Warn("the feature level could not be raised, trying again", "level", level, "error", err)
			return
		}
		g.log.Info("the feature level was raised: all nodes run a version that knows it", "level", level)
	})
}

// commonLevel returns the highest feature level that all other members know, or 0 if the status of one is older than
// maxStatusAge.
func (r *levelRaiser) commonLevel(now time.Time) uint64 {
	g := r.group
	common := ^uint64(0)
	for _, member := range g.members.all() {
		if member.ID == g.node.raftID() {
			continue
		}
		s, ok := g.peers.last(string(member.ID))
		if !ok || now.Sub(s.requestedAt) > maxStatusAge {
			return 0
		}
		common = min(common, s.FeatureLevel)
	}
	return common
}
