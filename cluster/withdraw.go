package cluster

import (
	"context"
	"time"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/join"
)

// This file undoes a join, for a node that has become a new member and cannot finish its start:
//
//  1. The leader remembers the entry that confirmed the join of a node that was not a member before.
//  2. The node asks for its removal, and names that entry. So a late request does not undo a later join.
//  3. The leader removes it, if it still leads in the term of that entry.
//  4. The node records the removal in node.json. Its next start joins as if the directory were empty.
//
// A member that has only lost its directory stays a member. So does a node whose request fails.

// withdrawTimeout limits steps 2 and 3.
const withdrawTimeout = 3 * time.Second

// IsNewMember reports whether Open has added this node to a cluster to which it has never belonged before.
func (n *Node) IsNewMember() bool { return n.joiner.AddedBy() != "" && !n.wasRemoved }

// Withdraw asks the leader to remove this node again, if Open has made it a new member. Otherwise it does nothing. It is for a node that
// stops because of an error before it has served clients, and may be called after Options.Fatal. The node must shut down afterwards.
func (n *Node) Withdraw(ctx context.Context) {
	if n.joiner.AddedBy() == "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, withdrawTimeout)
	defer cancel()
	_, err := n.joiner.Send(ctx, n.joiner.AddedBy(), n.joiner.NewRequest(join.KindWithdraw, n.joiner.Confirmed()))
	if err != nil {
		n.log.Warn("this node ends, and may stay a member: start it again, or send RAFT REMOVE "+n.id+" to the leader", "error", err)
		return
	}
	n.dir.TrySave(n.log, func(id *datadir.Identity) { id.Withdrawn = true })
}

// forgetWithdrawn resets the directory to its state before the join, if node.json has the record of step 4.
func forgetWithdrawn(dir *datadir.Dir) error {
	if !dir.Identity().Withdrawn {
		return nil
	}
	if err := dir.RemoveStores(); err != nil {
		return err
	}
	return dir.Save(func(id *datadir.Identity) {
		*id = datadir.Identity{NodeID: id.NodeID, LogStore: id.LogStore, LeaseMS: id.LeaseMS, StoresCreated: id.StoresCreated,
			Founding: id.Founding}
	})
}
