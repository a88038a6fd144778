package cluster

import (
	"context"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
)

// watchLeader passes Raft's notices of a new leader on to notices, until the group stops.
func (g *group) watchLeader() {
	changes := make(chan raft.Observation, 1) // if it is full, a notice is on its way already
	observer := raft.NewObserver(changes, false, func(o *raft.Observation) bool {
		seen, ok := o.Data.(raft.LeaderObservation)
		if ok { // Raft calls this function on its main loop, so the term is still that of the leader
			g.reporter.LeaderSeen(raft.Server{ID: seen.LeaderID, Address: seen.LeaderAddr}, o.Raft.CurrentTerm())
		}
		return ok
	})
	g.state.Raft().RegisterObserver(observer)
	defer g.state.Raft().DeregisterObserver(observer)
	term := g.state.Raft().CurrentTerm()
	if addr, id := g.state.Raft().LeaderWithID(); term == g.state.Raft().CurrentTerm() { // Raft may have found it before there was an observer
		g.reporter.LeaderSeen(raft.Server{ID: id, Address: addr}, term)
	}
	_, former := g.state.Raft().LeaderWithID()
	for {
		select {
		case <-changes:
			g.state.NotifyLeaderChanged()
			if _, id := g.state.Raft().LeaderWithID(); id != former && g.number == 0 {
				g.peers.Poll(func(peer raft.ServerID) bool { return peer == former }) // for Peer.Down, which clients are about to ask for
				former = id
			}
		case <-g.tasks.Done():
			return
		}
	}
}

// LeaderChanged returns a channel that is closed when this node next learns of a new leader, or that there is none. It returns nil if
// the node does not have the group.
func (n *Node) LeaderChanged(number int) <-chan struct{} {
	g, err := n.group(number)
	if err != nil {
		return nil
	}
	return g.state.LeaderChanged()
}

// The pauses of AwaitRetry. A new leader takes requests only some ms after the others have learned of it.
const (
	shortestRetryPause = 5 * time.Millisecond
	longestRetryPause  = 100 * time.Millisecond
)

// AwaitRetry returns when it makes sense to send a request again that no leader has taken: when this node learns of another
// leader, or after a pause that grows with the number of attempts. It returns an error if ctx ends before.
func (n *Node) AwaitRetry(ctx context.Context, number, attempts int) error {
	g, err := n.group(number)
	if err != nil {
		return err
	}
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

// retryRead makes a request for a read, and repeats it while there is no leader that answers. If ctx ends meanwhile, it returns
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
