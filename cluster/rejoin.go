package cluster

import (
	"context"
	"errors"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/founding"
	"github.com/redraftdb/redraft/cluster/join"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/cluster/proposal"
)

// A node with Options.Discovery that was removed from its cluster joins it again by itself:
//
//  1. While it has no leader, it asks the leader whether it was removed.
//  2. The leader says yes only if it has committed an entry after the removal. A removal that is not committed may be undone. The node
//     would then be a voter without the entries that it had acknowledged.
//  3. The node records the answer in node.json, and starts again.
//  4. It saves a new identity with founding.State.Met set, and joins. Joining moves its old stores aside.

// errRemoved is why a node has to restart after step 3.
var errRemoved = errors.New("this node was removed from the cluster, and joins it again as a new member")

// rejoinIfRemoved performs steps 1 and 3.
func (g *group) rejoinIfRemoved() {
	n := g.node
	ctx, cancel := context.WithTimeout(g.tasks.Context(), proposal.Timeout)
	defer cancel()
	addr, err := n.discoverMember(ctx)
	if err != nil {
		return
	}
	response, err := n.joiner.Send(ctx, link.To("", addr), n.joiner.NewRequest(join.KindRemoved, 0))
	if err != nil || !response.Removed {
		return
	}
	if err := n.dir.Save(func(id *datadir.Identity) { id.Removed = true }); err != nil {
		n.fatal(err)
		return
	}
	n.fatal(&restartNeeded{cause: errRemoved, immediately: true})
}

// forgetMembership performs step 4, if node.json says that the node was removed. The node gets a new id unless the options name one.
func forgetMembership(dir *datadir.Dir, o *Options) error {
	if !dir.Identity().Removed || o.Discovery == nil {
		return nil
	}
	return dir.Save(func(id *datadir.Identity) {
		*id = datadir.Identity{NodeID: id.NodeID, LogStore: id.LogStore, LeaseMS: id.LeaseMS, StoresCreated: id.StoresCreated,
			Founding: founding.State{Met: true}}
		if o.NodeID == "" {
			id.NodeID = datadir.RandomID()
		}
	})
}
