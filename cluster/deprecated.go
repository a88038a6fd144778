package cluster

import (
	"context"
	"time"
)

// Add adds a member without a vote.
//
// Deprecated: Use [Node.AddMember].
func (n *Node) Add(ctx context.Context, number int, id, addr string) error {
	return n.AddMember(ctx, number, id, addr)
}

// Remove removes a member.
//
// Deprecated: Use [Node.RemoveMember].
func (n *Node) Remove(ctx context.Context, number int, id string) error {
	return n.RemoveMember(ctx, number, id)
}

// Transfer transfers the leadership.
//
// Deprecated: Use [Node.TransferLeadership].
func (n *Node) Transfer(ctx context.Context, number int, id string) error {
	return n.TransferLeadership(ctx, number, id)
}

// Snapshot takes a snapshot.
//
// Deprecated: Use [Node.TakeSnapshot].
func (n *Node) Snapshot(ctx context.Context, number int) error { return n.TakeSnapshot(ctx, number) }

// ReadIndex waits until the state has every write that was acknowledged before the call.
//
// Deprecated: Use [Node.WaitLinearizable].
func (n *Node) ReadIndex(ctx context.Context, number int, strict bool) error {
	return n.WaitLinearizable(ctx, number, strict)
}

// Bounded waits until the state is at most d old.
//
// Deprecated: Use [Node.WaitFresh].
func (n *Node) Bounded(ctx context.Context, number int, d time.Duration) error {
	return n.WaitFresh(ctx, number, d)
}

// Elapsed returns how many ms the Machine's clock is behind.
//
// Deprecated: Use [Node.ClockLag].
func (n *Node) Elapsed(number int) int64 { return n.ClockLag(number) }
