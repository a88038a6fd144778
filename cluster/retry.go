package cluster

import (
	"context"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
)

// LeaderChanged returns a channel that is closed when this node next learns of a new leader, or that there is none. It returns nil if
// the node does not have the group.
func (n *Node) LeaderChanged(number int) <-chan struct{} {
	g, err := n.group(number)
	if err != nil {
		return nil
	}
	return g.state.LeaderChanged()
}

// The limits of AwaitRetry's pause. A new leader starts to accept requests a few ms after the other nodes have learned of it.
const (
	shortestRetryPause = 5 * time.Millisecond
	longestRetryPause  = 100 * time.Millisecond
)

// AwaitRetry waits until it makes sense to retry a request that no leader has accepted. It returns when this node learns of another leader,
// or after a pause that grows with the number of attempts. It returns an error if ctx ends first.
func (n *Node) AwaitRetry(ctx context.Context, number, attempts int) error {
	g, err := n.group(number)
	if err != nil {
		return err
	}
	// The pause doubles with each attempt. Limiting the shift prevents an overflow.
	pause := min(shortestRetryPause<<min(attempts, 10), longestRetryPause)
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-g.state.LeaderChanged():
	case <-timer.C:
	case <-ctx.Done():
	case <-g.tasks.Done():
		return protocol.ErrNoGroup
	}
	return ctx.Err()
}

// retryRead calls request, which prepares a read, and retries it while no leader answers. If ctx ends meanwhile, it returns
// the last error.
func (n *Node) retryRead(ctx context.Context, number int, request func(*group) error) error {
	g, err := n.group(number)
	if err != nil {
		return err
	}
	for attempts := 0; ; attempts++ {
		err := request(g)
		if err == nil || !protocol.IsNotLeader(err) || n.AwaitRetry(ctx, number, attempts) != nil {
			return err
		}
	}
}

// WaitLinearizable returns when this node's state covers everything that was acknowledged anywhere in the cluster before the call,
// so that a read of it is linearizable. A strict wait relies on no clock, and takes longer. Any node may call it. While there is no leader,
// it waits for an election.
func (n *Node) WaitLinearizable(ctx context.Context, number int, strict bool) error {
	return n.retryRead(ctx, number, func(g *group) error { return g.reads.Linearizable(ctx, strict) })
}

// WaitFresh returns when this node's state is at most d old. If it has to ask the leader and there is none, it waits for an election.
func (n *Node) WaitFresh(ctx context.Context, number int, d time.Duration) error {
	return n.retryRead(ctx, number, func(g *group) error { return g.reads.Fresh(ctx, d) })
}
