package cluster

import (
	"context"
	"errors"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/cluster/proposal"
)

// Forward sends a frame to the leader of a group. A frame is a batch of items, encoded by the caller for Options.HandleForward, and
// itemCount is the number of items in it. sinks has one sink for each item, or is nil if nobody needs the replies.
//
// Normally Forward returns the result of the leader's Options.HandleForward. If the answer is lost or late, this node may learn from its
// own log that the items were applied (cluster/proposal/request.go). In that case answer is nil, index identifies the entry that holds the
// last item, and the sinks have the replies. Even then Forward waits for the leader, unless the connection breaks, the leader changes, or
// ctx ends.
//
// An error with NotLeader() means that the items were not applied and never will be, so they may be sent again. An error with Unknown()
// means that they may or may not have been applied. No sink is used after Forward has returned.
//
// ctx may have a method Withdrawn() bool. Forward calls it, on the caller's goroutine, right before it sends the frame again or after a
// dial. If it returns true, Forward gives up.
func (n *Node) Forward(ctx context.Context, number int, frame []byte, itemCount int, sinks []any) (answer []byte, index uint64, err error) {
	s := n.NewSubmission(nil)
	s.Forward(number, frame, itemCount, sinks)
	return s.Wait(ctx)
}

// ForwardTo sends a frame to the member of group 0 with the given ID, which the caller believes to be the leader of a group. This node need
// not be a member of that group. ForwardTo returns the result of the member's Options.HandleForward.
//
// An error with NotLeader() means that the items were not applied and never will be; its LeaderID() may name the actual leader. The frame
// is sent without a request ID, so after an error with Unknown() the outcome stays unknown, and the frame must not be sent again.
func (n *Node) ForwardTo(ctx context.Context, number int, id string, frame []byte) (answer []byte, err error) {
	addr, ok := n.addressOf(id)
	if !ok {
		return nil, &protocol.NotLeaderError{}
	}
	answer, err = n.forwardOnce(ctx, number, id, addr, frame)
	if err == nil && len(answer) == 0 {
		return nil, &proposal.UnknownError{Cause: errNoOutcome}
	}
	return answer, err
}

var errNoOutcome = errors.New("the leader could not tell the outcome")

// forwardOnce sends a frame without a request ID. Forward uses it at feature levels before levelRequests. If id is this node's
// ID, forwardOnce handles the frame locally.
func (n *Node) forwardOnce(ctx context.Context, number int, id, addr string, frame []byte) (b []byte, err error) {
	if id == n.id {
		b, err = n.handleCall(ctx, id, protocol.CallForward, number, frame)
	} else {
		b, err = n.calls.Call(ctx, link.To(id, addr), protocol.CallForward, number, frame)
	}
	if errors.Is(err, link.ErrNotSent) {
		return nil, &protocol.NotLeaderError{ID: id, Addr: addr}
	}
	if err != nil {
		return nil, &proposal.UnknownError{Cause: err}
	}
	if len(b) == 0 || b[0] != protocol.ReplyOK {
		return nil, protocol.DecodeNotLeader(b)
	}
	return b[1:], nil
}
