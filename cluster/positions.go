package cluster

import (
	"context"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/seeded"
	"github.com/redraftdb/redraft/cluster/rollback"
)

// positionsGroup is a group as its rollback.Detector sees it.
type positionsGroup struct{ *group }

// newDetector returns the Detector of a group.
func newDetector(g *group) *rollback.Detector {
	d := rollback.New(g.node.id, positionsGroup{g})
	d.IgnoreLoss = seeded.Bug == seeded.EmptiedVoter
	return d
}

// State returns how far this node is.
func (g positionsGroup) State() rollback.State {
	state := rollback.State{
		StoresCreated: g.dir.Identity().StoresCreated,
		Last:          g.state.Raft().LastIndex(),
		Applied:       g.progress.Index(),
		Term:          g.state.Raft().CurrentTerm(),
	}
	if !g.claimant.isNewcomer() {
		state.Addr = g.node.addr
	}
	return state
}

// Members returns the ids of the members.
func (g positionsGroup) Members() []string {
	var ids []string
	for _, s := range g.members.all() {
		ids = append(ids, string(s.ID))
	}
	return ids
}

// Exchange sends positions to another node and returns its answer.
func (g positionsGroup) Exchange(ctx context.Context, addr string, positions []byte) ([]byte, error) {
	if !g.gate.IsOpen() {
		return nil, protocol.ErrFenced
	}
	answer, err := g.call(ctx, addr, protocol.CallPositions, positions)
	if protocol.IsUnknownCall(err) {
		return nil, rollback.ErrOldVersion
	}
	return answer, err
}

// Lost ends this node.
func (g positionsGroup) Lost(why string, storesCreated int64) {
	g.fatal(g.discardState(why, storesCreated))
}

// mayVoteWith reports whether a vote may pass between this node and another. It exchanges positions first if that has not been
// done since this node's start.
func (g *group) mayVoteWith(id raft.ServerID, addr raft.ServerAddress) bool {
	if g.positions.Exchanged(string(id)) {
		return !g.transport.Silenced()
	}
	ctx, cancel := context.WithTimeout(g.tasks.Context(), min(g.options.ElectionTimeout, time.Second))
	defer cancel()
	return g.positions.Exchange(ctx, string(id), g.locate(raft.Server{ID: id, Address: addr}))
}
