package cluster

import (
	"context"
	"fmt"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/internal/claims"
)

// This file keeps a node from starting when another process already runs as the same member. A rejection lasts until an operator lifts it.
// Otherwise a copy that is restarted automatically would take over as soon as the member is down for a moment.

// refuseCopy returns an error if the directory was rejected before, or if it starts at a new address while the original still answers.
func (n *Node) refuseCopy(ctx context.Context) error {
	id := n.dir.Identity()
	if err := n.rejection(id.Place); err != nil {
		return err
	}
	moved := id.ClusterID != "" && id.ClusterAddr != "" && id.ClusterAddr != n.addr
	if moved && claims.HasOriginalAt(ctx, n.link, id.ClusterAddr) {
		return n.markRejected(datadir.Place{CopyOf: id.ClusterAddr})
	}
	return nil
}

// markRejected saves place, in which CopyOf or ReplacedBy is set, and returns the error with which this node has to stop.
func (n *Node) markRejected(place datadir.Place) error {
	n.dir.TrySave(n.log, func(id *datadir.Identity) { id.Place = place })
	return n.rejection(place)
}

// rejection returns why a directory with this Place may not start, or nil.
func (n *Node) rejection(place datadir.Place) error {
	switch {
	case place.CopyOf != "":
		return fmt.Errorf("directory %s %w: node %s was found running at %s. To add a node, start with an empty directory. To make a "+
			"separate cluster from copies, run `redraft fork`. To move the member here, stop the original and run `redraft confirm-move`",
			n.dir.Path(), errCopy, n.id, place.CopyOf)
	case place.ReplacedBy != "":
		return fmt.Errorf("%w: the cluster knows node %s at %s, so one of the two data directories is a copy. The data in %s is kept. "+
			"To make this node the member, stop the other process and run `redraft confirm-move`",
			errReplaced, n.id, place.ReplacedBy, n.dir.Path())
	}
	return nil
}
