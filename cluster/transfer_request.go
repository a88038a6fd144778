package cluster

import (
	"context"
	"encoding/binary"
	"errors"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
)

var (
	errTermOver     = errors.New("there was an election meanwhile")
	errLeaderTooOld = errors.New("the leader runs an earlier version; send it RAFT TRANSFER")
)

// RequestTransfer asks the leader of a term to transfer the leadership to the voter with the given ID. Unlike TransferLeadership, it works
// on any member. The leader of any other term rejects the request, so a request that arrives late or twice causes no second transfer. After
// an error the transfer may have taken place.
func (n *Node) RequestTransfer(ctx context.Context, number int, term uint64, id string) error {
	g, err := n.group(number)
	if err != nil {
		return err
	}
	request := append(binary.BigEndian.AppendUint64(nil, term), id...)
	_, leaderID := g.state.Leader()
	if leaderID == n.id {
		return g.handleTransfer(ctx, n.id, request)
	}
	leader, ok := g.members.Find(leaderID)
	if !ok {
		return g.state.NotLeader()
	}
	_, err = g.call(ctx, g.members.Locate(leader), protocol.CallTransfer, request)
	if protocol.IsUnknownCall(err) {
		return errLeaderTooOld
	}
	return err
}

// handleTransfer executes a request of RequestTransfer.
func (g *group) handleTransfer(ctx context.Context, from string, request []byte) error {
	const termSize = 8
	if len(request) < termSize {
		return protocol.ErrMalformed
	}
	if _, member := g.members.Find(from); !member {
		return errNoMember
	}
	if binary.BigEndian.Uint64(request) != g.state.Raft().CurrentTerm() {
		return errTermOver
	}
	return g.changes.Transfer(ctx, string(request[termSize:]))
}
