package core

import (
	"context"
	"slices"
)

// A Submission splits Cluster.Propose and Cluster.Forward into a start, which does not block, and a wait. Each start is followed by one
// call of Wait, which returns the results of the underlying method.
type Submission interface {
	Propose(group int, items [][]byte, sinks []any)
	Forward(group int, frame []byte, itemCount int, sinks []any)
	Wait(ctx context.Context) (answer []byte, index uint64, err error)
}

// A Submitter is a Cluster that needs no goroutine for each proposal.
type Submitter interface {
	// NewSubmission returns a Submission that calls ready, on any goroutine, when Wait has the outcome or has work to do. It may also call
	// ready at other times.
	NewSubmission(ready func()) Submission
}

// NewSubmission is like Submitter.NewSubmission, but works for any Cluster. If the Cluster is not a Submitter, Wait makes the request.
func (n *Node) NewSubmission(ready func()) Submission {
	if s, ok := n.Cluster().(Submitter); ok {
		return s.NewSubmission(ready)
	}
	return &lateSubmission{node: n, ready: ready}
}

// NewBlockingSubmission returns a Submission that makes its request only in Wait, with the context passed to Wait. It is needed for frames
// from other nodes: the context identifies the request, so that it is applied only once.
func (n *Node) NewBlockingSubmission() Submission { return &lateSubmission{node: n} }

// A lateSubmission keeps its request until Wait.
type lateSubmission struct {
	node  *Node
	ready func()

	group int
	items [][]byte
	frame []byte // nil for Propose
	count int    // number of items in frame
	local []any
}

// Propose implements Submission.
func (s *lateSubmission) Propose(group int, items [][]byte, sinks []any) {
	s.items = items
	s.Forward(group, nil, 0, sinks)
}

// Forward implements Submission.
func (s *lateSubmission) Forward(group int, frame []byte, itemCount int, sinks []any) {
	s.group = group
	s.frame = frame
	s.count = itemCount
	s.local = sinks
	if s.ready != nil {
		s.ready()
	}
}

// Wait implements Submission.
func (s *lateSubmission) Wait(ctx context.Context) (answer []byte, index uint64, err error) {
	if s.frame != nil {
		return s.node.Cluster().Forward(ctx, s.group, slices.Clone(s.frame), s.count, s.local) // the Cluster may keep the frame
	}
	index, err = s.node.Cluster().Propose(ctx, s.group, s.items, s.local)
	return nil, index, err
}
