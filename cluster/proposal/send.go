package proposal

import (
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/entry"
	"github.com/redraftdb/redraft/cluster/panics"
)

// enqueueTimeout is how long Raft may take to accept an entry.
const enqueueTimeout = time.Second

// send hands a batch to Raft, and waits for the answer. If other entries may follow meanwhile, it waits on a new goroutine, which it adds
// to awaiting.
func (p *Proposer) send(b *Batch, l *Leadership, awaiting *sync.WaitGroup) {
	started := time.Now()
	if b.firstOf != nil && !p.beginTerm(b, l) {
		p.entryDone(b, started)
		return
	}
	future := p.apply(b, l)
	await := func() {
		p.await(b, future)
		p.entryDone(b, started)
	}
	if b.overlaps {
		awaiting.Go(panics.Guard(p.group.Fatal, await))
	} else {
		await()
	}
}

// apply encodes the entry of a batch, and hands it to Raft.
func (p *Proposer) apply(b *Batch, l *Leadership) raft.ApplyFuture {
	items, sources := p.withPreface(b, l)
	head := entry.Head{
		Origin:      p.origin,
		Incarnation: p.incarnation,
		Sequence:    b.sequence,
		Timestamp:   l.nextTimestamp(),
		Seed:        rand.Uint64(),
	}
	if p.group.NamesTerms() {
		head.Term = l.Term()
		head.Sources = sources
	}
	if p.group.TimesItems() {
		p.times = b.appendTimes(p.times[:0], l.last.Load())
		head.Times = p.times
	}
	data := entry.Append(make([]byte, 0, entry.Size(head, items)), head, items)
	p.space.Proposed(len(data))
	return p.group.Apply(data, enqueueTimeout)
}

// beginTerm prepares the first entry of a term.
func (p *Proposer) beginTerm(b *Batch, l *Leadership) bool {
	items, err := p.group.BeginTerm(l)
	if err != nil {
		p.finish(b, &UnknownError{err})
		p.group.Fatal(err)
		return false
	}
	if len(items) > 0 {
		b.add(items, nil, 0)
	}
	return true
}

// await waits for Raft's answer to an entry, and decides the outcome if the entry was not applied. If the entry was applied, the applier
// has already decided the outcome.
func (p *Proposer) await(b *Batch, future raft.ApplyFuture) {
	err := future.Error()
	if err != nil && b.prefaces > 0 {
		b.leadership.prefaced.Store(false)
	}
	switch {
	case err == nil: // either applied, or dropped by an applier that has stopped
		p.finish(b, &UnknownError{ErrStopping})
	case future.Index() == 0 && neverAppended(err):
		if b.firstOf != nil {
			b.firstOf.firstSent.Store(false) // send it again if this node still leads
		}
		p.finish(b, p.refusal(err))
		// Raft may refuse everything until its notification of the lost leadership arrives, so pause to avoid a busy loop.
		time.Sleep(time.Millisecond)
	case errors.Is(err, raft.ErrLeadershipLost) && future.Index() > 0:
		p.leadershipLost(b, future.Index())
	default:
		p.finish(b, &UnknownError{err})
	}
}

// neverAppended reports whether an error proves that an entry without an index is in no log. The caller must check the index:
// ErrRaftShutdown also ends the wait for an entry that is committed.
func neverAppended(err error) bool {
	return errors.Is(err, raft.ErrNotLeader) ||
		errors.Is(err, raft.ErrEnqueueTimeout) ||
		errors.Is(err, raft.ErrLeadershipTransferInProgress) ||
		errors.Is(err, raft.ErrRaftShutdown)
}

// refusal returns the error for the proposals of a batch that Raft has refused with err.
func (p *Proposer) refusal(err error) error {
	switch {
	case errors.Is(err, raft.ErrLeadershipTransferInProgress):
		if p.transfers.refused(time.Now(), p.options.ElectionTimeout) {
			p.group.TransferStuck()
		}
		return ErrTransferring
	case errors.Is(err, raft.ErrEnqueueTimeout):
		return ErrBusy
	default:
		return p.group.NotLeader()
	}
}

// transferWatch notices that Raft answers "transfer in progress" for longer than a transfer of the leadership can take.
type transferWatch struct {
	mu          sync.Mutex
	first, last time.Time // the start and the end of an unbroken series of such answers
}

// refused records such an answer, and reports whether the series has lasted for more than three election timeouts.
func (w *transferWatch) refused(now time.Time, electionTimeout time.Duration) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if now.Sub(w.last) > electionTimeout/2 {
		w.first = now
	}
	w.last = now
	return now.Sub(w.first) > 3*electionTimeout
}
