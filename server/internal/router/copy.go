package router

import (
	"cmp"
	"time"

	"github.com/redraftdb/redraft/server/consistency"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/output"
)

// A copyTarget runs a batch in this node's copy of the group. reads.go has its reads, and propose.go what goes through the log.
type copyTarget struct {
	batch  *batch
	client *Client
	copy   *groups.Copy
	// readFailure is the error of reads that have waited for the copy in vain. The later reads of the round do not wait again.
	readFailure string
	proposing
}

// open prepares the target for a round in a copy that has been entered.
func (t *copyTarget) open(b *batch, g *groups.Copy) *copyTarget {
	t.batch, t.client, t.copy, t.readFailure = b, b.request.client, g, ""
	return t
}

func (t *copyTarget) release() {
	if t.batch.request.rules.in == nil {
		t.copy.Exit()
	}
	t.copy, t.sent = nil, nil
}

func (t *copyTarget) answer(call *Call) bool {
	switch {
	case t.goesToLog(call, false), call.kind == readKind && t.firstReadTravels():
		return false
	case call.kind == readKind:
		t.read(call)
	case call.kind == scriptKind:
		t.runTask(call, readScript)
	case call.kind == transactionKind:
		t.runTask(call, readTransaction)
	default:
		t.runTask(call, call.task)
	}
	return true
}

// firstReadTravels reports whether a read that could run now goes with the writes behind it instead. That saves a follower the question to
// the leader.
func (t *copyTarget) firstReadTravels() bool {
	if t.batch.request.writes == 0 || t.copy.Leads() {
		return false
	}
	l := t.client.ReadLevel(false)
	return l.Kind >= consistency.Linearizable && !t.client.hasLevel(t.copy, l) && len(t.nextProposal()) > 0
}

func (t *copyTarget) runTask(call *Call, task Task) {
	r := t.batch.request
	if r.measure(call, func(out *output.Buffer) { task(t.client, t.copy, call, out) }); call.has(logged) {
		call.state = waiting // a script has tried to write
	} else if call.state == answered && t.failsWithCopy(call.Failure) {
		call.refuse(errs.SlotMoving)
	}
}

// measure gives a call the result that run writes to a buffer, and its execution time.
func (r *Request) measure(call *Call, run func(out *output.Buffer)) {
	c := r.client
	if r.appendPushes(); r.receiver != nil {
		c.Out.SetMark()
	}
	out, started, waited := c.newOutput(), time.Now(), c.Waited
	run(out)
	took := time.Since(started)
	call.Took = int64(max(0, took-(c.Waited-waited)))
	switch {
	case out.Overflowed:
		c.Out.Overflowed = true
		call.fail(errs.Uncertain)
	case len(out.Refusals) > 0:
		call.refuse(cmp.Or(call.Failure, errs.SlotMoving))
		r.restartAfterWait(call, took)
	default:
		call.Failure = ""
		call.answer(out.Buf)
	}
}

// failsWithCopy reports whether an error says only that this node has given up its copy meanwhile. The group or its successor may be well.
func (t *copyTarget) failsWithCopy(text string) bool {
	return (text == errs.NoLeader || text == errs.ReadWait) && t.copy.IsGone()
}
