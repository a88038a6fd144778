package cluster

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/event"
	"github.com/redraftdb/redraft/cluster/join"
)

// This file undoes a join, for a node that has become a new member and cannot finish its start:
//
//  1. The leader remembers the entry with which it has confirmed the join of a node that was no member before.
//  2. The node asks for its removal, and names that entry. So a late request does not undo a later join.
//  3. The leader removes it, if it still leads in the term of that entry.
//  4. The node records that in node.json. Its next start joins as one with an empty directory.
//
// A member that has only lost its directory stays a member. So does a node whose request fails.

// withdrawTimeout limits steps 2 and 3.
const withdrawTimeout = 3 * time.Second

var errNotNewMember = errors.New("the leader has changed since the node has joined, or the node has joined again")

// unfitSettings is an error of Options.CheckJoinSettings. It refuses a node for good.
type unfitSettings struct{ error }

// checkSettings refuses a node that would end because of its settings, so that it does not become a member in the first place. A leader
// that has not applied an entry of its term may have an old state, and refuses nobody.
func (g memberRequests) checkSettings(request *join.Request) error {
	if g.options.CheckJoinSettings == nil || !g.node.Leads(0) {
		return nil
	}
	if err := g.options.CheckJoinSettings(request.Settings); err != nil {
		return unfitSettings{err}
	}
	return nil
}

// newMembers has the result of step 1. The zero value is empty.
type newMembers struct {
	mu      sync.Mutex
	term    uint64
	entries map[string]uint64 // by node id: an index in term
}

// joined records the response to a join.
func (c *newMembers) joined(id string, response *join.Response) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.term != response.Term {
		c.term, c.entries = response.Term, map[string]uint64{}
	}
	if response.Added {
		c.entries[id] = response.Index
	} else {
		delete(c.entries, id)
	}
}

// has reports whether a node has become a member with the entry at an index and in a term.
func (c *newMembers) has(id string, term, index uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return index != 0 && c.term == term && c.entries[id] == index
}

// handleWithdraw takes step 3.
func (g memberRequests) handleWithdraw(ctx context.Context, request *join.Request) error {
	if !g.newMembers.has(request.ID, g.state.Raft().CurrentTerm(), request.Applied) {
		return errNotNewMember
	}
	if err := g.options.MayRemove(request.ID); err != nil {
		return err
	}
	if err := g.changes.remove(ctx, request.ID); err != nil {
		return err
	}
	g.log.Info("this node has removed "+request.Name()+", which has just joined and cannot start: its log says why", event.Membership.Attr())
	return nil
}

// Withdraw asks the leader to remove this node again, if Open has made it a new member. Otherwise it does nothing. It is for a node that
// ends because of an error before it has served clients, and may be called after Options.Fatal. The node has to end afterwards.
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

// forgetWithdrawn takes the directory back to the time before the join, if node.json has the record of step 4.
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
