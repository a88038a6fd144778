package health

import (
	"context"
	"errors"

	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/leaders"
)

// Checker runs the checks of one node. Once its exported fields are set, any goroutine may call its methods.
type Checker struct {
	Node    *core.Node
	Groups  *groups.Set
	Leaders *leaders.View

	stopChecks stopChecks
}

// CheckReady returns nil if clients should use this node: it is a member, has caught up, and a linearizable read would succeed. Otherwise
// the error says why not, in a sentence for an operator. The sentence does not name any key or address.
//
// In a sharded cluster the node must also have caught up with its data groups once since it started, so that a rolling restart waits for
// them. From then on only group 0 counts: a node that loses one data group still serves the slots of the others.
//
// CheckReady may ask the leader, and waits for half a second at most. It does not lock the machine.
func (ch *Checker) CheckReady(ctx context.Context) error {
	c := ch.Node.Cluster()
	switch {
	case ch.Node.Stopping.Load():
		return errors.New("the node is shutting down")
	case c == nil:
		return errors.New(ch.Node.Start.Explain("the node is loading its data, or waits to join a cluster"))
	case c.Removed(core.RootGroup):
		return errors.New("the node was removed from the cluster")
	case c.Status(core.RootGroup).LeaderID == "":
		return errors.New("the node knows no leader: an election is under way, or the node cannot reach a majority of the voters")
	case !ch.Node.Ready.Load():
		return errors.New(ch.Node.Start.Explain("the node is catching up with the cluster, or waits for the voters of bootstrap-expect"))
	case !ch.Groups.Controller.Load().CaughtUp():
		return errors.New("the node is catching up with its data groups")
	}
	ctx, cancel := context.WithTimeout(ctx, core.StateTimeout)
	defer cancel()
	lagging := c.WaitLinearizable(ctx, core.RootGroup, false) != nil // catch up first: a migration may just have begun or ended
	if err := ch.CheckSourceLoaded(); err != nil {
		return err
	}
	if lagging {
		return errors.New("the node cannot confirm that its data are current: it lags behind, executes a long command, or is cut off")
	}
	return nil
}

// CheckSourceLoaded returns an error while a migration or a restore makes reads fail with LOADING. The error does not name any address.
//
// Only probes may depend on this check. A node must be able to start, join and stop during the migration, because the migration needs a
// leader and may need an operator.
func (ch *Checker) CheckSourceLoaded() error {
	source := ch.Node.Machine.Source()
	switch {
	case ch.Node.ClusterMap().IsRestoring():
		return errors.New("the keys of the cluster are being restored from a backup")
	case !source.Incomplete():
		return nil
	case source.Stopped != "":
		return errors.New("the migration has stopped before the data were complete: INFO migration says why, and REPLICAOF NO ONE ends it")
	}
	return errors.New("the cluster is loading the data of the Redis server that REPLICAOF named")
}
