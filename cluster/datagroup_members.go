package cluster

import (
	"context"
	"errors"
	"sync"

	"github.com/redraftdb/redraft/cluster/internal/claims"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/join"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/cluster/panics"
)

// This file covers how the membership of a data group differs from that of group 0. The members of a data group are also members of group
// 0, which knows their addresses.

var errNoLeaderFound = errors.New("no member of the group that answers knows a leader")

// findLeader asks the nodes of GroupOptions.Members, and returns the link address of the leader with the newest term.
func (b *groupBase) findLeader(ctx context.Context) (string, error) {
	if b.memberIDs == nil {
		return "", errNoLeaderFound
	}
	ctx, cancel := context.WithTimeout(ctx, protocol.ReachTimeout)
	defer cancel()
	n := b.node
	ids := b.memberIDs()
	statuses := make([]protocol.NodeStatus, len(ids))
	var requests sync.WaitGroup
	for i, id := range ids {
		if addr, ok := n.addressOf(id); ok && id != n.id {
			requests.Go(panics.Guard(n.fatal, func() {
				if answer, err := n.calls.Call(ctx, link.To(id, addr), protocol.CallStatus, b.number, nil); err == nil {
					statuses[i], _ = protocol.DecodeStatus(answer) // a status that cannot be decoded names no leader
				}
			}))
		}
	}
	requests.Wait()
	var newest protocol.NodeStatus
	for _, s := range statuses {
		if s.LeaderID != "" && s.LeaderID != n.id && s.Term > newest.Term {
			newest = s
		}
	}
	addr, ok := n.addressOf(newest.LeaderID)
	if !ok {
		return "", errNoLeaderFound
	}
	return link.To(newest.LeaderID, addr), nil
}

// askIfRemoved asks the leader of a data group whether this node was removed. Asking the members that this node's log lists is not enough:
// the log may be empty, or those members may all have left the group since.
func (g *group) askIfRemoved(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, claims.SearchTimeout)
	defer cancel()
	addr, err := g.findLeader(ctx)
	if err != nil {
		return
	}
	if response, err := g.joiner.Send(ctx, addr, g.joiner.NewRequest(join.KindRemoved, 0)); err == nil && response.Removed {
		g.members.MarkRemoved()
	}
}
