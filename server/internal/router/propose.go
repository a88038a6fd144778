package router

import (
	"cmp"
	"slices"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/server/forward"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/output"
)

// proposalBytes limits the items of a proposal, unless it has only one. It is a little below the size at which the leader ends an entry.
const proposalBytes = 448 << 10

// proposing is the state of a copyTarget for calls that go through the log.
type proposing struct {
	proposal *groups.Proposal // nil until it is needed. After an unknown outcome it belongs to the entry, and so does items
	items    []byte           // the items of the proposal that are made from arguments, concatenated
	sent     []*Call          // the calls of the proposal
	lent     *Call            // the last call whose reply is in the proposal's output

	moment  groups.Moment   // before the proposal
	started time.Time       // for LATENCY
	changed <-chan struct{} // closed if the leader has changed since
	outcome forward.Outcome
	index   uint64
}

// clear is called at the end of a request. It frees what a large command has left.
func (p *proposing) clear() {
	if p.lent = nil; p.proposal != nil {
		p.proposal.Clear()
	}
	if cap(p.items) > 2*proposalBytes {
		p.items = nil
	}
}

// goesToLog reports whether a call must be proposed. behindWrite says that there is a proposal anyway.
func (t *copyTarget) goesToLog(call *Call, behindWrite bool) bool {
	if call.kind == scriptKind && !call.has(logged|stays) {
		call.traits |= t.placeScript(call, behindWrite)
	}
	return call.has(logged)
}

// nextProposal returns the calls that can be proposed together now: writes, and the reads before and between them.
func (t *copyTarget) nextProposal() []*Call {
	g, calls := t.copy, t.batch.unsent()
	if reach := t.batch.request.reach; reach > 0 {
		calls = calls[:min(len(calls), reach)]
	}
	readsTravel := g.Machine.HasLevel(fsm.LevelPipelines) && !t.client.Options.NoTouch && g.TakesWrites()
	end, size := 0, 0
	for i, call := range calls {
		if size += call.size; i > 0 && size > proposalBytes {
			break
		}
		if t.goesToLog(call, end > 0) {
			end = i + 1
		} else if !readsTravel || call.kind != readKind || call.has(stays) || !fsm.MayTravel(call.Spec) {
			break
		}
	}
	return calls[:end]
}

func (t *copyTarget) prepare() {
	if t.batch.request.writes == 0 {
		return
	}
	calls := t.nextProposal()
	if len(calls) == 0 || !t.copy.TakesWrites() && t.redirect(calls) {
		return
	}
	if calls = t.encodeNested(calls); len(calls) == 0 {
		return
	}
	if text := t.client.recheckRights(t.copy); text != "" {
		failWrites(calls, text)
		return
	}
	t.sent = calls
	t.fillProposal()
}

// redirect answers writes as replica-writes says. It reports false if it has left them alone.
func (t *copyTarget) redirect(calls []*Call) (done bool) {
	for _, call := range calls {
		write := call
		if call.kind == transactionKind {
			write = call.firstWrite()
		}
		if write.Info == nil || !call.has(writes) {
			return done
		}
		switch text := t.copy.RefusesWrite(write.Info, write.Args); text {
		case "": // this node has just become the leader
			return done
		case errs.NoLeader:
			call.refuse(text)
		default:
			call.fail(text)
		}
		done = true
	}
	return done
}

// encodeNested sets the items of scripts and transactions. It returns the calls that can still be proposed together, because these items
// may turn out larger than expected, and their calls may end without one.
func (t *copyTarget) encodeNested(calls []*Call) []*Call {
	c, end, size := t.client, 0, 0
	for i, call := range calls {
		switch call.kind {
		case scriptKind:
			call.item = t.scriptItem(call)
		case transactionKind:
			call.item = t.transactionItem(call)
		}
		if call.size = cmp.Or(len(call.item), call.size); call.size > c.node.Settings.MaxItem && call.kind != writeKind && call.has(logged) {
			call.fail(errs.ItemLength)
		}
		if size += call.size; i > 0 && size > proposalBytes || call.state == answered {
			break
		}
		if call.has(logged) {
			end = i + 1
		}
	}
	return calls[:end]
}

// fillProposal makes the proposal of the calls in sent.
func (t *copyTarget) fillProposal() {
	c := t.client
	if t.proposal == nil {
		t.proposal = c.router.groups.NewProposal(c.newOutput(), c.wake)
	}
	p := t.proposal
	if t.lent != nil && t.lent.Reply != nil {
		p.Out.Buf = nil // replies of an earlier round still wait there
	}
	p.Clear()
	p.Out.SetProtocol(c.Out.Protocol())
	p.Frame.Request, p.Frame.Client, p.Frame.User, p.Frame.ACLIndex = c.nextSerial(), c.ID, c.Rights.User, c.Rights.index()
	t.items = t.items[:0]
	for i, call := range t.sent {
		item := call.item
		if item == nil {
			h, start := c.itemHeader(call), len(t.items)
			h.Travels, h.Following = call.kind == readKind, len(t.sent)-1-i
			t.items = h.Append(t.items, call.Args)
			item = slices.Clip(t.items[start:])
		}
		p.Frame.Items, call.state = append(p.Frame.Items, item), sent
	}
}

// itemHeader returns the header for the item of a command.
func (c *Client) itemHeader(call *Call) logitem.Header {
	tracked := call.Remember && call.MayRead()
	return logitem.Header{DB: call.DB, Author: c.Author(tracked), Tracked: tracked, Partial: call.has(partial) || c.scriptSeesShard(call)}
}

func (t *copyTarget) send() {
	r, c := t.batch.request, t.client
	if t.sent == nil {
		return
	}
	if c.Delays.DropsWrite() {
		failWrites(t.sent, errs.NoLeader)
		t.sent = nil
		return
	}
	if r.ctx == nil {
		r.ctx = c.Delays.beginProposal(c.node.Settings.RequestTimeout() + r.rules.extraWait)
	}
	t.moment, t.started, t.changed = c.router.groups.Next(), c.node.Stats.Latencies.Start(), t.copy.NextLeaderChange()
	t.proposal.Start(r.ctx, t.copy)
}

// wait waits for the outcome of the proposal. It may run on any goroutine.
func (t *copyTarget) wait() {
	t.outcome = forward.Uncertain // stays after a panic
	t.outcome, t.index = t.proposal.Wait(t.batch.request.ctx)
}

func (t *copyTarget) receive() {
	if t.sent == nil {
		return
	}
	switch text := errs.OutcomeText(t.outcome); {
	case t.outcome == forward.Applied:
		t.takeReplies()
		t.afterEntry()
	case t.outcome == forward.Uncertain:
		t.proposal, t.items = nil, nil
		if t.batch.request.rules.idempotent {
			refuseAll(t.sent, errs.NoLeader)
		} else {
			failAll(t.sent, text) // the reads too: if they ran now, they could see later writes
		}
	case errs.Repeatable(t.outcome):
		refuseAll(t.sent, text)
	case t.outcome == forward.StaleACL && t.client.reauthorizeAfter(t.index) == "":
		refuseAll(t.sent, "")
	default:
		failWrites(t.sent, text)
	}
}

// takeReplies gives the calls of a proposal that was applied their results.
func (t *copyTarget) takeReplies() {
	c, out := t.client, t.proposal.Out
	if out.Overflowed {
		if c.Out.Overflowed = true; len(out.Refusals) > 0 {
			c.conn.HangUp() // nobody knows which writes were refused, and with CLIENT REPLY OFF the client would go on
		}
		failAll(t.sent, errs.Uncertain)
		return
	}
	replies, times, firstRefused := out.Replies(), out.Times, -1
	for i, call := range t.sent {
		reply, isRefusal := replies.Next()
		times = call.takeTimes(times, output.IsArray(reply))
		switch {
		case isRefusal:
			if call.refuse(errs.SlotMoving); firstRefused < 0 {
				firstRefused = i
			}
		case len(reply) == 0: // the leader's answer is damaged
			call.fail(errs.Uncertain)
		default:
			call.answer(reply)
			t.lent = call
		}
	}
	if r := t.batch.request; firstRefused >= 0 && t.sent[firstRefused].kind == readKind {
		t.readWasRefused(firstRefused)
	} else {
		r.reach = min(2*r.reach, len(r.calls))
	}
}

// readWasRefused lets a read that was probably too expensive for an entry run by itself, without a pause. Later proposals are shortened to
// about what was applied of this one. Otherwise a pipeline with many such reads would propose its whole rest for each of them.
func (t *copyTarget) readWasRefused(index int) {
	t.sent[index].traits |= stays
	t.sent[index].refuse("")
	t.batch.request.reach = index + 1
}

// afterEntry records a proposal that was applied, and waits for what must precede its replies.
func (t *copyTarget) afterEntry() {
	c, g, forwarded := t.client, t.copy, t.proposal.WasForwarded()
	if *c.lastWrite(g.Number) = (ownWrite{group: g.Number, index: t.index, behind: forwarded, proposed: t.moment}); forwarded {
		g.Acknowledged.Add(t.index)
	}
	// Monitors must see what a script calls before the client's next command. Invalidations precede a read that sees the change.
	hasRead := c.Outbox.Active() && slices.ContainsFunc(t.sent, func(call *Call) bool { return call.kind == readKind })
	if hasRead || c.node.Monitors.Count.Load() > 0 {
		_ = c.AwaitOwnWrites(g) // the proposal was applied in any case
	}
	if hasRead {
		t.batch.request.appendPushes()
	}
	if g.Number == core.RootGroup && c.node.ClusterMap().IsSpread() {
		for _, call := range t.sent {
			t.shareChange(call)
		}
	}
}
