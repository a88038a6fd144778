package proposal

import (
	"context"
	"fmt"
	"slices"
	"sort"
)

// The machine may end an entry early, because its items cost too much together. Every node cuts the entry at the same item. The rest was
// certainly not applied, so the node that proposed the entry proposes the rest again, with the same sinks:
//
//   - The rest of the proposal that was cut in two goes to the end of the queue. So a long pipeline of expensive
//     commands does not hold everybody else up.
//   - The proposals after that one go to the front of the queue, and keep their times.
//   - If a session has given up its proposal, the rest of it is dropped: it would be applied after what the session has sent since. An
//     abandoned proposal that comes wholly after the cut is dropped too, if a later entry is already in flight.
//
// The commands of a session keep their order, because a session waits for its proposal before it makes another.

// Finish ends a batch that the applier has taken. The entry has the given index and term, and applied is how many of its items were
// applied. The remaining items are proposed again.
func (p *Proposer) Finish(b *Batch, index, term uint64, applied int) {
	if b.firstOf != nil {
		b.firstOf.setTerm(term)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	applied = max(0, applied-b.prefaces)
	b.applied, b.remainderEnd = applied, applied
	if applied < len(b.items) {
		next, atBoundary := slices.BinarySearch(b.starts, applied)
		if !atBoundary { // the entry ended in the middle of a proposal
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
		p.requeueFollowingLocked(b)
		if p.closed {
			p.refuseEarlierLocked(nil)
		}
		p.notifyLocked()
	}
	b.othersQueued = p.queuedProposalsLocked()
	p.finishLocked(b, index, nil)
}

// requeueFollowingLocked puts the proposals of b that come wholly after the cut at the front of the queue.
func (p *Proposer) requeueFollowingLocked(b *Batch) {
	following := newBatch(b.leadership)
	overtaken := b.sequence != p.lastSequence
	b.moved = map[int]int{}
	for i, begin := range b.starts {
		end := b.end(i)
		if begin >= b.remainderEnd && begin < end && !(overtaken && slices.Contains(b.abandoned, begin)) { // see the top of this file
			b.moved[begin] = following.addFrom(b, begin, end)
			following.arrivals[len(following.arrivals)-1] = b.arrivals[i] - following.created.Sub(b.created)
		}
	}
	if len(following.items) > 0 {
		b.following = following
		p.queue = slices.Insert(p.queue, 0, following)
		p.queuedBytes += following.size
	}
}

// wait waits for the outcome of a proposal: the items b.items[start:start+count]. It returns the index of the entry in which the last of
// them was applied.
func (p *Proposer) wait(ctx context.Context, b *Batch, start, count int) (uint64, error) {
	partlyApplied := false
	for {
		if !b.isFinished() {
			select {
			case <-b.done:
			case <-ctx.Done():
				if p.abandon(b, start, count) {
					return 0, &UnknownError{context.Cause(ctx)}
				}
				<-b.done
			}
		}
		switch {
		case b.err != nil && partlyApplied:
			return 0, &UnknownError{fmt.Errorf("%w: %v", errPartlyApplied, b.err)} // b.err applies only to the remainder
		case b.err != nil || count == 0 || start+count <= b.applied: // a proposal without items only waits for the entry
			return b.index, b.err
		case start >= b.remainderEnd:
			b, start = b.following, b.moved[start]
		default:
			done := max(0, b.applied-start) // how many of this proposal's items were applied
			partlyApplied = partlyApplied || done > 0
			count -= done
			start = max(0, start-b.applied)
			b = b.remainder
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

// addFrom adds src.items[begin:end] to b. These items are a proposal, or the rest of a proposal. It returns the index in b of the first of
// them.
func (b *Batch) addFrom(src *Batch, begin, end int) int {
	items := src.items[begin:end]
	at := b.add(items, src.sinks[begin:end], totalSize(items))
	// The sources are in the order of their items, and a proposal has at most one.
	i := sort.Search(len(src.sources), func(i int) bool { return src.sources[i].First+src.sources[i].Count > begin })
	if i < len(src.sources) && src.sources[i].First < end {
		s := src.sources[i]
		s.Offset += begin - s.First
		s.First = at
		s.Count = end - begin
		b.sources = append(b.sources, s)
	}
	if slices.Contains(src.abandoned, begin) {
		b.abandoned = append(b.abandoned, at)
	}
	return at
}

// totalSize returns the total size of the items in bytes.
func totalSize(items [][]byte) int {
	size := 0
	for _, item := range items {
		size += len(item)
	}
	return size
}
