package router

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/internal/receipts"
	"github.com/redraftdb/redraft/server/relay"
	"github.com/redraftdb/redraft/server/resp"
)

// A relayTarget lets a member of the group run a batch. docs/internals/decisions/relays.md says what happens when the member fails.
type relayTarget struct {
	batch    *batch
	client   *Client
	exchange *exchange      // nil until prepare
	commands relay.Commands // set between prepare and send
	sent     []*Call
	taken    int  // number of calls in sent that have their results
	writes   int  // index in sent just after the last write
	closed   bool // closePart has been called
	times    int  // number of execution times that belong to the calls before taken

	receipt   *receipts.Receipt // for the tickets of the batch; may be nil
	received  int               // the bytes of the kept replies that the receipt has not been told of
	hasLost   bool              // a call that was taken is lost, so the receipt stays open for it
	resumedAt time.Time         // when the client was last ready for more replies to writes, if it has had to take some first
}

// receiptBytes is the size of the replies after which a request closes their tickets, although it has not ended.
const receiptBytes = 256 << 10

func (t *relayTarget) prepare() {
	c, calls := t.client, t.batch.calls
	if failure := c.recheckRights(c.router.groups.Root); failure != "" {
		failAll(calls, failure)
		return
	}
	blocking := calls[0].isBlocking()
	if blocking && calls[0].has(writes) && c.mayNotBlock() {
		c.conn.HangUp()
		return
	}
	if slices.ContainsFunc(calls, (*Call).Writes) && !c.awaitConfirmation(t.batch.number, core.StateTimeout) {
		refuseAll(calls, errs.NoLeader)
		return
	}
	var ticket logitem.Ticket
	ticket, t.receipt = c.issueTickets(t.batch.number, calls)
	commands := relayedCommands(calls, ticket)
	if size := commands.Size(); size > relay.MaxCommands {
		failAll(calls, errs.Failure(errs.RelayTooLong(size, relay.MaxCommands)))
		return
	}
	input := c.inputWatcher(t.batch.request.writes > 0 && !blocking)
	input.Watch()
	t.exchange = c.openExchange(t.batch.number)
	input.Unwatch()
	if t.batch.request.needsWatcher(t.batch.number) && !t.exchange.isWatching() {
		refuseAll(calls, errs.SlotMoving)
		return
	}
	for i, call := range calls {
		call.state = sent
		if call.has(writes) {
			t.writes = i + 1
		}
	}
	t.sent = calls
	t.commands = commands
	t.exchange.readsOnly = t.writes == 0
	t.exchange.blocking = blocking
}

func (t *relayTarget) send() {
	if t.sent == nil || t.exchange.ended { // nothing reaches a member
		t.client.closePart(t.batch.calls[0], t.batch.number)
		t.closed = true
	}
	if t.sent == nil {
		return
	}
	h := t.client.relayHeader(t.batch.number)
	h.Multi = t.sent[0].kind == transactionKind
	h.Remember = slices.ContainsFunc(t.sent, func(call *Call) bool { return call.Remember })
	h.ChecksReads = t.batch.request.sequence.checksReads
	h.Noted = t.batch.noted
	t.exchange.publishes = t.batch.publishes
	h.Progress = t.batch.publishes || slices.ContainsFunc(t.sent, func(call *Call) bool { return call.arrival.After != 0 })
	t.exchange.send(h, t.commands)
	t.commands = nil
}

// receive takes the replies up to the last write, unless they are large. advance takes the remaining replies one at a time, in the order of
// the request.
func (t *relayTarget) receive() {
	for size := 0; t.taken < t.writes && size < output.FlushBytes; {
		size += len(t.takeNext().Reply)
	}
}

func (t *relayTarget) advance(call *Call) (mustSend bool) {
	if call.state == waiting {
		return true
	}
	t.batch.request.appendPushes()
	if t.taken < t.writes {
		t.resumedAt = time.Now()
	}
	t.takeNext()
	return false
}

// release takes the remaining replies up to the last write. It discards the replies to the reads after that write, so those reads run
// again. Their replies cannot be kept for a later round: the invalidations that follow them reach the outbox now, and would overtake a
// reply that the client caches.
func (t *relayTarget) release() {
	for size := 0; t.taken < t.writes; {
		size += len(t.takeNext().Reply)
		if size > output.FlushBytes && !t.exchange.ended && t.client.Out.OverLimit(int64(size)) {
			t.exchange.add(relay.Part{Kind: relay.Failed, Err: relay.ErrOverflow})
		}
	}
	refuseAll(t.sent[t.taken:], "")
	takeBackTickets(t.batch.calls)
	if t.exchange != nil {
		t.exchange.close()
	}
}

// takeNext gives the next call its result, and returns it.
func (t *relayTarget) takeNext() *Call {
	x, call := t.exchange, t.sent[t.taken]
	t.taken++
	notQueued := "" // the first error in place of QUEUED. This node already sent QUEUED to the client, so EXEC has to report it
	for range call.Queued() {
		reply, _ := x.take(false)
		notQueued = cmp.Or(notQueued, output.ErrorText(reply))
	}
	reply, isRefusal := x.take(t.taken == len(t.sent))
	call.takeTimes(x.result.Times[min(t.times, len(x.result.Times)):], true)
	t.times += call.Queued() + 1
	switch {
	case isRefusal:
		call.refuse(errs.SlotMoving)
	case reply == nil:
		t.withoutReply(call)
		if !t.closed && call.state != lost && !call.Failure.IsUncertain() {
			t.client.closePart(call, t.batch.number)
		}
	case notQueued != "" && call.part != nil:
		call.fail(errs.Failure(notQueued))
		t.client.closePart(call, t.batch.number)
	case notQueued != "" && output.ErrorText(reply) == errs.ExecAbort:
		call.fail(errs.Failure(errs.ExecRefused(notQueued)))
	case t.anotherMemberMayKnow(call, reply):
		call.state = lost
	case output.IsMarkedScriptError(reply):
		call.answer(output.UnmarkScriptError(reply))
	default:
		call.answerOrFail(reply)
		if call.kind == scriptKind && call.Failure != "" && !t.client.node.Machine.HasLevel(fsm.LevelProduction) {
			call.traits |= ambiguous // the member may be too old to mark the errors of scripts
		}
		if call.has(watches) && output.ErrorText(reply) == "" {
			x.keepWatching()
		}
	}
	if x.blocking {
		t.endBlocking(call, reply == nil && !isRefusal)
	}
	if t.receipt != nil && t.taken <= t.writes {
		t.noteReceived(call)
	}
	return call
}

// noteReceived counts the reply to the call that was taken last. The member runs more writes only as fast as this node takes their replies, so
// waiting here limits what a long pipeline makes the members keep.
func (t *relayTarget) noteReceived(call *Call) {
	t.hasLost = t.hasLost || call.state == lost
	t.received += call.keptBytes()
	if t.hasLost || t.received < receiptBytes {
		return
	}
	t.receipt.CloseFirst(t.taken, t.received)
	t.received = 0
	if c := t.client; !t.exchange.ended && t.taken < t.writes {
		c.awaitConfirmation(t.batch.number, c.node.Settings.RequestTimeout()) // if that fails, the group takes no writes either
	}
}

// closeReceipt must be called at the end of a round, after recoverLost.
func (t *relayTarget) closeReceipt() {
	if t.hasLost {
		t.received += receipts.UnknownSize
	}
	t.receipt.Close(t.received)
}

// anotherMemberMayKnow reports whether the member could not tell a call's outcome, perhaps because it is cut off from its group, and there is
// time left to ask another one.
func (t *relayTarget) anotherMemberMayKnow(call *Call, reply []byte) bool {
	return call.ticket.IsSet() && output.ErrorText(reply) == errs.Uncertain && time.Now().Before(t.timeLimit())
}

// withoutReply sets the result of a call after the member has failed. A read is retried, unless it could then see a write that follows it.
// If the call has a ticket, recoverLost decides.
func (t *relayTarget) withoutReply(call *Call) {
	switch err := t.exchange.err; {
	case errors.Is(err, core.ErrNotReady):
		call.fail(errs.Loading)
	case errors.Is(err, errWriteDropped):
		call.fail(errs.NoLeader)
	case errors.Is(err, relay.ErrOverflow):
		call.failOverLimit()
	case errors.Is(err, relay.ErrNotRun), t.taken > t.writes:
		call.refuse(errs.SlotMoving)
	case call.ticket.IsSet():
		call.state = lost
	default:
		call.fail(errs.Uncertain)
	}
}

// endBlocking ends a blocking command. If the wait ended without a reply and cannot be retried, it closes the connection, as blockingWrite does.
func (t *relayTarget) endBlocking(call *Call, unanswered bool) {
	x := t.exchange
	replyLost := unanswered && call.state != lost && (x.blocked != nil || call.state != retrying)
	endedByShutdown := x.leaving && output.ErrorText(call.Reply) == errs.Unblocked
	if replyLost || endedByShutdown {
		t.client.conn.HangUp()
		return
	}
	if x.blocked != nil {
		t.client.AppendPushes()
		t.batch.request.retries.restart()
	}
	t.honorUnblock(call)
	if call.state == retrying {
		if retryArgs := resp.DecodeCommand(x.result.RepeatWith); retryArgs != nil {
			call.Args = retryArgs
		}
	}
}

// honorUnblock answers a blocking command that would be retried, if CLIENT UNBLOCK has ended its wait. The member has not got that news.
func (t *relayTarget) honorUnblock(call *Call) {
	switch {
	case call.state != retrying:
	case t.exchange.unblocked == groups.EndTimeout:
		call.answer(t.client.nullArray())
	case t.exchange.unblocked == groups.EndError:
		call.answer(resp.AppendError(nil, errs.Unblocked))
	}
}
