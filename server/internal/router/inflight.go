package router

import (
	"math"

	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/stats"
)

// This file waits for the proposals and queries of a round, with or without a goroutine.

// maySuspend reports whether the round is waiting only for proposals and queries that need no goroutine. If so, Conn.Wake is called when
// the round may be able to continue.
func (r *Request) maySuspend() bool {
	if r.ctx == nil {
		return false
	}
	r.client.suspended.Store(true) // first, so that a proposal that becomes ready now wakes the connection
	waits, needsGoroutine := false, r.ctx.Err() != nil
	for _, b := range r.batches {
		switch t := &b.local; {
		case !b.isLocal():
			needsGoroutine = true
		case t.query != nil && r.calls[r.next].batch == b: // a later read must not hold up the calls before it
			waits = waits || !core.IsClosed(t.query.Done)
		case t.sent == nil:
		case !t.proposal.IsReady():
			waits = true
		case t.proposal.WasForwarded(): // it may have to be sent again
			needsGoroutine = true
		}
	}
	if waits && !needsGoroutine {
		return true
	}
	r.client.suspended.Store(false)
	return false
}

// Wake calls Conn.Wake if a request is in flight without a goroutine. Any goroutine may call it.
func (c *Client) Wake() {
	if c.suspended.Load() {
		c.conn.Wake()
	}
}

// awaitProposals waits for the outcomes of the round's proposals.
func (r *Request) awaitProposals() {
	if r.ctx == nil {
		return
	}
	c := r.client
	if r.ctx.Err() != nil { // the request has timed out, which counts as a delay whatever the cause
		c.Delays.Add(c.Deadline.Began())
	}
	onlyBlocks := len(r.calls) == 1 && r.calls[0].is(command.Blocking) // a client of Redis would be waiting too
	input := c.inputWatcher(!onlyBlocks && r.mayWaitLong())
	input.Watch()
	// A forwarded proposal is resent only while a goroutine waits for it, so it must not be held up by a group without a leader. It
	// therefore gets its own goroutine, unless it is in the first batch.
	ownGoroutine := func(i int) bool { return i > 0 && r.batches[i].local.proposal.WasForwarded() }
	for i, b := range r.batches {
		if b.local.sent != nil && ownGoroutine(i) {
			c.conn.HandOff()
			r.waiters.Go(panics.Guard(c.node.Fatal, b.local.wait))
		}
	}
	for i, b := range r.batches {
		if b.local.sent != nil && !ownGoroutine(i) {
			b.local.wait()
		}
	}
	r.waiters.Wait()
	input.Unwatch()
	c.Deadline.End()
	r.ctx = nil
	for _, b := range r.batches {
		if t := &b.local; t.sent != nil {
			c.Delays.addRequest(t.changed, t.outcome)
			c.node.Stats.Latencies.Since(stats.EventCommit, t.started)
		}
	}
}

// awaitQuery waits until t.query has finished, and sets readFailure.
func (t *copyTarget) awaitQuery() {
	c, q := t.client, t.query
	if !core.IsClosed(q.Done) {
		ctx := c.Deadline.Begin(math.MaxInt64) // the query has its own timeout
		defer c.Deadline.End()
		select {
		case <-q.Done:
		case <-ctx.Done():
			t.readFailure = errs.ReadWait
			return
		}
	}
	t.query = nil
	t.readFailure = errs.Failure(errs.ReadError(q.Err))
	c.Delays.addRequest(t.changed, errs.OutcomeOf(q.Err))
	c.node.Stats.Latencies.Since(stats.EventReadIndex, t.started)
}
