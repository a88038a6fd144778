package router

import (
	"context"
	"encoding/binary"
	"math"
	"slices"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/wire"
	"github.com/redraftdb/redraft/server/consistency"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/internal/receipts"
)

// This file runs calls that take their turn among the transactions that span groups (fsm.DraftPart). Such a call does not run in the entry
// of its proposal. The proposal only gets it a place in the group's queue, and this node's machine writes the replies when it runs. There are
// two kinds:
//
//   - A transaction's part for one group, which the client's node has made (across.go, shares.go).
//   - Ordinary calls that the machine has refused, presumably because a transaction holds one of their keys. They form a part that has no
//     other participants. If they were simply retried, they might never find a busy key free.

// A part makes a transaction call one group's share of a transaction that spans groups.
type part struct {
	head    fsm.PartHead
	encoded []byte // head; nil for a part that only reads, and does not use the log
	watches bool   // it belongs to an EXEC, and not to a command such as MGET that the client sends while it watches keys
	since   uint64 // for a part that only reads, at the level linearizable: its keys must be unchanged since the entry at this index

	receipt *receipts.Receipt // at the client's node, for the ticket of head; may be nil
}

// append appends the argument of relayedPart to dst.
func (p *part) append(dst []byte) []byte {
	flags := byte(0)
	if p.watches {
		flags = 1
	}
	return append(binary.AppendUvarint(append(dst, flags), p.since), p.encoded...)
}

// SetPart makes a relayed transaction the part that the argument of relayedPart describes. It returns false if that is invalid.
func (c *Call) SetPart(described []byte) (ok bool) {
	r := wire.NewReader(described)
	p := &part{watches: r.Byte() == 1, since: r.Uvarint()}
	var err error
	if r.Len() > 0 {
		p.encoded = r.Rest()
		p.head, err = fsm.ReadPartHead(p.encoded)
	}
	if r.Failed() || err != nil || (p.encoded == nil && c.has(writes)) {
		return false
	}
	c.setPart(p)
	return true
}

// UsesWatchedKeys reports whether the call is an EXEC, or a part of one, after which the client's keys are no longer watched.
func (c *Call) UsesWatchedKeys() bool {
	return c.is(command.RunQueue) && (c.part == nil || c.part.watches)
}

func (c *Call) setPart(p *part) {
	c.part = p
	c.ticket = p.head.Ticket
	if p.encoded != nil {
		c.traits |= writes | logged
		c.size += len(p.encoded)
	}
	if p.head.Slots != nil && len(c.Queue) > 0 {
		c.Queue[0].traits |= partial
	}
}

// isLoggedPart reports whether the call is a part that goes through the log.
func (c *Call) isLoggedPart() bool { return c.part != nil && c.part.encoded != nil }

// closePart must be called if the part for a group is certain never to be accepted, so that the other groups release their keys.
func (c *Client) closePart(call *Call, group int) {
	if !call.isLoggedPart() {
		return
	}
	if call.state == retrying { // reset is not enough, because recoverPops gets here after the request has ended
		call.endAsRefused()
	}
	c.router.groups.ClosePart(call.part.head.ID, group, call.part.head.Groups)
}

// A turn is a proposal's place in the queue.
type turn struct {
	item     []byte // the only one of the proposal
	waiter   fsm.PartWaiter
	replies  *output.Buffer
	done     chan struct{}
	until    time.Time // when to stop waiting
	accepted bool
}

// queueIfHeld handles a call that the copy has refused. If the copy serves its slots, the reason is presumably a held key, and the call takes
// its turn in the next round. A call that has just tried that is retried as an ordinary call, after a pause.
func (t *copyTarget) queueIfHeld(call *Call) {
	hasTried := call.has(queues)
	call.traits &^= queues
	switch {
	case call.part != nil || !t.mayBeHeld(call), hasTried && call.Info == nil: // the slots of an internal item are not known here
		call.refuse(errs.SlotMoving)
	case hasTried:
		call.refuse(errs.KeysHeld)
	default:
		call.traits |= queues
		call.refuse("")
		t.batch.request.writes++ // it needs a proposal now, even if it only reads
	}
}

func (t *copyTarget) mayBeHeld(call *Call) bool {
	m := t.copy.Machine
	owned := m.Ownership()
	if owned.Whole() || !m.HasLevel(fsm.LevelProduction) || m.Unloaded() || t.copy.IsGone() {
		return false
	}
	switch {
	case call.kind == taskKind && (!call.is(command.Blocking) || !call.has(writes)):
		return false
	case call.kind == writeKind && call.item != nil && !m.MayQueue(call.item):
		return false
	case call.ticket.IsSet() && m.RefusesTicket(call.ticket):
		return false
	case call.kind == readKind && !call.hasKeys(), t.client.ignoresHolds(call):
		return false
	}
	return call.everySlot(func(slot int) bool { return owned.Serves(slot, true) })
}

// ignoresHolds reports whether a call may read keys that a pending transaction will write. Only linearizable reads have to wait for them.
func (c *Client) ignoresHolds(call *Call) bool {
	mayWrite := call.has(writes) || (call.Info != nil && call.Info.Writes())
	return !mayWrite && c.ReadLevel(false).Kind < consistency.Linearizable
}

// takesTurn reports whether the calls of a proposal go through the queue.
func takesTurn(calls []*Call) bool { return calls[0].isLoggedPart() || calls[0].has(queues) }

// draftTurn returns the item that proposes calls for which takesTurn is true, and registers their waiter. It returns fewer calls if the
// items turn out large, and none if the first one has been answered.
func (t *copyTarget) draftTurn(calls []*Call) ([]*Call, logitem.Draft) {
	c, first := t.client, calls[0]
	replies := c.newOutput()
	if first.isLoggedPart() {
		replies.Array(len(first.Queue))
		t.beginTurn(first.part.head.ID, replies)
		if first.part.head.Bundle {
			return calls[:1], fsm.DraftPart(nil, first.part.encoded, nil, t.draftBundle(first))
		}
		author, watched, items := t.draftQueue(first)
		return calls[:1], fsm.DraftPart(author, first.part.encoded, watched, items)
	}
	var items []logitem.Draft
	size := 0
	for i, call := range calls {
		item := call.withToken(c, t.draft(call))
		item.Header.Ticket = call.ticket
		item.Header.Arrival = t.arrivalOf(call)
		size += item.Len()
		if i > 0 && (size > proposalBytes || call.state == answered) {
			break
		}
		items = append(items, item)
	}
	head := fsm.PartHead{ID: c.router.nextID(size), Groups: []int{t.copy.Number}, Bundle: t.copy.Machine.HasLevel(fsm.LevelDefaults)}
	t.beginTurn(head.ID, replies)
	return calls[:len(items)], fsm.DraftPart(nil, head.Append(nil), nil, items)
}

// nextID returns the ID for a transaction of size bytes.
func (r *Router) nextID(size int) fsm.TransactionID {
	if size > core.SmallItem {
		return r.ids.NextSlow()
	}
	return r.ids.Next()
}

func (t *copyTarget) beginTurn(id fsm.TransactionID, replies *output.Buffer) {
	done := make(chan struct{})
	t.turn = &turn{replies: replies, done: done}
	t.turn.waiter = fsm.PartWaiter{ID: id, Out: replies, Wake: func() { close(done) }}
	t.copy.Machine.AwaitPart(&t.turn.waiter)
}

// takeAdmission handles the reply to an applied proposal of a part. Unless the part was accepted, its calls get their results.
func (t *copyTarget) takeAdmission() {
	replies := t.proposal.Out.Replies()
	reply, isRefusal := replies.Next()
	problem := errs.Failure(output.ErrorText(reply))
	switch {
	case isRefusal:
		t.rejectTurn()
	case len(reply) == 0: // the leader's answer is damaged
		t.loseTurn()
	case t.upload != nil && t.upload.items.IsIncomplete(string(problem)):
		failAll(t.sent, fsm.UploadIncomplete)
	case problem != "":
		failWrites(t.sent, problem)
	case reply[0] == '+':
		t.turn.accepted = true
		t.turn.until = t.client.Deadline.Began().Add(t.client.node.Settings.RequestTimeout() + core.TimeFor(t.batch.request.size))
		t.copy.Machine.PartAccepted(&t.turn.waiter, t.index)
	default:
		t.sent[0].answer(t.client.nullArray()) // a watched key has changed
	}
}

func (t *copyTarget) rejectTurn() {
	refuseAll(t.sent, errs.SlotMoving)
	t.queueIfHeld(t.sent[0])
}

// loseTurn ends calls whose outcome this node will not learn. Reads are retried, unless they could then see a later write.
func (t *copyTarget) loseTurn() {
	if t.upload == nil && !slices.ContainsFunc(t.sent, (*Call).Writes) {
		t.rejectTurn()
		return
	}
	failAll(t.sent, errs.Uncertain)
}

// closeUnlessAccepted is called when the proposal of a round has an outcome, or was not made.
func (t *copyTarget) closeUnlessAccepted() {
	if call := t.batch.calls[0]; call.state != waiting && call.state != sent && !call.Failure.IsUncertain() {
		t.client.closePart(call, t.copy.Number)
	}
}

// awaitTurn waits until the calls that have a place in the queue have run.
func (t *copyTarget) awaitTurn() {
	if t.turn == nil || !t.turn.accepted {
		return
	}
	c, turn := t.client, t.turn
	if !core.IsClosed(turn.done) {
		started := time.Now()
		input := c.inputWatcher(true)
		input.Watch()
		timedOut := t.awaitQueue()
		input.Unwatch()
		if timedOut {
			c.Delays.Add(started)
		}
	}
	switch t.leaveTurn() {
	case fsm.PartRan:
		t.takeReplies(turn.replies)
		t.afterEntry()
	case fsm.PartFailed:
		t.sent[0].answer(c.nullArray())
	case fsm.PartAborted:
		c.Delays.Add(c.Deadline.Began())
		t.rejectTurn()
	default:
		t.loseTurn()
	}
}

// awaitQueue waits until the turn is done, or its time is up. It extends that time as long as the queue advances: a bundle may wait for
// evictions many times, and large loans go one after the other.
func (t *copyTarget) awaitQueue() (timedOut bool) {
	c, turn := t.client, t.turn
	interval := c.node.Settings.RequestTimeout() / 2
	for left := math.MaxInt; ; {
		ctx := c.Deadline.Begin(min(interval, time.Until(turn.until)))
		select {
		case <-turn.done:
		case <-t.copy.Ctx.Done():
		case <-ctx.Done():
		}
		timedOut = ctx.Err() == context.DeadlineExceeded
		c.Deadline.End()
		if !timedOut {
			return false
		}
		before := left
		left = t.copy.Machine.CommandsLeft(&turn.waiter)
		if left < before && time.Until(turn.until) < interval {
			turn.until = time.Now().Add(interval)
		}
		if !time.Now().Before(turn.until) {
			return true
		}
	}
}

// leaveTurn stops waiting for a turn, if there is one.
func (t *copyTarget) leaveTurn() (outcome fsm.PartOutcome) {
	if t.turn != nil {
		outcome = t.copy.Machine.LeavePart(&t.turn.waiter)
		t.turn = nil
	}
	return outcome
}
