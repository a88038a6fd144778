package proposal

import (
	"context"
	"errors"
	"time"
)

// Pending is a proposal that was started. Its owner calls Wait exactly once.
type Pending struct {
	proposer   *Proposer
	leadership *Leadership
	request    *incoming // nil unless the proposal is a request of another node
	items      [][]byte
	sinks      []any
	size       int    // of the items, in bytes
	ready      func() // may be nil

	batch *Batch
	at    int   // the index of the first item in batch
	err   error // why the proposal is in no batch
}

// Propose adds items to the log. It returns the index of their entry when they have been applied on this node. sinks[i] is
// handed to the machine with item i; sinks may be shorter than items.
//
// The items must not be changed until Propose returns, and must never be changed if it returns an UnknownError. No sink is used after
// Propose has returned.
func (p *Proposer) Propose(ctx context.Context, items [][]byte, sinks []any) (uint64, error) {
	w := p.start(requestOf(ctx), items, sinks, nil)
	return w.Wait(ctx)
}

// Start is the first half of Propose, and Pending.Wait is the second. Start does not block.
//
// The callback ready tells the caller to call Wait: either the outcome is known, or Wait has to wait for disk space or for items that were
// proposed again (remainder.go). ready may be nil. It runs on any goroutine, possibly under the Proposer's mutex, so it must neither block
// nor call the Proposer.
func (p *Proposer) Start(items [][]byte, sinks []any, ready func()) Pending {
	return p.start(nil, items, sinks, ready)
}

func (p *Proposer) start(r *incoming, items [][]byte, sinks []any, ready func()) Pending {
	w := Pending{proposer: p, leadership: p.group.Leadership(), request: r, items: items, sinks: sinks, size: totalSize(items), ready: ready}
	switch {
	case w.size > p.options.MaxItemBytes:
		w.err = &tooLargeError{w.size, p.options.MaxItemBytes}
	case w.leadership == nil:
		w.err = p.group.NotLeader()
	default:
		w.batch, w.at, w.err = p.enqueue(&w)
	}
	if w.err != nil && ready != nil {
		ready()
	}
	return w
}

// Wait returns the results of Propose. It calls ctx.Done only if the outcome is not known yet.
func (w *Pending) Wait(ctx context.Context) (uint64, error) {
	p := w.proposer
	if errors.Is(w.err, ErrDisksFull) {
		w.ready = nil // Start has called it
		began := time.Now()
		for errors.Is(w.err, ErrDisksFull) && p.space.Wait(began, w.items, ctx.Done()) {
			w.batch, w.at, w.err = p.enqueue(w)
		}
	}
	if w.err != nil {
		return 0, w.err
	}
	return p.wait(ctx, w.batch, w.at, len(w.items))
}
