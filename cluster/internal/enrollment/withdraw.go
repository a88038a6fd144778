package enrollment

import (
	"context"
	"errors"
	"sync"

	"github.com/redraftdb/redraft/cluster/event"
	"github.com/redraftdb/redraft/cluster/join"
)

// This file has the leader's steps when a new member withdraws. cluster/withdraw.go lists all steps.

var errNotNewMember = errors.New("the leader has changed since the node has joined, or the node has joined again")

// unfitSettings wraps an error from Options.CheckJoinSettings. It rejects a node permanently.
type unfitSettings struct{ error }

// checkSettings refuses a node that would exit because of its settings, so that it does not become a member in the first place. A leader
// that has not applied an entry of its term may have outdated state, so it skips the check. A member that has only lost its directory is
// not checked either, because the settings of the cluster may have changed since it joined.
func (r *Requests) checkSettings(request *join.Request) error {
	_, isMember := r.Members.Find(request.ID)
	if isMember || r.CheckJoinSettings == nil || !r.State.LeadsAndIsReady() {
		return nil
	}
	if err := r.CheckJoinSettings(request.Settings); err != nil {
		return unfitSettings{err}
	}
	return nil
}

// newMembers records the entries that added new members in the current term (step 1). The zero value is empty.
type newMembers struct {
	mu      sync.Mutex
	term    uint64
	entries map[string]uint64 // by node ID: the index of the entry that confirmed the node's join
}

// joined records the response to a join.
func (c *newMembers) joined(id string, response *join.Response) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.term != response.Term {
		c.term = response.Term
		c.entries = map[string]uint64{}
	}
	if response.Added {
		c.entries[id] = response.Index
	} else {
		delete(c.entries, id)
	}
}

// has reports whether the entry with the given term and index is the one that added the node as a member.
func (c *newMembers) has(id string, term, index uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return index != 0 && c.term == term && c.entries[id] == index
}

// handleWithdraw performs step 3.
func (r *Requests) handleWithdraw(ctx context.Context, request *join.Request) error {
	if !r.newMembers.has(request.ID, r.State.Raft().CurrentTerm(), request.Applied) {
		return errNotNewMember
	}
	if err := r.MayRemove(request.ID); err != nil {
		return err
	}
	if err := r.Changes.Remove(ctx, request.ID); err != nil {
		return err
	}
	r.Log.Info("this node has removed "+request.Name()+", which has just joined and cannot start: its log says why", event.Membership.Attr())
	return nil
}
