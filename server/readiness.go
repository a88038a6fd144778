package server

import (
	"context"
	"errors"
)

// CheckReady returns nil if clients should use this node: it is a member, has caught up, and a linearizable read would succeed.
// Otherwise the error says why not, in a sentence for an operator. The sentence names no key and no address.
//
// In a spread cluster the node must also have caught up with its data groups once, so that a rolling restart waits for that. Later only
// group 0 counts: without one data group, a node still serves the slots of the others.
//
// CheckReady may ask the leader, and waits for half a second at most. It does not lock the machine.
func (s *Server) CheckReady(ctx context.Context) error {
	c := s.cluster()
	switch {
	case s.stopping.Load():
		return errors.New("the node is shutting down")
	case c == nil:
		return errors.New("the node is loading its data, or waits to join a cluster")
	case c.Removed(rootGroup):
		return errors.New("the node was removed from the cluster")
	case c.Status(rootGroup).LeaderID == "":
		return errors.New("the node knows no leader: an election is under way, or the node cannot reach a majority of the voters")
	case !s.ready.Load():
		return errors.New("the node is catching up with the cluster, or waits for the voters of bootstrap-expect")
	case !s.controller.Load().CaughtUp():
		return errors.New("the node is catching up with its data groups")
	}
	ctx, cancel := context.WithTimeout(ctx, stateTimeout)
	defer cancel()
	lagging := c.WaitLinearizable(ctx, rootGroup, false) != nil // catch up first: a migration may just have begun or ended
	if err := s.checkSourceLoaded(); err != nil {
		return err
	}
	if lagging {
		return errors.New("the node cannot confirm that its data are current: it lags behind, executes a long command, or is cut off")
	}
	return nil
}

// checkSourceLoaded returns an error while a migration makes reads fail with LOADING. The error names no address.
//
// Only probes may depend on it. A node must start, join and stop meanwhile, because the migration needs a leader and may need an operator.
func (s *Server) checkSourceLoaded() error {
	switch source := s.machine.Source(); {
	case !source.Incomplete():
		return nil
	case source.Stopped != "":
		return errors.New("the migration has stopped before the data were complete: INFO migration says why, and REPLICAOF NO ONE ends it")
	}
	return errors.New("the cluster is loading the data of the Redis server that REPLICAOF named")
}
