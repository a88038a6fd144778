package forwarding

import (
	"context"
	"encoding/binary"
	"errors"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/raftstate"
	"github.com/redraftdb/redraft/cluster/internal/tasks"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/cluster/proposal"
	"github.com/redraftdb/redraft/cluster/transport"
)

const (
	// resendPause is how long a forwarder waits after a failed attempt before it sends the request to the same leader again. Meanwhile the
	// request may appear in this node's log.
	resendPause = 200 * time.Millisecond
	// lastAnswerWait is the longest time that awaitLastAnswer waits.
	lastAnswerWait = 500 * time.Millisecond
	// keptBodyBytes is the largest buffer that a forwarder keeps for its next request.
	keptBodyBytes = 16 << 10
)

// Reasons why the outcome of a request is unknown.
var (
	ErrNoAnswer  = errors.New("the leader's answer was lost, and this node's log does not tell either")
	ErrWithdrawn = errors.New("the request was withdrawn, but an earlier copy may have arrived")
)

// A Route holds what is needed to reach the leader of one group. All forwarders of a node share it.
type Route struct {
	Self      protocol.Self
	Tasks     *tasks.Set
	State     *raftstate.State
	Proposer  *proposal.Proposer
	Transport *transport.Transport
	Link      *link.Link

	// KnowsRequests reports whether the feature level lets a frame be sent as a request, which may be retried.
	KnowsRequests func() bool
	// SendOnce sends a frame that is not a request to the node with the given ID and address, which may be this node.
	SendOnce func(ctx context.Context, group int, id, addr string, frame []byte) ([]byte, error)
}

// Forwarder sends the frames of a cluster.Submission to the leader, one at a time. Start sends the first copy of a request if there is a
// connection. Everything else is left to Wait, which dials, and sends further copies until an answer or this node's log tells the outcome.
//
// The fields belong to the owner of the Submission. The link calls the method answered, which reads them, so they must not change while
// f.call is in progress.
type Forwarder struct {
	ready    func()
	onAnswer func([]byte, error) // the method answered, allocated once
	results  chan sendResult     // receives the result of each attempt; buffered for one value

	route    *Route
	id, addr string // the leader's; empty if none is known
	to       string // link.To(id, addr)

	identified bool   // the frame is sent as a request. Otherwise Wait sends it once
	frame      []byte // set only if identified is false
	request    proposal.Request
	body       []byte       // the body of protocol.CallRequest
	copies     int          // how many copies of the request the link has accepted
	call       link.Started // the call that carries the latest copy
	unanswered bool         // the result of that call has not been taken from results
}

// sendResult is the result of one attempt to send a request. If it is not final, the outcome is still open.
type sendResult struct {
	final  bool
	answer []byte
	err    error
}

// New returns an idle forwarder. The forwarder calls ready whenever Wait can return the outcome or has work to do.
func New(ready func()) *Forwarder {
	f := &Forwarder{ready: ready, results: make(chan sendResult, 1)}
	f.onAnswer = f.answered
	return f
}

// Start begins to forward a frame. It does not block.
func (f *Forwarder) Start(r *Route, frame []byte, items int, sinks []any) {
	// Read the term before the leader. A request whose term is too old is merely rejected, but the leader of a newer term would never
	// get a request that was sent to its predecessor.
	term := r.State.CurrentTerm()
	if addr, id := r.State.Leader(); id != f.id || addr != f.addr {
		f.id, f.addr, f.to = id, addr, link.To(id, addr)
	}
	f.route = r
	f.copies = 0
	f.unanswered = false
	f.identified = f.addr != "" && f.id != r.Self.ID && r.KnowsRequests()
	if !f.identified {
		f.frame = frame
		f.ready()
		return
	}
	requestID := r.Proposer.Requests().Start(&f.request, term, items, sinks, f.ready)
	f.body = AppendRequest(f.body[:0], requestID, frame)
	if !f.send() {
		f.ready()
	}
}

// AppendRequest appends the body of protocol.CallRequest to dst.
func AppendRequest(dst []byte, id proposal.RequestID, frame []byte) []byte {
	dst = binary.BigEndian.AppendUint64(dst, id.Term)
	dst = binary.BigEndian.AppendUint64(dst, id.Incarnation)
	dst = binary.BigEndian.AppendUint64(dst, id.Number)
	return append(dst, frame...)
}

// DecodeRequest decodes what AppendRequest has appended.
func DecodeRequest(body []byte) (id proposal.RequestID, frame []byte, err error) {
	const headSize = 3 * 8
	if len(body) < headSize {
		return id, nil, protocol.ErrMalformed
	}
	id.Term = binary.BigEndian.Uint64(body)
	id.Incarnation = binary.BigEndian.Uint64(body[8:])
	id.Number = binary.BigEndian.Uint64(body[16:])
	return id, body[headSize:], nil
}

// send sends a copy of the request, whose result arrives on f.results. It returns false if there is no connection, or the group is
// stopping.
func (f *Forwarder) send() (ok bool) {
	if f.route.Tasks.Stopping() {
		return false
	}
	f.call.End()
	f.copies++
	f.call, ok = f.route.Link.Start(f.to, protocol.CallRequest, f.route.Self.Group, f.body, f.onAnswer)
	if !ok {
		f.copies--
	}
	f.unanswered = ok
	return ok
}

// answered handles the result of a call. A failure to reach the leader of the term is final only for the first copy. For a later copy it is
// not, because the leader may have accepted an earlier copy, or may still receive one.
func (f *Forwarder) answered(b []byte, err error) {
	if err == nil {
		b, err = protocol.LearnCommit(f.route.Transport, f.id, f.addr, b)
	}
	var r sendResult
	switch {
	case err == nil && len(b) > 0 && b[0] == protocol.ReplyOK:
		r = sendResult{final: true, answer: b[1:]}
	case errors.Is(err, link.ErrNotSent):
		r = sendResult{final: f.copies == 1, err: &protocol.NotLeaderError{ID: f.id, Addr: f.addr}}
	case err == nil && len(b) > 0 && b[0] == protocol.ReplyNotLeader:
		r = sendResult{final: f.copies == 1, err: protocol.DecodeNotLeader(b)}
	}
	f.results <- r
	// Ending the request here keeps the Machine from using the request's reply sinks, so Wait will not block. If the Machine is already
	// using them, TryEnd fails, and the request calls ready when the Machine is done.
	if !r.final || f.request.TryEnd() {
		f.ready()
	}
}

// Wait waits for the outcome of the frame passed to Start. Its results are those of cluster.Node.Forward.
func (f *Forwarder) Wait(ctx context.Context) (answer []byte, index uint64, err error) {
	defer f.end(ctx)
	switch {
	case f.identified:
		return f.awaitOutcome(ctx)
	case f.addr == "":
		return nil, 0, f.route.State.NotLeader()
	}
	ctx.Done() // Submission.Wait promises to call ctx.Done before it blocks, and Options.HandleForward may block without calling it
	answer, err = f.route.SendOnce(ctx, f.route.Self.Group, f.id, f.addr, f.frame)
	return answer, 0, err
}

// end abandons what is left of the request. Afterwards neither the link nor the Machine refers to it.
func (f *Forwarder) end(ctx context.Context) {
	f.call.End()
	if len(f.results) > 0 {
		<-f.results
	}
	if f.identified && !f.request.TryEnd() {
		ctx.Done() // End may block, and Submission.Wait promises to call ctx.Done first
		f.request.End()
	}
	f.route = nil
	f.frame = nil
	f.request = proposal.Request{}
	if cap(f.body) > keptBodyBytes {
		f.body = nil
	}
}

// awaitOutcome waits until the leader's answer or this node's log tells the outcome of the request.
func (f *Forwarder) awaitOutcome(ctx context.Context) (answer []byte, index uint64, err error) {
	var dialed <-chan bool
	var retry <-chan time.Time // after a failed attempt: when to retry
	if f.copies == 0 {
		dialed = f.dial()
	}
	for {
		var r sendResult
		outcome, index, changed := f.request.Outcome()
		switch {
		case outcome == proposal.Applied:
			f.awaitLeader(ctx)
			return nil, index, nil
		case len(f.results) > 0:
			r = <-f.results
		case outcome == proposal.NotApplied, f.route.Tasks.Stopping() && f.copies == 0:
			return nil, 0, f.route.State.NotLeader()
		case f.route.Tasks.Stopping():
			return f.awaitLastAnswer(ctx)
		case outcome == proposal.Unknown:
			return nil, 0, &proposal.UnknownError{Cause: ErrNoAnswer}
		default:
			select {
			case r = <-f.results:
			case connected := <-dialed:
				f.sendAfterDial(ctx, connected)
				continue
			case <-retry:
				dialed = f.dial()
				continue
			case <-changed:
				continue
			case <-f.route.Tasks.Done():
				continue
			case <-ctx.Done():
				return f.giveUp(context.Cause(ctx))
			}
		}
		if r.final {
			return r.answer, 0, r.err
		}
		f.unanswered = false
		retry = time.After(resendPause)
	}
}

// awaitLeader waits until the leader, too, has applied a request that this node has applied. The leader admits writes according to its own
// state, so it could otherwise refuse the client's next write for a reason that this request has removed. awaitLeader gives up if the call
// fails, the leader changes, or ctx ends.
func (f *Forwarder) awaitLeader(ctx context.Context) {
	if !f.unanswered || len(f.results) > 0 {
		return
	}
	changed := f.route.State.LeaderChanged()
	if _, id := f.route.State.Leader(); id != f.id {
		return
	}
	select {
	case <-f.results:
	case <-changed:
	case <-f.route.Tasks.Done():
	case <-ctx.Done():
	}
}

// giveUp ends a request that has timed out. If the Machine is already applying the items, giveUp waits for it, so a long command still gets
// its replies.
func (f *Forwarder) giveUp(cause error) (answer []byte, index uint64, err error) {
	f.request.End()
	if outcome, index, _ := f.request.Outcome(); outcome == proposal.Applied {
		return nil, index, nil
	}
	return nil, 0, &proposal.UnknownError{Cause: cause}
}

// awaitLastAnswer waits briefly for the leader's answer after this node has dropped its copy of the group, and so can no longer learn the
// outcome from its log. A node that was behind often drops a group right after it has sent a request there.
func (f *Forwarder) awaitLastAnswer(ctx context.Context) (answer []byte, index uint64, err error) {
	select {
	case r := <-f.results:
		if r.final {
			return r.answer, 0, r.err
		}
	case <-time.After(lastAnswerWait):
	case <-ctx.Done():
	}
	return nil, 0, &proposal.UnknownError{Cause: proposal.ErrStopping}
}

// dial connects to the leader, and returns a channel that receives the result. Nothing is sent on the channel if the group is stopping.
// Dialing is separate from sending, because the request may be withdrawn during the dial.
func (f *Forwarder) dial() <-chan bool {
	r, to := f.route, f.to
	dialed := make(chan bool, 1)
	r.Tasks.Spawn(panics.Reply(dialed, false, func() bool { return r.Link.Connect(r.Tasks.Context(), to, protocol.CallRequest) == nil }))
	return dialed
}

// sendAfterDial sends a copy of the request. If it cannot, it reports the reason on f.results.
func (f *Forwarder) sendAfterDial(ctx context.Context, connected bool) {
	withdrawn := connected && isWithdrawn(ctx)
	switch {
	case withdrawn && f.copies == 0:
		f.results <- sendResult{final: true, err: f.route.State.NotLeader()}
	case withdrawn:
		f.results <- sendResult{final: true, err: &proposal.UnknownError{Cause: ErrWithdrawn}}
	case !connected || !f.send():
		f.results <- sendResult{final: f.copies == 0, err: &protocol.NotLeaderError{ID: f.id, Addr: f.addr}}
	}
}

// isWithdrawn reports whether the caller of Forward no longer wants its frame to be sent.
func isWithdrawn(ctx context.Context) bool {
	w, ok := ctx.(interface{ Withdrawn() bool })
	return ok && w.Withdrawn()
}
