package enrollment

import (
	"context"
	"errors"
	"fmt"

	"github.com/redraftdb/redraft/cluster/event"
	"github.com/redraftdb/redraft/cluster/internal/fence"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/join"
	"github.com/redraftdb/redraft/cluster/link"
)

// This file has the leader's side of what happens when a member has a new address: steps 2 to 4 in package fence.

// originalRuns is the error that rejects a new address for a member that still answers at its current address.
type originalRuns struct{ id, addr string }

// Error says that the asking node is a copy.
func (e *originalRuns) Error() string {
	return fmt.Sprintf("node id %s: %v: %s; this data directory is a copy", e.id, errMemberRunning, e.addr)
}

// Unwrap returns errMemberRunning.
func (e *originalRuns) Unwrap() error { return errMemberRunning }

// handleAnnounce records the addresses of a member. Only a newcomer (a node whose new address no leader has confirmed) may take the place
// of another process, because any other node already votes and acknowledges entries. A node that runs an earlier version does not say
// whether it is a newcomer.
func (r *Requests) handleAnnounce(ctx context.Context, request *join.Request, claim *fence.Claim, response *join.Response) error {
	caller := link.Caller(ctx)
	member, ok := r.Members.Find(request.ID)
	mayMove := caller.Addr == "" || (claim != nil && claim.Newcomer)
	if ok && !mayMove && r.Members.Address(member) != request.Addr {
		return protocol.ErrFenced
	}
	return r.HandleMove(ctx, request, response)
}

// HandleMove gives a member the address in a request, and records in response the committed entry that confirms the move.
func (r *Requests) HandleMove(ctx context.Context, request *join.Request, response *join.Response) error {
	if err := r.Members.CheckRootAddress(request.ID, request.Addr); err != nil {
		return err
	}
	if err := r.checkReachable(ctx, request); err != nil {
		return err
	}
	if err := r.checkOriginal(ctx, request); err != nil {
		return err
	}
	if err := r.Changes.ChangeAddress(ctx, request.ID, request.Addr); err != nil {
		return err
	}
	if err := r.confirmMajority(ctx, r.NodeItem(request.ID, request.Client), response); err != nil {
		return err
	}
	if member, _ := r.Members.Find(request.ID); string(member.Address) != request.Addr {
		return errors.New("another copy of the node has taken its place meanwhile")
	}
	return nil
}

// checkOriginal returns an error unless the member's current process may be fenced. That process must not answer, and the group must be
// able to commit without it: a new address takes effect before it is committed, so without a majority the change would lock out both
// processes.
func (r *Requests) checkOriginal(ctx context.Context, request *join.Request) error {
	member, ok := r.Members.Find(request.ID)
	if !ok {
		return protocol.ErrMemberUnknown
	}
	if request.ID == r.Self.ID || r.Members.Address(member) == request.Addr {
		return nil
	}
	incumbent := r.Judge.ProbeIncumbent(ctx, member, request.Addr)
	if incumbent == fence.Running || incumbent == fence.Following {
		if r.Self.Group != 0 { // group 0 has fenced it, so it is about to stop
			return fmt.Errorf("the earlier process of node %s still runs at %s", request.ID, r.Members.Address(member))
		}
		r.Log.Warn("a copy of the data directory of "+r.Names.Of(member)+" was started, and is refused", event.Membership.Attr(),
			"copy", request.Name())
		return &originalRuns{id: request.ID, addr: r.Members.Address(member)}
	}
	_, err := r.Proposer.Propose(ctx, nil, nil)
	return err
}
