package router

import (
	"context"
	"sync"
	"time"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/output"
)

// A Receiver gets the results of a request.
type Receiver interface {
	// Answered is called for consecutive calls, in their order. Their replies are in the client's output from its Mark on, and its Errors
	// is 0 if none of them is an error. A call that is Refused or has a Failure comes alone.
	Answered(calls []Call)
}

// A Request is an ordered run of a client's commands. After it has run it is empty, and can be used again without allocating.
type Request struct {
	client   *Client
	receiver Receiver // nil for a request within a command, whose replies stay in its calls
	rules    rules

	calls  []Call
	size   int // of all calls
	writes int // number of calls that may write
	next   int // index of the first call that has not been passed on
	window int // if not 0, a round takes at most so many calls; see endRound
	small  int // number of requests in a row that have needed only a little of the buffers

	by        *clustermap.Map // of the present round
	batches   []*batch        // of the present round. Further ones are kept within the capacity
	abandoned bool            // the result of Delays.Abandoned when it began
	inFlight  bool            // the round is between send and receive
	ctx       context.Context // of its proposals and queries; nil if it has none
	waiters   sync.WaitGroup  // goroutines that wait for them
	retries   retries
	reading   readBuffers
}

// rules say where the calls of a request may run, and which are repeated.
type rules struct {
	in         *groups.Copy // if not nil, all calls run in this copy, which the caller has entered. They do not follow their slots
	atWatcher  bool         // the calls run only at the member that watches the client's keys
	noRetry    bool         // a call that would have to wait for a slot or a leader ends as Refused
	whole      bool         // no call is split or runs alone, for example because all are parts of one command
	idempotent bool         // a call is also repeated if its outcome is unknown
	atRead     func()       // if not nil, it is called while the machine has the state that a read sees; see fsm.Call.Then
}

// NewRequest returns an empty request, whose replies go to the client's output.
func (c *Client) NewRequest(receiver Receiver) *Request {
	return &Request{client: c, receiver: receiver}
}

// Add adds a call. Its arguments must stay as they are until the request has run.
func (r *Request) Add(call Call) {
	r.calls = append(r.calls, call)
	r.size += call.size
	if call.has(writes) {
		r.writes++
	}
}

// AddReply adds a reply that is known already, such as QUEUED, so that it keeps its place.
func (r *Request) AddReply(reply []byte) {
	r.Add(Call{Reply: reply, state: answered, size: len(reply)})
}

// Last returns the last call, or nil if the request is empty.
func (r *Request) Last() *Call {
	if len(r.calls) == 0 {
		return nil
	}
	return &r.calls[len(r.calls)-1]
}

// Writes reports whether a call of the request may change data.
func (r *Request) Writes() bool { return r.writes > 0 }

// IsFull reports whether the request should run before more is added. Reads gain nothing from a long request.
func (r *Request) IsFull() bool {
	return r.size >= proposalBytes || r.writes == 0 && len(r.calls) >= readsPerLock
}

// Run runs the request. Its reads see what was acknowledged before the moment since, by which all its commands must have arrived.
func (r *Request) Run(since groups.Moment) {
	r.client.since = since
	r.run(false)
}

// RunIn is Run in one copy, which the caller has entered. If that refuses a call, the call and all later ones that have not run are Refused.
func (r *Request) RunIn(g *groups.Copy) {
	r.rules.in = g
	r.Run(r.client.router.groups.Now())
	r.rules.in = nil
}

// Start is Run, but it returns false instead of waiting for leaders. Then Conn.Wake is called later. Until Resume has returned true,
// the owner must not use the client or the request in any other way.
func (r *Request) Start(since groups.Moment) (done bool) {
	r.client.since = since
	return r.run(true)
}

// Resume goes on with a request that Start has left in flight, if the leaders have answered. It reports whether the request is done.
func (r *Request) Resume() (done bool) {
	if r.maySuspend() {
		return false
	}
	return r.run(true)
}

// do runs a request within a command, and returns its calls. Of its duration, only their execution counts for the command.
func (r *Request) do() []Call {
	c := r.client
	started, waited := time.Now(), c.Waited
	r.Run(c.router.groups.Now())
	c.Waited = waited + time.Since(started)
	for i := range r.calls {
		c.Waited -= time.Duration(r.calls[i].Took)
	}
	return r.calls
}

// run is the loop that the package comment describes.
func (r *Request) run(mayReturn bool) (done bool) {
	for r.next < len(r.calls) {
		if !r.inFlight {
			r.plan()
			mustSend := r.advance()
			if mustSend {
				r.send()
			}
			if mayReturn && r.inFlight && r.maySuspend() {
				return false
			}
		}
		if r.inFlight {
			r.receive()
			r.advance()
		}
		for _, b := range r.batches {
			b.target.release()
		}
		if r.next < len(r.calls) {
			r.recallRefused()
			r.pauseIfRefused(&r.calls[r.next])
			r.endRound()
		}
	}
	if r.receiver != nil {
		r.Clear()
	}
	return true
}

// send starts the batches. All of them are prepared first, because that may wait.
func (r *Request) send() {
	r.appendPushes()
	for _, b := range r.batches {
		b.target.prepare()
	}
	for _, b := range r.batches {
		b.target.send()
	}
	r.inFlight = true
	if c := r.client; r.receiver != nil && r.writes > 0 && len(r.calls) > 1 && c.caches(r.Last().Remember) {
		c.pushes.held = true
	}
}

// receive waits until the writes that were sent have their results.
func (r *Request) receive() {
	r.awaitProposals()
	for _, b := range r.batches {
		b.target.receive()
	}
	r.inFlight = false
}

// advance passes on results and runs calls, in the order of the request. It reports whether it has stopped at a call that must be sent.
func (r *Request) advance() (mustSend bool) {
	for refusal := r.client.refusal; r.next < len(r.calls); {
		switch call := &r.calls[r.next]; {
		case call.needsRecall():
			return false
		case call.state == answered:
			r.passOn()
		case call.state == retrying || call.batch == nil:
			return false
		case call.state == waiting && (r.client.refusal != refusal || r.client.Delays.Abandoned()): // the plan is out of date
			return false
		case call.batch.target.advance(call):
			return true
		}
	}
	return false
}

// passOn gives the next calls to the receiver, as far as they are answered.
func (r *Request) passOn() {
	if r.receiver == nil {
		r.next++
		return
	}
	out, end := r.client.Out, r.next
	out.SetMark()
	for ; end < len(r.calls) && r.calls[end].state == answered && !r.calls[end].Refused && !r.calls[end].needsRecall(); end++ {
		call := &r.calls[end]
		failed := call.Failure != ""
		if failed && end > r.next {
			break
		}
		if failed {
			r.guardRepetition(end)
		} else if call.kind == scriptKind && r.client.Options.MarksScriptErrors {
			call.Reply = output.MarkScriptError(call.Reply)
		}
		out.WriteReply(call.Reply)
		call.Reply = nil
		if failed || out.IsLarge() {
			end++
			break
		}
	}
	r.written(max(end-r.next, 1))
}

// written tells the receiver that the replies to the next n calls are in the output.
func (r *Request) written(n int) {
	r.next += n
	r.receiver.Answered(r.calls[r.next-n : r.next])
}

// appendPushes writes the client's messages, unless the request is within a command.
func (r *Request) appendPushes() {
	if r.receiver != nil {
		r.client.AppendPushes()
	}
}

// shrinkAfter is the number of small requests after which the buffers of a large one are freed.
const shrinkAfter = 16

// Clear empties a request that is not in flight.
func (r *Request) Clear() {
	r.small++
	if len(r.calls) > cap(r.calls)/8 || cap(r.calls) <= readsPerLock {
		r.small = 0
	}
	if r.small > shrinkAfter {
		r.Shrink()
	}
	clear(r.calls)
	r.calls = r.calls[:0]
	r.size = 0
	r.writes = 0
	r.next = 0
	r.window = 0
	r.by = nil
	r.retries = retries{}
	r.client.pushes.held = false
	for _, b := range r.batches[:cap(r.batches)] {
		if b != nil {
			b.local.clear()
		}
	}
}

// Shrink frees the buffers of an empty request.
func (r *Request) Shrink() {
	r.calls = nil
	r.batches = nil
	r.reading = readBuffers{}
}
