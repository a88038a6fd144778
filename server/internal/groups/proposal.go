package groups

import (
	"context"
	"slices"
	"sync/atomic"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/server/forward"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/output"
)

// A Proposal brings the items of a frame into the log of a group, once: on this node if it leads, and otherwise through the leader. It has
// one owner, who fills Frame and calls Start and Wait. After Clear it can be used again, unless the outcome was unknown: then it belongs
// to the entry, with its items.
type Proposal struct {
	Frame forward.Frame  // the owner sets Items, and for a client Request, Client, User and ACLIndex
	Out   *output.Buffer // has the replies, refusals and execution times when the items are applied

	submission core.Submission
	ready      atomic.Bool
	sinks      []any
	encoded    []byte // Frame, if it was forwarded
	forwarded  bool
	verdict    forward.Answer // says why nothing was submitted, unless its Outcome is Applied
	leftOut    Refusals       // below fsm.LevelFailover: the items that are not in the entry
}

// keptBytes is the largest encoded frame that a Proposal keeps for the next one.
const keptBytes = 1 << 20

// NewProposal returns a proposal of the node itself, which needs no ACL check. ready, if not nil, is called on any goroutine when IsReady
// becomes true. It must not wait.
func (s *Set) NewProposal(out *output.Buffer, ready func()) *Proposal {
	p := &Proposal{Frame: *s.ownFrame(0, nil), Out: out}
	if ready == nil {
		p.submission = s.node.NewSubmission(nil)
	} else {
		p.submission = s.node.NewSubmission(func() { p.ready.Store(true); ready() })
	}
	return p
}

// Clear removes the items and the replies.
func (p *Proposal) Clear() {
	clear(p.Frame.Items)
	p.Frame.Items = p.Frame.Items[:0]
	if p.Out.Reset(); cap(p.encoded) > keptBytes {
		p.encoded = nil
	}
}

// Start submits the items. It waits only while keys are evicted to make room for them.
func (p *Proposal) Start(ctx context.Context, g *Copy) {
	p.ready.Store(false)
	if g.Leads() {
		p.startHere(ctx, g)
		return
	}
	f := &p.Frame
	f.Group, f.Protocol = g.Number, byte(p.Out.Protocol())
	p.forwarded, p.verdict, p.encoded = true, forward.Answer{}, f.Append(p.encoded[:0])
	p.submission.Forward(g.Number, p.encoded, len(f.Items), p.sinksFor(f.Items))
}

// startHere is Start on the leader. This is where writes are admitted: it checks that their sender knew the present users, and that the
// group has the replicas, the memory and the disk space for them.
func (p *Proposal) startHere(ctx context.Context, g *Copy) {
	p.forwarded, p.verdict = false, forward.Answer{}
	items, refused := g.admitItems(ctx, p.Frame.Items)
	switch changed := g.UsersChangedAt(); {
	case changed > p.Frame.ACLIndex:
		p.verdict = forward.Answer{Outcome: forward.StaleACL, Index: changed}
	case refused != nil && !slices.ContainsFunc(items, func(item []byte) bool { return !logitem.Travels(item) }):
		if p.verdict.Outcome = forward.RefusedMemory; refused.First() == errs.DisksFull {
			p.verdict.Outcome = forward.RefusedDisks
		}
	case g.TooFewReplicas() && g.node.AsksReplicas(p.Frame.Items):
		p.verdict.Outcome = forward.RefusedReplicas
	default:
		if refused != nil && g.Machine.HasLevel(fsm.LevelFailover) {
			items, refused = withRefusalItems(items, refused), nil
		}
		p.leftOut = refused
		p.submission.Propose(g.Number, items, p.sinksFor(items))
		return
	}
	p.ready.Store(true)
}

func (p *Proposal) sinksFor(items [][]byte) []any {
	p.sinks = p.sinks[:0]
	for range items {
		p.sinks = append(p.sinks, p.Out)
	}
	return p.sinks
}

// IsReady reports whether Wait should be called now, because it has the outcome or has work to do.
func (p *Proposal) IsReady() bool { return p.ready.Load() }

// WasForwarded reports whether Start has sent the items to another node.
func (p *Proposal) WasForwarded() bool { return p.forwarded }

// Wait returns the outcome, with the index that a forward.Answer has for it. After Applied, Out may have overflowed.
func (p *Proposal) Wait(ctx context.Context) (_ forward.Outcome, index uint64) {
	if p.verdict.Outcome != forward.Applied {
		return p.verdict.Outcome, p.verdict.Index
	}
	answer, index, err := p.submission.Wait(ctx)
	switch {
	case err != nil:
		return errs.OutcomeOf(err), 0
	case answer != nil:
		return p.decode(answer)
	case !p.forwarded && !p.Out.Overflowed:
		p.Out.Buf = withRefusals(p.Out.Buf, p.leftOut)
	}
	return forward.Applied, index
}

// decode takes the leader's answer. It replaces what this node has written to Out while it applied a part of the items.
func (p *Proposal) decode(answer []byte) (_ forward.Outcome, index uint64) {
	p.Out.Reset()
	a := forward.Answer{Times: p.Out.Times}
	if a.Decode(answer) != nil || a.Request != p.Frame.Request {
		return forward.Uncertain, 0
	}
	p.Out.Times = a.Times
	p.Out.Decode(a.Replies)
	return a.Outcome, a.Index
}

// answer is Wait, with the result in the form for another node. If the replies have overflowed, the outcome counts as unknown.
func (p *Proposal) answer(ctx context.Context) forward.Answer {
	a := forward.Answer{Request: p.Frame.Request}
	switch a.Outcome, a.Index = p.Wait(ctx); {
	case a.Outcome != forward.Applied:
	case p.Out.Overflowed:
		a.Outcome = forward.Uncertain
	default:
		p.Out.Encode()
		a.Times, a.Replies = p.Out.Times, p.Out.Buf
	}
	return a
}
