package cluster

import (
	"context"
	"encoding/binary"
	"errors"
	"time"

	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/cluster/proposal"
)

// Forward sends a frame with a number of items to the leader of a group. sinks has one sink for each item, or is nil if nobody needs the
// replies.
//
// Normally Forward returns what Options.HandleForward has returned at the leader. If the answer is lost or late, this node may
// learn from its own log that the items were applied (cluster/proposal/request.go). Then the answer is nil, index is that of the
// entry with the last item, and the sinks have the replies.
//
// An error with NotLeader() means that the items were not applied and never will be, so they may be sent again. An error with Unknown()
// means that nobody can tell. No sink is used after Forward has returned.
//
// ctx may have a method Withdrawn() bool. Forward calls it, on the caller's goroutine, right before it sends the frame again or after a
// dial. If it returns true, Forward gives up.
func (n *Node) Forward(ctx context.Context, number int, frame []byte, items int, sinks []any) (answer []byte, index uint64, err error) {
	g, err := n.group(number)
	if err != nil {
		return nil, 0, err
	}
	term := g.currentTerm() // first: the leader of an earlier term refuses the request, and that of a later one would never get it
	addr, id := g.leader()
	if addr == "" {
		return nil, 0, g.notLeader()
	}
	if id == n.id || !g.knowsRequests() {
		answer, err = n.forwardOnce(ctx, number, id, addr, frame)
		return answer, 0, err
	}
	r, request := g.proposer.Requests().Begin(term, items, sinks)
	defer r.End()
	return g.forwardRequest(ctx, r, sender{g, id, addr, request, frame})
}

// ForwardTo sends a frame to the member of group 0 with an id, which is taken for the leader of a group. This node need not be a member
// of that group. ForwardTo returns what Options.HandleForward has returned there.
//
// An error with NotLeader() means that the items were not applied and never will be; its LeaderID() may name a better node. The frame does
// not identify a request, so after an error with Unknown() nobody can tell, and it must not be sent again.
func (n *Node) ForwardTo(ctx context.Context, number int, id string, frame []byte) (answer []byte, err error) {
	addr, ok := n.addressOf(id)
	if !ok {
		return nil, &notLeader{}
	}
	answer, err = n.forwardOnce(ctx, number, id, addr, frame)
	if err == nil && len(answer) == 0 {
		return nil, &proposal.UnknownError{Cause: errNoOutcome}
	}
	return answer, err
}

var errNoOutcome = errors.New("the leader could not tell the outcome")

// forwardOnce sends a frame that does not identify a request. Forward needs that for feature levels before levelRequests. If id is that of
// this node, it handles the frame itself.
func (n *Node) forwardOnce(ctx context.Context, number int, id, addr string, frame []byte) (b []byte, err error) {
	if id == n.id {
		b, err = n.handleCall(ctx, id, callForward, number, frame)
	} else {
		b, err = n.calls.Call(ctx, link.To(id, addr), callForward, number, frame)
	}
	if errors.Is(err, link.ErrNotSent) {
		return nil, &notLeader{id: id, addr: addr}
	} else if err != nil {
		return nil, &proposal.UnknownError{Cause: err}
	}
	if len(b) == 0 || b[0] != replyOK {
		return nil, decodeNotLeader(b)
	}
	return b[1:], nil
}

// resendPause is how long a request waits for news in this node's log before it is sent to the same leader again.
const resendPause = 200 * time.Millisecond

var errNoAnswer = errors.New("the leader's answer was lost, and this node's log does not tell either")

var errWithdrawn = errors.New("the request was withdrawn, but an earlier copy may have arrived")

// isWithdrawn reports whether the caller of Forward no longer wants its frame to be sent.
func isWithdrawn(ctx context.Context) bool {
	w, ok := ctx.(interface{ Withdrawn() bool })
	return ok && w.Withdrawn()
}

// forwardRequest sends a request, and waits until the leader's answer or this node's log tells the outcome.
func (g *group) forwardRequest(ctx context.Context, r *proposal.Request, s sender) (answer []byte, index uint64, err error) {
	calling, cancel := context.WithCancel(g.ctx)
	defer cancel()
	answers := make(chan sendResult, 1)
	first := true // no copy of the request has been sent
	start := func(step func(ctx context.Context, first bool) sendResult) {
		isFirst := first
		if !g.spawn(panics.Reply(answers, sendResult{}, func() sendResult { return step(calling, isFirst) })) { // the group stops
			answers <- sendResult{final: isFirst, err: g.notLeader()}
		}
	}
	if g.node.link.Connected(link.To(s.id, s.addr), callRequest) {
		start(s.send)
		first = false
	} else {
		start(s.connect)
	}
	var again <-chan time.Time // for a call that has failed: when it is repeated
	for {
		outcome, index, changed := r.Outcome()
		switch outcome {
		case proposal.Applied:
			return nil, index, nil
		case proposal.NotApplied:
			return nil, 0, g.notLeader()
		case proposal.Unknown:
			return nil, 0, &proposal.UnknownError{Cause: errNoAnswer}
		}
		select {
		case a := <-answers:
			switch {
			case a.final:
				return a.answer, 0, a.err
			case !a.connected:
				again = time.After(resendPause)
			case !isWithdrawn(ctx):
				start(s.send)
				first = false
			case first:
				return nil, 0, g.notLeader()
			default:
				return nil, 0, &proposal.UnknownError{Cause: errWithdrawn}
			}
		case <-again:
			again = nil
			start(s.connect)
		case <-changed:
		case <-ctx.Done():
			return nil, 0, &proposal.UnknownError{Cause: context.Cause(ctx)}
		case <-g.ctx.Done():
			return nil, 0, &proposal.UnknownError{Cause: proposal.ErrStopping}
		}
	}
}

// sender sends a request to the leader of a term, as often as it is called.
type sender struct {
	group    *group
	id, addr string // of the leader
	request  proposal.RequestID
	frame    []byte
}

// sendResult is the result of one attempt to send a request. If it is not final, the outcome is still open.
type sendResult struct {
	final     bool
	connected bool // nothing was sent, but there is a connection now
	answer    []byte
	err       error
}

// connect waits for a connection to the leader. That is a step of its own, because the request may be withdrawn during a dial.
func (s sender) connect(ctx context.Context, first bool) sendResult {
	if s.group.node.link.Connect(ctx, link.To(s.id, s.addr), callRequest) != nil {
		return sendResult{final: first, err: &notLeader{id: s.id, addr: s.addr}}
	}
	return sendResult{connected: true}
}

// send sends the request once. A failure to reach the leader of the term is final only on the first attempt. On a later attempt, an
// earlier copy may have been taken, or may still arrive.
func (s sender) send(ctx context.Context, first bool) sendResult {
	b, err := s.group.callLeader(ctx, s.id, s.addr, callRequest, s.body())
	switch {
	case err == nil && len(b) > 0 && b[0] == replyOK:
		return sendResult{final: true, answer: b[1:]}
	case errors.Is(err, link.ErrNotSent):
		return sendResult{final: first, err: &notLeader{id: s.id, addr: s.addr}}
	case err == nil && len(b) > 0 && b[0] == replyNotLeader:
		return sendResult{final: first, err: decodeNotLeader(b)}
	}
	return sendResult{} // the leader may have taken the request
}

// body returns the body of callRequest.
func (s sender) body() []byte {
	b := make([]byte, 0, requestHead+len(s.frame))
	b = binary.BigEndian.AppendUint64(b, s.request.Term)
	b = binary.BigEndian.AppendUint64(b, s.request.Incarnation)
	b = binary.BigEndian.AppendUint64(b, s.request.Number)
	return append(b, s.frame...)
}

// requestHead is the number of bytes that precede the frame in the body of callRequest.
const requestHead = 3 * 8

// handleRequest answers callRequest.
func (g *group) handleRequest(ctx context.Context, from string, body []byte) ([]byte, error) {
	if len(body) < requestHead {
		return nil, errMalformed
	}
	id := proposal.RequestID{
		Term:        binary.BigEndian.Uint64(body),
		Incarnation: binary.BigEndian.Uint64(body[8:]),
		Number:      binary.BigEndian.Uint64(body[16:]),
	}
	l := g.leadership.Load()
	if l == nil || g.options.HandleForward == nil {
		return g.notLeaderReply(), nil
	}
	select {
	case <-l.Ready():
	case <-ctx.Done():
	}
	if id.Term == 0 || l.Term() != id.Term {
		return g.notLeaderReply(), nil
	}
	taken := false
	// Use g.ctx, not ctx: if the connection breaks, the sender still waits for the items to appear in its log.
	answer := g.options.HandleForward(proposal.WithRequest(g.ctx, id, &taken), g.number, from, body[requestHead:])
	if answer != nil && (taken || g.proposer.Refuse(id)) {
		return append([]byte{replyOK}, answer...), nil
	}
	return []byte{replyInLog}, nil // without an answer, or if another copy of the request was taken
}

// handleForward handles a frame that another node has sent to this one, which it takes for the leader.
func (g *group) handleForward(ctx context.Context, from string, frame []byte) []byte {
	if g.leadership.Load() == nil || g.options.HandleForward == nil {
		return g.notLeaderReply()
	}
	return append([]byte{replyOK}, g.options.HandleForward(ctx, g.number, from, frame)...)
}
