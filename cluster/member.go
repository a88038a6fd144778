package cluster

import (
	"context"
	"io"
	"sync/atomic"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
)

// Member is a node in the membership of a group.
type Member struct {
	// ID and Addr are the node's id and the address of its cluster port.
	ID, Addr string
	// Voter says whether the node counts for elections and commits.
	Voter bool
}

// Members returns the membership as this node knows it. The newest change may not be committed yet. The addresses are those at which
// this node has found the members.
func (n *Node) Members(number int) []Member {
	g, err := n.group(number)
	if err != nil {
		return nil
	}
	var out []Member
	for _, m := range g.members.Located() {
		out = append(out, Member{ID: m.ID, Addr: m.Addr, Voter: m.Voter})
	}
	return out
}

// AddMember adds a non-voter with the given ID and cluster address; Promote makes it a voter. AddMember does nothing if the node is already
// a member at that address. It must be called on the leader.
func (n *Node) AddMember(ctx context.Context, number int, id, addr string) error {
	g, err := n.group(number)
	if err != nil {
		return err
	}
	return g.changes.Add(ctx, id, addr)
}

// RemoveMember removes a member. It must be called on the leader. The leader may remove itself if there is another voter, and then steps
// down.
func (n *Node) RemoveMember(ctx context.Context, number int, id string) error {
	g, err := n.group(number)
	if err != nil {
		return err
	}
	return g.changes.Remove(ctx, id)
}

// Promote gives a member a vote at once. If the member is far behind, commits may have to wait until it has caught up. Only the
// leader can promote a member.
func (n *Node) Promote(ctx context.Context, number int, id string) error {
	g, err := n.group(number)
	if err != nil {
		return err
	}
	return g.changes.Promote(ctx, id)
}

// Demote takes a member's vote away. It must be called on the leader.
func (n *Node) Demote(ctx context.Context, number int, id string) error {
	g, err := n.group(number)
	if err != nil {
		return err
	}
	return g.changes.Demote(ctx, id)
}

// TransferLeadership transfers the leadership to a voter. If id is empty, it picks the voter with the most entries. It must be called on
// the leader.
func (n *Node) TransferLeadership(ctx context.Context, number int, id string) error {
	g, err := n.group(number)
	if err != nil {
		return err
	}
	return g.changes.Transfer(ctx, id)
}

// BetweenSnapshots calls f while no snapshot is being taken or installed, and returns f's error. Snapshots, Close and Abort wait for f, so
// f must not wait for a client or for another node. If ctx ends before f can begin, BetweenSnapshots returns ctx.Err().
//
// The argument of f wraps a writer so that it pauses while clients are writing, as the writer of a snapshot does.
func (n *Node) BetweenSnapshots(ctx context.Context, number int, f func(paced func(io.Writer) io.Writer) error) error {
	g, err := n.group(number)
	if err != nil {
		return err
	}
	g.snapshotter.InProgress.Lock()
	defer g.snapshotter.InProgress.Unlock()
	if err := ctx.Err(); err != nil {
		return err
	}
	if g.tasks.Stopping() {
		return protocol.ErrNoGroup
	}
	return f(g.applier.Paced)
}

// TakeSnapshot takes a snapshot of this node's state now.
func (n *Node) TakeSnapshot(ctx context.Context, number int) error {
	g, err := n.group(number)
	if err != nil {
		return err
	}
	return g.snapshotter.Take(ctx)
}

// TakeSnapshotUnless is like TakeSnapshot, but it stops writing and returns an error once cancelled is set. The last snapshot and the log
// then stay as they are.
func (n *Node) TakeSnapshotUnless(ctx context.Context, number int, cancelled *atomic.Bool) error {
	g, err := n.group(number)
	if err != nil {
		return err
	}
	return g.snapshotter.TakeUnless(ctx, cancelled)
}
