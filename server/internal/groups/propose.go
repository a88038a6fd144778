package groups

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/server/forward"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/output"
)

// This file proposes the node's own items.

// submit makes a single attempt to propose items, here or through the leader.
func (g *Copy) submit(ctx context.Context, items [][]byte) forward.Answer {
	p := g.set.NewProposal(output.New(2, nil), nil)
	p.Frame.Items = items
	p.Admit(ctx, g)
	return p.answer(ctx)
}

// ownFrame returns a frame for the node's own items, which need no ACL check.
func (s *Set) ownFrame(number int, items [][]byte) *forward.Frame {
	return &forward.Frame{Group: number, Node: s.node.ID, Incarnation: s.node.Incarnation, User: acl.Default, ACLIndex: math.MaxUint64,
		Protocol: 2, Items: items}
}

// TryItem proposes one of the node's own items, here or through the leader, and reports whether it was applied. It does not retry.
func (g *Copy) TryItem(item []byte) bool {
	return g.TryItems(g.node.Settings.RequestTimeout(), item)
}

// TryItems proposes several items together and reports whether they were applied within the timeout. Like TryItem, it does not retry.
func (g *Copy) TryItems(timeout time.Duration, items ...[]byte) bool {
	ctx, cancel := context.WithTimeout(g.node.Grace, timeout)
	defer cancel()
	if g.Leads() {
		_, err := g.node.Cluster().Propose(ctx, g.Number, items, nil)
		return err == nil
	}
	return g.submit(ctx, items).Outcome == forward.Applied
}

// A proposalError is the outcome of a proposal that was not applied, or is not known to have been applied.
type proposalError struct {
	group   int
	outcome forward.Outcome
}

func (e *proposalError) Error() string {
	return fmt.Sprintf("group %d: %s", e.group, errs.OutcomeText(e.outcome))
}

// Unknown reports whether the items may have been applied.
func (e *proposalError) Unknown() bool { return e.outcome == forward.Uncertain }

// OutOfSpace reports whether the leader refused the items because its memory or the disks are full.
func (e *proposalError) OutOfSpace() bool {
	return e.outcome == forward.RefusedMemory || e.outcome == forward.RefusedDisks
}

// ProposeTo proposes the node's own items to any group, whether or not this node has a copy of it. It returns their concatenated RESP2
// replies, and the index of the entry. While no leader accepts the items, it is certain that they were not applied, so it retries until ctx
// ends. The error is a *proposalError or clustermap.ErrNoGroup.
func (s *Set) ProposeTo(ctx context.Context, number int, items ...[]byte) (replies []byte, index uint64, err error) {
	leader := ""
	for attempt := 0; ; attempt++ {
		changed := s.MapChanged()
		if current := s.leaderInMap(number); current != leader {
			leader = current
			attempt = 0 // ask a new leader first, because the next member may be the one that has failed
		}
		a, err := s.tryProposeTo(ctx, s.ownFrame(number, items), attempt)
		switch {
		case err != nil:
			return nil, 0, err
		case a.Outcome == forward.Applied:
			return a.Replies, a.Index, nil
		case !errs.Repeatable(a.Outcome) || !AwaitRoute(ctx, changed, attempt):
			return nil, 0, &proposalError{number, a.Outcome}
		}
	}
}

// tryProposeTo makes one attempt for ProposeTo. A node without a copy of the group first asks the leader that the map names, and then the
// members in turn. It stops waiting for the answer if the group gets another leader; the outcome is then uncertain.
func (s *Set) tryProposeTo(ctx context.Context, f *forward.Frame, attempt int) (a forward.Answer, err error) {
	if g := s.Hosted(f.Group); g != nil && (!g.Use.Closed.Load() || g.Leads()) {
		return g.submit(ctx, f.Items), nil
	}
	g := s.node.ClusterMap().Group(f.Group)
	if g == nil || (g.Number != 0 && len(g.Members) == 0) { // see clustermap.Restoring
		return a, clustermap.ErrNoGroup
	}
	id := g.Status.Leader
	if members := slices.Concat(g.Members, g.Leaving); id == "" || attempt%2 == 1 {
		id = members[attempt/2%len(members)]
	}
	if id == s.node.ID {
		return forward.Answer{Outcome: forward.NotApplied}, nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		s.awaitOtherLeader(ctx, g.Number, g.Status.Leader, id)
		cancel() // the member may hang, and would keep the caller waiting until its timeout
	}()
	answer, failure := s.node.Cluster().ForwardTo(ctx, f.Group, id, f.Append(nil))
	switch {
	case failure != nil:
		a.Outcome = errs.OutcomeOf(failure)
	case a.Decode(answer) != nil:
		a.Outcome = forward.Uncertain
	}
	return a, nil
}

// leaderInMap returns the ID of the leader that the map names for a group, or an empty string.
func (s *Set) leaderInMap(number int) string {
	if g := s.node.ClusterMap().Group(number); g != nil {
		return g.Status.Leader
	}
	return ""
}

// awaitOtherLeader waits until the map names a leader for a group that is not among the known nodes, or until ctx ends.
func (s *Set) awaitOtherLeader(ctx context.Context, number int, known ...string) {
	for {
		changed := s.MapChanged()
		if leader := s.leaderInMap(number); leader != "" && !slices.Contains(known, leader) {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// The pauses of AwaitRoute.
const (
	shortestRoutePause = 2 * time.Millisecond
	longestRoutePause  = 50 * time.Millisecond
)

// AwaitRoute waits until a request that a group did not accept is worth retrying: until mapChanged is closed (see Set.MapChanged), or for a
// time that grows with the number of attempts. It returns false if ctx ends first.
func AwaitRoute(ctx context.Context, mapChanged <-chan struct{}, attempts int) bool {
	timer := time.NewTimer(min(shortestRoutePause<<min(attempts, 10), longestRoutePause))
	defer timer.Stop()
	select {
	case <-mapChanged:
	case <-timer.C:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// Sleep waits for a while, or until ctx ends.
func Sleep(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}
