package cluster

import (
	"context"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/internal/fence"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/raftstate"
	"github.com/redraftdb/redraft/cluster/internal/roster"
	"github.com/redraftdb/redraft/cluster/rollback"
)

// positionsGroup is a group as its rollback.Detector sees it.
type positionsGroup struct {
	self     protocol.Self
	state    *raftstate.State
	members  *roster.Members
	progress *raftstate.Progress
	dir      *datadir.Dir
	gate     *fence.Gate
	call     protocol.CallFunc

	discardState func(why string, storesCreated int64)
}

// State returns this node's position in the log.
func (g *positionsGroup) State() rollback.State {
	state := rollback.State{
		StoresCreated: g.dir.Identity().StoresCreated,
		Last:          g.state.Raft().LastIndex(),
		Applied:       g.progress.Index(),
		Term:          g.state.Raft().CurrentTerm(),
	}
	if !g.members.IsNewcomer() {
		state.Addr = g.self.Addr
	}
	return state
}

// Members returns the ids of the members.
func (g *positionsGroup) Members() []string {
	var ids []string
	for _, s := range g.members.All() {
		ids = append(ids, string(s.ID))
	}
	return ids
}

// Exchange sends positions to another node and returns its answer.
func (g *positionsGroup) Exchange(ctx context.Context, addr string, positions []byte) ([]byte, error) {
	if !g.gate.IsOpen() {
		return nil, protocol.ErrFenced
	}
	answer, err := g.call(ctx, addr, protocol.CallPositions, positions)
	if protocol.IsUnknownCall(err) {
		return nil, rollback.ErrOldVersion
	}
	return answer, err
}

// Lost stops this node, and makes its next start discard the group's state and fetch the leader's.
func (g *positionsGroup) Lost(why string, storesCreated int64) {
	g.discardState(why, storesCreated)
}
