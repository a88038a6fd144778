package cluster

import (
	"context"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/link"
)

// FindLeader returns the id and the term of a node that says that it leads a group. It asks each node in ids once. The first should be the
// likely leader, because the others are asked only if it does not lead or is slow to answer. The returned ID is empty if no node leads.
func (n *Node) FindLeader(ctx context.Context, number int, ids []string) (id string, term uint64) {
	return n.poller.FindLeader(ctx, number, ids)
}

// CheckWithout returns nil as soon as it has verified that a group keeps a majority without the node excludedID. Otherwise it keeps
// trying until ctx ends, and returns CheckMajority's error, so ctx needs a deadline. leaderCandidates lists the IDs of the nodes to ask for
// the leader, as for FindLeader.
func (n *Node) CheckWithout(ctx context.Context, number int, leaderCandidates []string, excludedID string) error {
	return n.poller.CheckWithout(ctx, number, leaderCandidates, excludedID)
}

// callNode makes a call to a group on the member of group 0 with the given ID, which may be this node.
func (n *Node) callNode(ctx context.Context, number int, id string, kind byte, body []byte) ([]byte, error) {
	if id == n.id {
		return n.handleCall(ctx, id, kind, number, body)
	}
	addr, ok := n.addressOf(id)
	if !ok {
		return nil, protocol.ErrMemberUnknown
	}
	return n.calls.Call(ctx, link.To(id, addr), kind, number, body)
}

// nameOf returns the name of the member of group 0 with the given ID.
func (n *Node) nameOf(id string) string {
	root, err := n.group(0)
	if err != nil {
		return "node " + id
	}
	return root.names.OfID(id)
}
