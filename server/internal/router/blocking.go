package router

import (
	"context"
	"math"
	"math/rand/v2"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/server/consistency"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/output"
)

// PollInterval is the interval at which Wait checks a condition.
const PollInterval = 5 * time.Millisecond

// Wait sends the pending replies, and then blocks. It returns when done is closed, poll returns true, limit has passed, another goroutine
// ends b, or the client disconnects. In the last case it closes the connection. done and poll may be nil.
func (c *Client) Wait(b *groups.Blocked, limit time.Duration, done <-chan struct{}, poll func() bool) groups.Ending {
	c.conn.Flush()
	c.Outbox.Release()
	defer c.Outbox.Hold()
	started := time.Now()
	ctx := c.Deadline.Begin(limit)
	b.Timed = limit < math.MaxInt64
	c.Blocked.Store(b)
	if b.Group != nil {
		b.Group.AddBlocked(b)
		defer b.Group.RemoveBlocked(b)
	}
	c.conn.SetWaiting(true)
	why := awaitEnding(ctx, c.conn, b, done, poll)
	c.conn.SetWaiting(false)
	c.Blocked.Store(nil)
	c.Deadline.End()
	c.Waited += time.Since(started)
	if why == groups.EndGone {
		c.conn.HangUp() // last, so that the client no longer counts as blocked when it sees the connection close
	}
	return why
}

func awaitEnding(ctx context.Context, conn Conn, b *groups.Blocked, done <-chan struct{}, poll func() bool) groups.Ending {
	var tick <-chan time.Time
	if poll != nil {
		ticker := time.NewTicker(PollInterval)
		defer ticker.Stop()
		tick = ticker.C
	}
	for arrivals := conn.Arrivals(); ; {
		select {
		case <-done:
			return groups.EndDone
		case <-tick:
			if poll() {
				return groups.EndDone
			}
		case why := <-b.End:
			return why
		case <-arrivals:
			if conn.HasLeft() {
				return groups.EndGone
			}
		case <-ctx.Done():
			if ctx.Err() == context.Canceled {
				return groups.EndGone
			}
			return groups.EndTimeout
		}
	}
}

// mayNotBlock reports whether a blocking command that pops an element must not start, because nobody might receive the element: the node is
// stopping, or the client was kept waiting and has disconnected.
func (c *Client) mayNotBlock() bool {
	return c.node.Stopping.Load() || (c.Delays.Ever && c.conn.HasLeft())
}

// blockingWrite is the Task of a command that may wait in the replicated state, such as BLPOP. This node's machine writes the reply, no
// matter which node leads. It does so when it applies the command, or later, when an element arrives, the timeout expires, or the command
// is unblocked.
//
// If the wait ends without a reply, the connection is closed. Client libraries reconnect and carry on, whereas an error would crash many
// applications.
func blockingWrite(c *Client, g *groups.Copy, call *Call, out *output.Buffer) {
	if c.mayNotBlock() {
		c.conn.HangUp()
		return
	}
	m := g.Machine
	done := make(chan struct{})
	began := time.Now()
	w := &fsm.Waiter{Origin: c.node.Origin(c.ID, c.nextSerial()), Out: out, Wake: func() { c.Outbox.Fence(); close(done) }}
	m.Await(w)
	pop := logitem.Header{DB: call.DB, Ticket: call.ticket}.Append(nil, call.attemptArgs())
	item := itemCall(call.Info, call.Args, c.blockingItem(m, w.Origin, pop))
	item.traits |= call.traits & queues
	item.arrival = call.arrival.Predecessors()
	proposal := c.proposePop(g, item)
	defer c.pops.Clear()
	if proposal.Failure == "" {
		m.Sent(w, c.WroteAt(g.Number))
		if !core.IsClosed(done) {
			c.Wait(&groups.Blocked{Group: g, Origin: &w.Origin, End: make(chan groups.Ending, 1)}, math.MaxInt64, done, nil)
		}
	}
	if proposal.Failure == errs.Uncertain && !core.IsClosed(done) {
		// The command may have popped an element in an entry that this node has not applied yet. If the wait fails, nobody can tell.
		_ = c.node.Cluster().WaitLinearizable(c.Deadline.Begin(c.node.Settings.RequestTimeout()), g.Number, false)
		c.Deadline.End()
	}
	answered := m.Leave(w)
	if early := time.Duration(w.TimedOut)*time.Millisecond - time.Since(began); early > 0 {
		// The command timed out early, because a new leader's clock is ahead. Wait for the rest of the timeout.
		c.Wait(&groups.Blocked{End: make(chan groups.Ending, 1)}, early, nil, nil)
	}
	switch {
	case answered:
		c.AppendPushes()
	case proposal.Failure != "" && proposal.Failure != errs.Uncertain:
		proposal.writeTo(out)
	default:
		if !w.Lost {
			g.EndInLog(w.Origin)
		}
		c.conn.HangUp()
	}
}

// proposePop is like Client.do, but keeps the buffers, because a worker sends one blocking command after another. The caller must clear
// c.pops when it is done with the result.
func (c *Client) proposePop(g *groups.Copy, item Call) *Call {
	if c.pops == nil {
		c.pops = &Request{client: c}
	}
	c.pops.rules.in = g
	c.pops.Add(item)
	result := &c.pops.do()[0]
	c.pops.rules.in = nil
	return result
}

func (c *Client) blockingItem(m *fsm.Machine, o logitem.Origin, pop []byte) []byte {
	if !m.HasLevel(fsm.LevelDefaults) {
		return fsm.BlockingItem(o, pop)
	}
	return fsm.BlockingItemFor(c.Rights.User, o, pop)
}

// WantsToWait reports whether an XREAD command has the BLOCK option.
func WantsToWait(args [][]byte) bool {
	for _, a := range args[1:] {
		switch {
		case command.IsWord(a, "BLOCK"):
			return true
		case command.IsWord(a, "STREAMS"):
			return false
		}
	}
	return false
}

// blockingRead is the Task of a read that may wait, such as XREAD BLOCK. It waits on this node only. If the node stays without a leader,
// the others may be getting the entries, so the connection is closed unless the client accepts stale reads.
func blockingRead(c *Client, g *groups.Copy, call *Call, out *output.Buffer) {
	call.startTimeout()
	if problem := c.awaitRead(g, c.ReadLevel(g.Leads())); problem != "" {
		out.Error(problem)
		return
	}
	m, done := g.Machine, make(chan struct{})
	t := &fsm.Tail{Wake: func() { c.Outbox.Fence(); close(done) }}
	c.setRead(&t.Call, call, out)
	_, waits := m.Follow(t, 0, rand.Uint64())
	if !waits && t.Call.Refused && !t.Call.IgnoresHolds {
		// A key may be held. An ordinary read takes its turn then, and the transactions after that turn need not hold up this command.
		read := c.do(rules{in: g}, Call{Info: call.Info, Args: call.Args, DB: call.DB, Remember: call.Remember, slot: unknownSlot})
		if read.Refused || !output.IsNull(read.Reply) {
			read.writeTo(out)
			return
		}
		t.Call.IgnoresHolds = true
		_, waits = m.Follow(t, 0, rand.Uint64())
	}
	if !waits {
		if t.Call.Refused {
			out.RefuseSlot()
		}
		return
	}
	if g.IsGone() { // the copy was dropped after the command started
		m.RefuseTails()
	}
	b := &groups.Blocked{End: make(chan groups.Ending, 1)}
	if c.ReadLevel(g.Leads()).Kind != consistency.Stale {
		b.Group = g
	}
	why := c.Wait(b, call.timeLeft(), done, nil)
	answered := m.Unfollow(t)
	switch {
	case t.Call.Refused:
		call.Args = t.Call.Args // $ is resolved to an ID here, so the retry misses no entry
		out.RefuseSlot()
	case answered:
		c.AppendPushes()
	case why == groups.EndError:
		out.Error(errs.Unblocked)
	case why == groups.EndLost:
		c.conn.HangUp()
	default:
		out.NullArray()
	}
}
