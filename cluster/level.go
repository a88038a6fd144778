package cluster

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/raftstate"
	"github.com/redraftdb/redraft/cluster/internal/roster"
	"github.com/redraftdb/redraft/cluster/internal/tasks"
	"github.com/redraftdb/redraft/cluster/proposal"
)

// This file raises the feature level.
//
// A rolling upgrade replaces the nodes one after the other, so for a while two versions apply the same log. Both must reach the same state.
// So any change that a new version makes to Apply is gated by the feature level, a number in the replicated state:
//
//  1. Each node says, in its answer to protocol.CallStatus, the highest feature level that its Machine can apply. A version that says
//     nothing knows level 0.
//  2. When every member, voter or not, has told the leader within roster.MaxStatusAge that it knows a higher level than the current one,
//     the leader proposes an entry that raises the level.
//  3. Each node changes its behaviour when it applies that entry.
//  4. From then on a node that does not know the level cannot join. A member that does not know it stops at that entry, or at a
//     snapshot that was made after it.
//
// A member that is down keeps the level where it is, until the member returns with the new version or is removed.

// levelRequests is the feature level from which nodes support requests (proposal.Request) and entries that name their term.
const levelRequests = 3

// levelTimes is the feature level from which entries have the times of their items (entry.Times).
const levelTimes = 13

// knowsRequests reports whether m has reached levelRequests.
func knowsRequests(m Machine) bool {
	level, _ := m.FeatureLevels()
	return level >= levelRequests
}

// levelRaiser raises the feature level of a group.
type levelRaiser struct {
	machine  Machine
	self     protocol.Self
	tasks    *tasks.Set
	state    *raftstate.State
	members  *roster.Members
	peers    *roster.Peers
	proposer *proposal.Proposer
	log      *slog.Logger

	newestLevel func() uint64             // the highest level that this node says it knows
	levelItem   func(level uint64) []byte // Options.LevelItem; may be nil

	raising atomic.Bool // a proposal is on its way
}

// check raises the feature level if this node leads and every member knows a higher one. Housekeeping calls it. Only one proposal
// is made at a time.
func (r *levelRaiser) check() {
	l := r.state.Leadership()
	if l == nil || l.Term() == 0 || r.levelItem == nil {
		return
	}
	current, _ := r.machine.FeatureLevels()
	level := min(r.newestLevel(), r.commonLevel(time.Now()))
	if level <= current || !r.raising.CompareAndSwap(false, true) {
		return
	}
	r.tasks.SpawnChild(func() {
		defer r.raising.Store(false)
		ctx, cancel := context.WithTimeout(r.tasks.Context(), proposal.Timeout)
		defer cancel()
		if err := r.propose(ctx, level); err != nil {
			r.log.Warn("the feature level could not be raised, trying again", "level", level, "error", err)
			return
		}
		r.log.Info("the feature level was raised: all nodes run a version that knows it", "level", level)
	})
}

// propose proposes the item that raises the feature level, if there is one.
func (r *levelRaiser) propose(ctx context.Context, level uint64) error {
	item := r.levelItem(level)
	if item == nil {
		return nil
	}
	_, err := r.proposer.Propose(ctx, [][]byte{item}, nil)
	return err
}

// commonLevel returns the highest feature level that all other members know, or 0 if any member's status is missing or older than
// roster.MaxStatusAge.
func (r *levelRaiser) commonLevel(now time.Time) uint64 {
	common := ^uint64(0)
	for _, member := range r.members.All() {
		if member.ID == r.self.RaftID() {
			continue
		}
		s, ok := r.peers.Last(string(member.ID))
		if !ok || now.Sub(s.RequestedAt) > roster.MaxStatusAge {
			return 0
		}
		common = min(common, s.FeatureLevel)
	}
	return common
}
