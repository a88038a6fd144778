package router

import (
	"context"
	"sync"
	"time"

	"github.com/redraftdb/redraft/server/forward"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// Delays drops the writes of a client that has given up. Such a client closes its connection, and often sends the command again on
// another one. If the first copy still waited for a leader, both would be applied.
//
//  1. Delays adds up how long the commands that arrived together wait: for a leader, for the node's start, or for a slot that moves. The
//     time in which a leader works on them does not count.
//  2. If that is longer than an election, the commands are overdue. So are those that have arrived behind them.
//  3. Right before each attempt to propose, forward or relay a write, the router calls DropsWrite. If the write is overdue and the
//     connection has ended, the write fails, and no further command runs.
//
// A client that has closed only its own side looks like one that has left. Step 2 lets it work through an ordinary election.
//
// A member knows neither the client nor how long it has waited before. So if it has waited at all, it leaves step 3 to the origin.
type Delays struct {
	Total   time.Duration // of the waits of the present commands; the owner resets it
	Overdue bool          // the present commands have arrived during a long wait of earlier ones
	Ever    bool          // the client has waited at least once

	client   *Client
	until    time.Time        // when the last wait ended
	dropped  bool             // a write was dropped
	proposal *proposalContext // the last result of beginProposal
}

// Add records that the client has waited from since until now. Waits for several groups may overlap; that time counts once.
func (d *Delays) Add(since time.Time) {
	if since.Before(d.until) {
		since = d.until
	}
	d.Ever = true
	d.until = time.Now()
	d.Total += d.until.Sub(since)
}

// addRequest counts the last request to the cluster as a wait if no leader has answered it, or the leader has changed meanwhile.
// changed is what Copy.NextLeaderChange has returned before the request.
func (d *Delays) addRequest(changed <-chan struct{}, o forward.Outcome) {
	if errs.Repeatable(o) || o == forward.Uncertain || core.IsClosed(changed) {
		d.Add(d.client.Deadline.Began())
	}
}

// Abandoned reports whether no further command may run, because the connection is closed or a write was dropped.
func (d *Delays) Abandoned() bool { return d.dropped || d.client.conn.Closed() }

// DropsWrite reports whether a write must not be sent, because its client has given up. Then the caller answers it with errs.NoLeader,
// for a client that still reads. Nothing may wait between the call and the sending of the write.
func (d *Delays) DropsWrite() bool {
	c := d.client
	hasWaited := d.Total > 0 || d.Overdue
	if d.Abandoned() {
		d.dropped = true
	} else if hasWaited {
		overdue := d.Overdue || d.Total > c.node.Settings.ElectionLimit()
		d.dropped = c.conn.GivesUp(overdue)
	}
	return d.dropped
}

// beginProposal is Client.Begin for a request that may forward writes.
func (d *Delays) beginProposal(timeout time.Duration) context.Context {
	if ctx := d.client.Deadline.Begin(timeout); d.proposal == nil || d.proposal.Context != ctx {
		d.proposal = &proposalContext{Context: ctx, delays: d}
	}
	return d.proposal
}

// A proposalContext is the context of a client's proposals.
type proposalContext struct {
	context.Context
	delays *Delays
	mu     sync.Mutex // the proposals to several groups may wait on goroutines of their own
}

// Began returns when the request began.
func (c *proposalContext) Began() time.Time { return c.delays.client.Deadline.Began() }

// Withdrawn is DropsWrite for a frame that the cluster is about to send late, or again.
func (c *proposalContext) Withdrawn() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.delays.Add(c.Began())
	return c.delays.DropsWrite()
}
