package cluster

import (
	"context"
	"errors"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/proposal"
)

// This file starts and stops the goroutines of a group. docs/internals/threads.md lists them.

// start starts the group's goroutines.
func (g *group) start() {
	g.members.Started()
	g.tasks.Spawn(g.reporter.Run)
	g.tasks.Spawn(g.watchLeadership)
	g.tasks.Spawn(g.watchLeader)
	g.tasks.Spawn(g.proposer.Run)
	g.tasks.Spawn(g.snapshotter.Run)
	g.tasks.Spawn(g.space.Run)
	g.tasks.Spawn(func() { g.undo.Run(g.tasks.Context()) })
	g.tasks.Spawn(g.newHousekeeping().run)
	if !g.options.leaseClockStops {
		g.tasks.Spawn(func() { g.lease.Run(g.tasks.Context()) })
	}
	g.tasks.Spawn(func() { g.election.run(g.tasks.Context()) })
	g.tasks.Spawn(g.registration.Run)
	g.tasks.Spawn(g.search.Run)
	if g.replacer != nil {
		g.tasks.Spawn(g.replacer.Run)
	}
}

// watchLeadership begins and ends leaderships according to Raft's notices. Raft blocks until a notice is taken, so
// watchLeadership never waits for Raft.
//
// A node whose log lacks the entry that made it a member begins no leadership, because Raft steps down at once (notifyingLog.StoreLogs).
func (g *group) watchLeadership() {
	for {
		select {
		case leads := <-g.leadershipNotices:
			g.state.EndLeadership()
			if leads && g.state.Raft().LastIndex() >= g.dir.Identity().Confirmed.Index {
				g.admission.Reset() // forget the limits of an earlier leadership
				g.state.BeginLeadership(proposal.BeginLeadership(g.node.clocks))
				g.lease.Wake()
				g.space.Notify()
			}
			g.proposer.Notify()
		case <-g.tasks.Done():
			g.state.EndLeadership()
			return
		}
	}
}

// watchLeader passes Raft's notices of a new leader on to the reporter and to State.LeaderChanged, until the group stops.
func (g *group) watchLeader() {
	changes := make(chan raft.Observation, 1) // if the channel is full, a notice is already pending
	observer := raft.NewObserver(changes, false, func(o *raft.Observation) bool {
		seen, ok := o.Data.(raft.LeaderObservation)
		if ok { // Raft calls this function on its main loop, so the term is still the leader's
			g.reporter.LeaderSeen(raft.Server{ID: seen.LeaderID, Address: seen.LeaderAddr}, o.Raft.CurrentTerm())
		}
		return ok
	})
	g.state.Raft().RegisterObserver(observer)
	defer g.state.Raft().DeregisterObserver(observer)
	term := g.state.Raft().CurrentTerm()
	addr, id := g.state.Raft().LeaderWithID() // Raft may have found a leader before the observer was registered
	if term == g.state.Raft().CurrentTerm() {
		g.reporter.LeaderSeen(raft.Server{ID: id, Address: addr}, term)
	}
	_, oldLeader := g.state.Raft().LeaderWithID()
	for {
		select {
		case <-changes:
			g.state.NotifyLeaderChanged()
			if _, id := g.state.Raft().LeaderWithID(); id != oldLeader && g.number == 0 {
				g.peers.Poll(func(peer raft.ServerID) bool { return peer == oldLeader }) // refresh Peer.Down before clients ask
				oldLeader = id
			}
		case <-g.tasks.Done():
			return
		}
	}
}

// transferBeforeStop transfers the leadership to another voter, if this node leads and there is another voter.
func (g *group) transferBeforeStop(ctx context.Context) {
	if g.state.Raft().State() != raft.Leader || len(g.members.Voters()) < 2 || g.transport.Silenced() || ctx.Err() != nil {
		return
	}
	if err := g.changes.Transfer(ctx, ""); err != nil {
		g.log.Warn("the leadership could not be transferred before this node stops", "error", err)
	}
}

// stop stops Raft and the group's goroutines, and closes the stores.
func (g *group) stop() error {
	g.proposer.Close()
	g.changes.Close()
	g.drain(time.Second)
	g.tasks.End()
	shutdown := g.state.Raft().Shutdown()
	_ = g.transport.Close() // otherwise Raft could wait for answers that never come
	err := shutdown.Error()
	g.closed.Store(true)
	g.proposer.Abort()
	g.proposer.Requests().SetAllUnknown()
	g.state.SetDown()
	g.tasks.Wait()
	g.snapshotter.InProgress.Lock() // callers of TakeSnapshot and BetweenSnapshots may still write to the directory
	defer g.snapshotter.InProgress.Unlock()
	if !g.transport.Silenced() { // after Abort or a fatal error, writing to the disk might hang
		g.undo.close()
	}
	return errors.Join(err, g.stores.Close())
}

// drain waits until no proposal, change or transfer is in flight, but not longer than d. Once Raft stops, it may never report their
// results. It does not wait if the transport was silenced by Abort or a fatal error.
func (g *group) drain(d time.Duration) {
	deadline := time.Now().Add(d)
	inFlight := func() bool { return g.proposer.HasInFlight() || g.changes.HasInFlight() }
	for inFlight() && !g.transport.Silenced() && time.Now().Before(deadline) {
		time.Sleep(time.Millisecond)
	}
}
