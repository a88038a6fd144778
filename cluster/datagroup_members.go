package cluster

import (
	"context"
	"errors"
	"sync"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/join"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/cluster/panics"
)

// This file has what is different about the membership of a data group. Its members are nodes of group 0, which knows their addresses.

var errNoLeaderFound = errors.New("no member of the group that answers knows a leader")

// findLeader asks the nodes of GroupOptions.Members, and returns the link address of the one that is the leader in the newest term.
func (b *groupBase) findLeader(ctx context.Context) (string, error) {
	if b.memberIDs == nil {
		return "", errNoLeaderFound
	}
	ctx, cancel := context.WithTimeout(ctx, protocol.ReachTimeout)
	defer cancel()
	n, ids := b.node, b.memberIDs()
	statuses := make([]protocol.NodeStatus, len(ids))
	var requests sync.WaitGroup
	for i, id := range ids {
		if addr, ok := n.addressOf(id); ok && id != n.id {
			requests.Go(panics.Guard(n.fatal, func() {
				if answer, err := n.calls.Call(ctx, link.To(id, addr), protocol.CallStatus, b.number, nil); err == nil {
					statuses[i], _ = protocol.DecodeStatus(answer) // after an error it names no leader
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

// askIfRemoved asks the leader of a data group whether this node was removed. The members in this node's log may not be able to tell: the
// log may be empty, or they may all have left the group since.
func (g *group) askIfRemoved(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	addr, err := g.findLeader(ctx)
	if err != nil {
		return
	}
	if response, err := g.joiner.Send(ctx, addr, g.joiner.NewRequest(join.KindRemoved, 0)); err == nil && response.Removed {
		g.members.markRemoved()
	}
}

// admit returns an error unless the node of a request may join now.
func (g memberRequests) admit(ctx context.Context, request *join.Request) error {
	if g.number == 0 {
		if err := g.options.Admit(ctx, request.Client); err != nil {
			return err
		}
		return g.checkSettings(request)
	}
	if err := g.checkRootAddress(request.ID, request.Addr); err != nil {
		return err
	}
	if g.admits != nil {
		if err := g.admits(request.ID); err != nil {
			return err
		}
	}
	return g.adoptAddress(ctx, request)
}

// adoptAddress lets a node join a data group at the address that it has in group 0. If it is a member at another address, that is changed.
// If another member has the address, that one gets a placeholder. Group 0 has made sure that only one process has the node's id.
func (g memberRequests) adoptAddress(ctx context.Context, request *join.Request) error {
	if _, member := g.members.find(request.ID); member {
		return g.changes.changeAddress(ctx, request.ID, request.Addr)
	}
	g.changes.mu.Lock()
	defer g.changes.mu.Unlock()
	if other, taken := g.members.at(request.Addr); taken && string(other.ID) != request.ID {
		return g.changes.displace(ctx, other)
	}
	return nil
}
