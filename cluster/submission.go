package cluster

import (
	"context"

	"github.com/redraftdb/redraft/cluster/internal/forwarding"
	"github.com/redraftdb/redraft/cluster/proposal"
)

// Submission splits Node.Propose and Node.Forward into a start and a wait, so that no goroutine has to park in between. It has one owner
// and one request at a time: each call of Propose or Forward is followed by exactly one call of Wait. Then it may be used again.
//
// Options.HandleForward must use Node.Propose instead, because its context identifies the forwarded request.
type Submission struct {
	node  *Node
	ready func()

	err       error // why the request could not be started
	proposal  proposal.Pending
	forwards  bool                  // the request was started by Forward
	forwarder *forwarding.Forwarder // nil until the first Forward
}

// NewSubmission returns a Submission without a request.
//
// ready is called at least once per request, when Wait can return the outcome or has work to do: tracking the items that an entry left
// unapplied, dialing, resending, or waiting for disk space. It may also be called too early, or after Wait has returned. It runs on any
// goroutine, possibly inside Propose or Forward and while the node holds locks, so it must be short and must not call into this package. It
// may be nil. If the leader is silent, ready may never be called, so the owner needs a timer.
func (n *Node) NewSubmission(ready func()) *Submission {
	if ready == nil {
		ready = func() {}
	}
	return &Submission{node: n, ready: ready}
}

// Propose starts what Node.Propose does. It does not block. items and sinks must not be changed until Wait returns.
func (s *Submission) Propose(group int, items [][]byte, sinks []any) {
	if g := s.begin(group, false); g != nil {
		s.proposal = g.proposer.Start(items, sinks, s.ready)
	}
}

// Forward starts what Node.Forward does. It does not block. frame and sinks must not be changed until Wait returns.
func (s *Submission) Forward(group int, frame []byte, itemCount int, sinks []any) {
	if g := s.begin(group, true); g != nil {
		if s.forwarder == nil {
			s.forwarder = forwarding.New(s.ready)
		}
		s.forwarder.Start(g.route, frame, itemCount, sinks)
	}
}

// begin returns the group of a new request. If this node lacks the group, the request fails, and begin returns nil.
func (s *Submission) begin(number int, forwards bool) (g *group) {
	s.forwards = forwards
	g, s.err = s.node.group(number)
	if s.err != nil {
		s.ready()
	}
	return g
}

// Wait ends the request, with the results and guarantees of Node.Propose or Node.Forward. After Propose, the answer is nil.
//
// If the outcome is known, Wait returns it, even if ctx has ended. It calls ctx.Done only if it may have to block, and always before it
// does.
func (s *Submission) Wait(ctx context.Context) (answer []byte, index uint64, err error) {
	switch {
	case s.err != nil:
		return nil, 0, s.err
	case s.forwards:
		return s.forwarder.Wait(ctx)
	}
	index, err = s.proposal.Wait(ctx)
	s.proposal = proposal.Pending{} // so that an idle owner does not keep the batch in memory
	return nil, index, err
}
