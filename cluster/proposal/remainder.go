package proposal

import (
	"context"
	"fmt"
	"slices"

	"github.com/redraftdb/redraft/cluster/entry"
)

// The machine may end an entry early, because its items cost too much together. Every node ends it at the same item. The rest
// was surely not applied, so the node that proposed the entry proposes the rest again, with the same sinks:
//
//   - The rest of the proposal in whose middle the entry ended goes to the end of the queue. So a long pipeline of expensive
//     commands does not hold everybody else up.
//   - The proposals behind that one go to the front of the queue.
//   - If a session has given up its proposal, the rest of it is dropped: it would be applied after what the session has sent
//     since.
//
// The commands of a session keep their order, because a session waits for its proposal before it makes another.

// Finish ends a batch that the applier has taken: the entry was applied at index, in term, as far as its first applied items.
// The other items are proposed again.
func (p *Proposer) Finish(b *Batch, index, term uint64, applied int) {
	if b.firstOf != nil {
		b.firstOf.setTerm(term)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	b.applied, b.remainderEnd = applied, applied
	if applied < len(b.items) {
		if next, whole := slices.BinarySearch(b.starts, applied); !whole {
			b.remainderEnd = len(b.items)
			if next < len(b.starts) {
				b.remainderEnd = b.starts[next]
			}
			if !slices.Contains(b.abandoned, b.starts[next-1]) {
				b.remainder = newBatch(b.leadership)
				b.remainder.addFrom(b, applied, b.remainderEnd)
				p.queue = append(p.queue, b.remainder)
				p.queuedBytes += b.remainder.size
			}
		}
		if b.remainderEnd < len(b.items) {
			b.following = newBatch(b.leadership)
			b.following.addFrom(b, b.remainderEnd, len(b.items))
			p.queue = slices.Insert(p.queue, 0, b.following)
			p.queuedBytes += b.following.size
		}
		if p.closed {
			p.refuseEarlierLocked(nil)
		}
		p.notifyLocked()
	}
	p.finishLocked(b, index, nil)
}

// wait waits for the outcome of a proposal: count items, the first of which is at index at in b. It returns the index of the
// entry that applied the last of them.
func (p *Proposer) wait(ctx context.Context, b *Batch, at, count int) (uint64, error) {
	partly := false
	for {
		if !b.isFinished() {
			select {
			case <-b.done:
			case <-ctx.Done():
				if p.abandon(b, at, count) {
					return 0, &UnknownError{context.Cause(ctx)}
				}
				<-b.done
			}
		}
		switch {
		case b.err != nil && partly:
			return 0, &UnknownError{fmt.Errorf("%w: %v", errPartlyApplied, b.err)} // b.err is true of the remainder only
		case b.err != nil || count == 0 || at+count <= b.applied: // a proposal without items only waits for the entry
			return b.index, b.err
		case at >= b.remainderEnd:
			b, at = b.following, at-b.remainderEnd
		default:
			done := max(0, b.applied-at) // of the items of this proposal
			partly = partly || done > 0
			b, at, count = b.remainder, max(0, at-b.applied), count-done
		}
	}
}

// abandon removes a proposal's sinks from a batch, because its session no longer waits. It returns false if the applier has
// the batch already. Then the outcome is a moment away, and the session has to wait for it.
func (p *Proposer) abandon(b *Batch, at, count int) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if b.state >= applying {
		return false
	}
	clear(b.sinks[at : at+count])
	if count > 0 { // a proposal without items begins where the next one does
		b.abandoned = append(b.abandoned, at)
	}
	return true
}

// addFrom adds the items of another batch from begin up to end, and records where proposals begin among them. begin may be in
// the middle of a proposal.
func (b *Batch) addFrom(from *Batch, begin, end int) {
	starts := []int{0}
	for _, start := range from.starts {
		if start > begin && start < end {
			starts = append(starts, start-begin)
		}
	}
	items := from.items[begin:end]
	b.add(items, from.sinks[begin:end], totalSize(items))
	b.starts = starts
	for _, s := range from.sources {
		first, last := max(s.First, begin), min(s.First+s.Count, end)
		if first < last {
			b.sources = append(b.sources, entry.Source{Incarnation: s.Incarnation, Request: s.Request, First: first - begin,
				Offset: s.Offset + first - s.First, Count: last - first})
		}
	}
	for _, start := range from.abandoned {
		if start >= begin && start < end {
			b.abandoned = append(b.abandoned, start-begin)
		}
	}
}

// totalSize returns the number of bytes of items.
func totalSize(items [][]byte) int {
	size := 0
	for _, item := range items {
		size += len(item)
	}
	return size
}
