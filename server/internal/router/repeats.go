package router

import (
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/resp"
)

// Client libraries such as go-redis retry a whole pipeline if its first reply is CLUSTERDOWN or TRYAGAIN. If a later write in the pipeline
// had been applied, it would then be applied twice. So among commands that arrive together, no applied write may follow such an error:
//
//  1. A write is not sent while an earlier call waits for a group that is known to have no leader (ordering).
//  2. After such an error, the writes that have not been sent get the same error.
//  3. If a later write may have been applied anyway, the error begins with NOTAPPLIED instead, which no library retries.
//
// Clients in cluster mode retry only the commands that failed, so the rules do not apply to them.

// SharesRefusal reports whether unsent writes get the same error as an earlier command (rule 2).
func (c *Client) SharesRefusal() bool { return c.refusal != "" }

// EndPipeline stops passing an earlier error on to later writes (rule 2). It is called after the last of the commands that had arrived when
// the error was sent.
func (c *Client) EndPipeline() { c.refusal = "" }

// NoteFailure records a failure that the client gets outside a request, so that later writes get the same error (rule 2).
func (c *Client) NoteFailure(failure errs.Failure) {
	if c.refusal == "" && !c.Options.Clustered && failure.InvitesRetry() {
		c.refusal = failure
	}
}

// guardsRepetition reports whether the rules above apply to the request.
func (r *Request) guardsRepetition() bool { return r.receiver != nil && !r.client.Options.Clustered }

// guardRepetition makes it safe for a client library to retry the pipeline after r.calls[index] has failed (rules 2 and 3).
func (r *Request) guardRepetition(index int) {
	call := &r.calls[index]
	if !r.guardsRepetition() || r.client.refusal != "" || !call.Failure.InvitesRetry() {
		return
	}
	for i := len(r.calls) - 1; i > index; i-- {
		if r.calls[i].mayHaveWritten() {
			call.Reply = resp.AppendError(nil, call.Failure.NotApplied())
			return
		}
	}
	r.client.refusal = call.Failure
}

func (c *Call) mayHaveWritten() bool {
	mayHaveRun := c.Failure == "" || c.Failure.IsUncertain() || c.has(ambiguous)
	mayBeApplied := c.state == sent || c.state == lost || (c.state == answered && mayHaveRun)
	return c.has(writes) && mayBeApplied
}
