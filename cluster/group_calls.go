package cluster

import (
	"context"
	"encoding/binary"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/cluster/proposal"
)

// This file has the calls that a group makes to other nodes on behalf of its components.

// sendTimeoutNow asks the node at an address (link.To) to stand for election in a term.
func (g *group) sendTimeoutNow(at raft.ServerAddress, term uint64) error {
	ctx, cancel := context.WithTimeout(g.tasks.Context(), g.options.ElectionTimeout)
	defer cancel()
	_, err := g.call(ctx, string(at), protocol.CallTimeoutNow, binary.BigEndian.AppendUint64(nil, term))
	return err
}

// ping returns nil if the node at an address (link.To) answers.
func (g *group) ping(at raft.ServerAddress) error {
	ctx, cancel := context.WithTimeout(g.tasks.Context(), g.options.ElectionTimeout)
	defer cancel()
	answer, err := g.call(ctx, string(at), protocol.CallStatus, g.leaderTime.Tell(g.state.Leadership(), g.progress.Index()))
	status, _ := protocol.DecodeStatus(answer)
	if status.IsFenced {
		return protocol.ErrFenced
	}
	return err
}

// recallMember is called when another node or another cluster answers at a member's address. It tells that node that this cluster has a
// member there.
func (g *group) recallMember(ctx context.Context, member raft.Server) {
	g.node.sendNotice(ctx, datadir.Member{ID: string(member.ID), Addr: g.members.Address(member)}, g.members.Located())
}

// mayVoteWith reports whether this node and another may request or grant each other's votes. The two nodes first exchange their positions
// (see package rollback), unless they have already done so since this node started.
func (g *group) mayVoteWith(id raft.ServerID, addr raft.ServerAddress) bool {
	if g.positions.Exchanged(string(id)) {
		return !g.transport.Silenced()
	}
	ctx, cancel := context.WithTimeout(g.tasks.Context(), min(g.options.ElectionTimeout, time.Second))
	defer cancel()
	return g.positions.Exchange(ctx, string(id), g.members.Locate(raft.Server{ID: id, Address: addr}))
}

// electionPoll is how often proposeEmpty checks whether the notice of this node's election has arrived.
const electionPoll = 5 * time.Millisecond

// proposeEmpty puts an empty entry in the log, through the leader, and waits until this node has applied at least one more entry.
func (g *group) proposeEmpty(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, proposal.Timeout)
	defer cancel()
	from := g.progress.Index()
	addr, id := g.state.Leader()
	for id == g.node.id && g.state.Leadership() == nil && ctx.Err() == nil { // it has just been elected
		time.Sleep(electionPoll)
		addr, id = g.state.Leader()
	}
	if g.state.Leadership() != nil {
		_, err := g.proposer.Propose(ctx, nil, nil)
		return err
	}
	if addr == "" {
		return g.state.NotLeader()
	}
	if _, err := g.call(ctx, link.To(id, addr), protocol.CallProposeEmpty, nil); err != nil {
		return err
	}
	return g.progress.Wait(ctx, from+1)
}
