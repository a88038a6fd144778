package router

import (
	"cmp"
	"errors"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/relay"
	"github.com/redraftdb/redraft/server/resp"
)

// A relayTarget lets a member of the group run a batch. docs/internals/decisions/relays.md says what happens when the member fails.
type relayTarget struct {
	batch    *batch
	client   *Client
	exchange *exchange // nil until prepare
	sent     []*Call
	taken    int // number of calls in sent that have their results
	writes   int // index in sent behind the last write
	times    int // number of execution times that belong to the calls before taken
}

func (t *relayTarget) prepare() {
	c, calls := t.client, t.batch.calls
	if text := c.recheckRights(c.router.groups.Root); text != "" {
		failAll(calls, text)
		return
	}
	blocking := calls[0].kind == taskKind && calls[0].is(command.Blocking)
	if blocking && calls[0].has(writes) && c.mayNotBlock() {
		c.conn.HangUp()
		return
	}
	t.exchange = openExchange(c, t.batch.number)
	if t.batch.request.rules.atWatcher && !t.exchange.isWatching() {
		refuseAll(calls, errs.SlotMoving)
		return
	}
	for i, call := range calls {
		if call.state = sent; call.has(writes) {
			t.writes = i + 1
		}
	}
	t.sent, t.exchange.readsOnly, t.exchange.blocking = calls, t.writes == 0, blocking
}

func (t *relayTarget) send() {
	if t.sent == nil {
		return
	}
	h, size := relayHeader(t.client, t.batch.number), 0
	for _, call := range t.sent {
		size += call.size
	}
	encoded := make([]byte, 0, size+size/2)
	for i, call := range t.sent {
		if call.kind == transactionKind && i == 0 {
			h.Multi = true
		} else if call.kind == transactionKind {
			encoded = append(encoded, BeginTransaction...)
		}
		for j := range call.Queue {
			encoded = resp.AppendCommand(encoded, call.Queue[j].Args)
		}
		encoded, h.Remember = resp.AppendCommand(encoded, call.Args), h.Remember || call.Remember
	}
	t.exchange.send(h, encoded)
}

// BeginTransaction stands before the commands of a relayed transaction, unless that is the first call. It gets no reply.
const BeginTransaction = "*1\r\n$5\r\nMULTI\r\n"

// receive takes the replies up to the last write, unless they are large. The others are taken one at a time, when it is their turn.
func (t *relayTarget) receive() {
	for size := 0; t.taken < t.writes && size < output.FlushBytes; {
		size += len(t.takeNext().Reply)
	}
}

func (t *relayTarget) answer(call *Call) bool {
	if call.state == waiting {
		return false
	}
	t.batch.request.appendPushes()
	t.takeNext()
	return true
}

// release discards the replies of the reads behind the last write. Invalidations that follow the replies reach the outbox now, so a reply
// that the client caches must not wait for a later round.
func (t *relayTarget) release() {
	for t.taken < t.writes {
		t.takeNext()
	}
	if refuseAll(t.sent[t.taken:], ""); t.exchange != nil {
		t.exchange.close()
	}
}

// takeNext gives the next call its result, and returns it.
func (t *relayTarget) takeNext() *Call {
	x, call := t.exchange, t.sent[t.taken]
	t.taken++
	notQueued := "" // the first error in place of QUEUED. The client has got QUEUED from this node, so EXEC has to name it
	for range call.Queue {
		reply, _ := x.take(false)
		notQueued = cmp.Or(notQueued, output.ErrorText(reply))
	}
	reply, isRefusal := x.take(t.taken == len(t.sent))
	call.takeTimes(x.result.Times[min(t.times, len(x.result.Times)):], true)
	t.times += len(call.Queue) + 1
	switch {
	case isRefusal:
		call.refuse(errs.SlotMoving)
	case reply == nil:
		t.withoutReply(call)
	case notQueued != "" && output.ErrorText(reply) == errs.ExecAbort:
		call.fail(errs.ExecRefused(notQueued))
	default:
		if call.answer(reply); call.has(watches) && output.ErrorText(reply) == "" {
			x.keepWatching()
		}
	}
	if x.blocking {
		t.endBlocking(call, reply == nil && !isRefusal)
	}
	return call
}

// withoutReply gives a call its result after the member has failed. A read is repeated, unless it could then see a write behind it.
func (t *relayTarget) withoutReply(call *Call) {
	switch err := t.exchange.err; {
	case errors.Is(err, core.ErrNotReady):
		call.fail(errs.Loading)
	case errors.Is(err, errWriteDropped):
		call.fail(errs.NoLeader)
	case errors.Is(err, relay.ErrNotRun), t.taken > t.writes && !errors.Is(err, relay.ErrOverflow):
		call.refuse(errs.SlotMoving)
	default:
		call.fail(errs.Uncertain)
	}
}

// endBlocking ends a blocking command. If its waiting has ended without a reply, it closes the connection, as blockingWrite does.
func (t *relayTarget) endBlocking(call *Call, lost bool) {
	x := t.exchange
	if lost && (x.blocked != nil || call.state != refused) || x.leaving && output.ErrorText(call.Reply) == errs.Unblocked {
		t.client.conn.HangUp()
		return
	}
	if x.blocked != nil {
		t.client.AppendPushes()
		t.batch.request.retries.restart()
	}
	if call.state == refused {
		if again := resp.DecodeCommand(x.result.RepeatWith); again != nil {
			call.Args = again
		}
	}
}
