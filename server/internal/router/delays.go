package router

import (
	"context"
	"sync"
	"time"

	"github.com/redraftdb/redraft/server/forward"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// Delays drops the writes of a client that has given up. Such a client closes its connection, and often sends the command again on another
// connection. If the first attempt were still waiting for a leader, both would be applied.
//
//  1. Delays adds up how long the commands that arrived together wait: for a leader, for the node's start, or for a slot that moves. The
//     time that a leader spends working on them does not count.
//  2. If the total is longer than an election takes, the commands are overdue. So are any commands that arrived after them during the wait.
//  3. Right before each attempt to propose, forward or relay a write, the router calls DropsWrite. If the write is overdue and the
//     connection has ended, the write fails, and no further commands run.
//
// A client that has closed only its sending side looks the same as a client that has left. Step 2 lets such a client get through an
// ordinary election.
//
// A member that runs relayed commands knows neither the client nor how long it has already waited. So if the commands had to wait there at
// all, the member leaves step 3 to the origin, the node to which the client is connected.
type Delays struct {
	Total   time.Duration // how long the current commands have waited; the owner of the Client resets it
	Overdue bool          // the current commands arrived while earlier commands were in a long wait
	Ever    bool          // the client has waited at least once

	client   *Client
	until    time.Time        // when the last wait ended
	dropped  bool             // a write was dropped
	proposal *proposalContext // the last result of beginProposal
}

// Add records that the client has waited from start until now. Waits for several groups may overlap; overlapping time is counted once.
func (d *Delays) Add(start time.Time) {
	if start.Before(d.until) {
		start = d.until
	}
	d.Ever = true
	d.until = time.Now()
	d.Total += d.until.Sub(start)
}

// addRequest counts the last request to the cluster as a wait if no leader answered it, or if the leader changed in the meantime. changed
// is the channel that Copy.NextLeaderChange returned before the request.
func (d *Delays) addRequest(changed <-chan struct{}, o forward.Outcome) {
	if errs.Repeatable(o) || o == forward.Uncertain || core.IsClosed(changed) {
		d.Add(d.client.Deadline.Began())
	}
}

// Abandoned reports whether no further commands may run, because the connection is closed or a write was dropped.
func (d *Delays) Abandoned() bool { return d.dropped || d.client.conn.Closed() }

// DropsWrite reports whether a write must not be sent because its client has given up. If so, the caller answers the write with
// errs.NoLeader, in case the client is still reading. The caller must not block between this call and sending the write.
func (d *Delays) DropsWrite() bool {
	c := d.client
	hasWaited := d.Total > 0 || d.Overdue
	if d.Abandoned() {
		d.dropped = true
	} else if hasWaited {
		overdue := d.Overdue || d.Total > c.node.Settings.ElectionLimit()
		d.dropped = c.conn.HasGivenUp(overdue)
	}
	return d.dropped
}

// beginProposal is like Client.Begin, but for a request that may forward writes.
func (d *Delays) beginProposal(timeout time.Duration) context.Context {
	ctx := d.client.Deadline.Begin(timeout)
	if d.proposal == nil || d.proposal.Context != ctx {
		d.proposal = &proposalContext{Context: ctx, delays: d}
	}
	return d.proposal
}

// A proposalContext is the context of a client's proposals.
type proposalContext struct {
	context.Context
	delays *Delays
	mu     sync.Mutex // proposals to several groups may wait on separate goroutines
}

// Began returns when the request began.
func (c *proposalContext) Began() time.Time { return c.delays.client.Deadline.Began() }

// Withdrawn is like DropsWrite, but for a frame that the cluster is about to send after a delay, or to resend.
func (c *proposalContext) Withdrawn() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.delays.Add(c.Began())
	return c.delays.DropsWrite()
}
