package router

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/server/consistency"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/stats"
)

// readsPerLock is the maximum number of reads in one call of Machine.Read.
const readsPerLock = 256

// readBuffers are reused by the reads of a request.
type readBuffers struct {
	calls  []fsm.Call
	times  output.Durations
	enough func() bool
}

// read runs firstRead, and the reads of the batch that directly follow it.
func (t *copyTarget) read(firstRead *Call) {
	r, c := t.batch.request, t.client
	failure := t.awaitReads()
	if failure == "" {
		failure = t.awaitVisible(firstRead)
	}
	switch {
	case t.failsWithCopy(failure), !r.clusterMap.IsSpread() && c.node.ClusterMap().IsSpread():
		// A node that was lagging may only now have learned that the cluster is sharded.
		firstRead.refuse(errs.SlotMoving)
		return
	case failure != "":
		firstRead.fail(failure)
		return
	}
	calls := r.calls[r.next:min(len(r.calls), r.next+readsPerLock)]
	for i := 1; i < len(calls); i++ {
		// Also stop after a command such as PFCOUNT: the next command must see the change that proposeUnfinished proposes for it.
		if next := &calls[i]; next.kind != readKind || next.has(queues) || next.state != waiting || next.batch != t.batch || calls[i-1].is(command.MayReplicate) {
			calls = calls[:i]
		}
	}
	calls = t.allowedReads(calls)
	if len(calls) == 0 {
		return
	}
	if r.receiver == nil {
		out := c.newOutput()
		n := t.execute(calls, out, nil)
		t.distribute(calls[:n], out)
		return
	}
	// Once the replies reach output.FlushBytes, they are sent before any more reads run. So a client that requests a lot of data and never
	// reads it costs about one reply's worth of memory.
	if r.reading.enough == nil {
		r.reading.enough = c.Out.IsLarge
	}
	c.Out.SetMark()
	n := t.execute(calls, c.Out, r.reading.enough)
	if n > 0 {
		r.written(n)
	}
}

// awaitReads waits until reads may run in the copy. It returns a failure if that takes too long.
func (t *copyTarget) awaitReads() errs.Failure {
	c := t.client
	g := t.copy
	leads := t.copy.Leads()
	if c.Tracks != nil && leads && g.OverMemory() { // the client must get the invalidations of evicted keys first
		g.Eviction.WaitEvicted(c.Begin())
		c.Deadline.End()
	}
	if t.query != nil {
		t.awaitQuery()
	}
	if t.readFailure == "" {
		started := c.node.Stats.Latencies.Start()
		t.readFailure = errs.Failure(c.awaitLevel(g, c.ReadLevel(leads), c.node.Settings.RequestTimeout()))
		c.node.Stats.Latencies.Since(stats.EventReadIndex, started)
	}
	return t.readFailure
}

// execute calls Machine.Read, and returns how many calls have their replies in out.
func (t *copyTarget) execute(calls []Call, out *output.Buffer, enough func() bool) int {
	c := t.client
	g := t.copy
	buffers := &t.batch.request.reading
	reads := slices.Grow(buffers.calls[:0], len(calls))[:len(calls)]
	for i := range calls {
		c.setRead(&reads[i], &calls[i], out)
		reads[i].Enough = enough
		if at, then := t.batch.request.rules.atRead, reads[i].Then; at != nil {
			reads[i].Then = func(read *fsm.Call) {
				at()
				if then != nil {
					then(read)
				}
			}
		}
	}
	started := time.Since(c.created) // unlike time.Now, this reads only the monotonic clock
	n := g.Machine.Read(0, rand.Uint64(), reads)
	buffers.calls = reads
	buffers.times = buffers.times[:0].AppendReads(reads[:n], time.Since(c.created)-started)
	for i := range n {
		calls[i].state = answered
		calls[i].Took = buffers.times[i]
		if reads[i].Unfinished {
			c.proposeUnfinished(g, c.unfinishedItem(calls[i].DB, calls[i].Args))
		}
	}
	if n < len(calls) && reads[n].Refused {
		t.queueIfHeld(&calls[n])
	}
	clear(reads)
	return n
}

// distribute gives each call its reply from out.
func (t *copyTarget) distribute(calls []Call, out *output.Buffer) {
	replies := out.Replies()
	for i := range calls {
		if out.Overflowed {
			t.client.Out.Overflowed = true
			calls[i].failOverLimit()
			continue
		}
		calls[i].Reply, _ = replies.Next()
	}
}

// setRead fills in a zero fsm.Call from a call. With CLIENT NO-TOUCH the command does not change access times, unless that is its purpose.
func (c *Client) setRead(read *fsm.Call, call *Call, out *output.Buffer) {
	if set := c.router.groups; set.ShowsMisses() && c.ReadLevel(false).Kind < consistency.Linearizable {
		set.NoteWeakRead()
	}
	read.Spec = call.Spec
	read.DB = call.DB
	read.Args = call.Args
	read.Out = out
	read.User = c.Rights.User
	if listsKeys(call.Spec) {
		read.User = c.filteredUser()
	}
	read.Then = c.afterRead(call.Remember)
	read.Partial = call.has(partial) || c.scriptSeesShard(call)
	read.Imports = c.Options.Imports
	read.NoTouch = c.Options.NoTouch && !call.is(command.AlwaysTouch)
	read.Gone = c.gone
	read.IgnoresHolds = c.ignoresHolds(call)
	if call.Remember && call.Spec.Script != 0 {
		read.ScriptRead = (&scriptTracker{client: c, spec: call.Spec, args: call.Args}).read
	}
}

// isGone reports whether a running read should stop because its client is gone. It is used as fsm.Call.Gone. A client that has closed only
// its sending side still wants the reply, but looks the same as a client that has left. So a closed input ends only a read that is overdue.
func (c *Client) isGone(overdue bool) bool {
	if c.node.Ctx.Err() != nil || c.conn.Closed() {
		return true
	}
	return overdue && c.conn.HasLeft()
}

// unfinishedItem returns the item that repeats a client's read, for proposeUnfinished.
func (c *Client) unfinishedItem(db int, args [][]byte) []byte {
	return logitem.Header{DB: db, Author: c.Author(false), Imports: c.Options.Imports}.Append(nil, args)
}

// proposeUnfinished proposes a change that a read has left undone (fsm.Call.Unfinished). The reply is correct without it, so errors are
// ignored.
func (c *Client) proposeUnfinished(g *groups.Copy, item []byte) {
	if c.proposesUnfinished(g) {
		c.Propose(g, item)
	}
}

// proposesUnfinished reports whether the client's reads may propose the changes that they leave undone. Proposing means waiting for the
// leader, which stale reads must not do.
func (c *Client) proposesUnfinished(g *groups.Copy) bool {
	if !c.node.Ready.Load() {
		return false
	}
	if g.Leads() {
		return true
	}
	return c.node.ReplicaWrites() == core.WritesForward && c.ReadLevel(false).Kind != consistency.Stale
}

// ReadSlot serves a Task that reads a machine directly. It waits for the consistency level l, and calls writeReply. It refuses the call
// unless the copy owns the slot both before and after writeReply, and has its keys loaded in between. slot may be command.NoSlot.
func (c *Client) ReadSlot(g *groups.Copy, l consistency.Level, slot int, out *output.Buffer, writeReply func()) {
	if problem := c.awaitRead(g, l); problem != "" {
		out.Error(problem)
		return
	}
	ownsSlot := func() bool { return slot < 0 || g.Owns(slot) }
	if !ownsSlot() {
		out.RefuseSlot()
		return
	}
	ran := g.Machine.WithData(writeReply)
	if !ran || !ownsSlot() {
		out.RefuseSlot()
	}
}
