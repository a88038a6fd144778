package proposal

import (
	"time"

	"github.com/redraftdb/redraft/cluster/entry"
)

// This file decides the outcome of batches that were sent. A batch in Proposer.inFlight has no outcome yet. The first event that
// removes it from there, under the mutex, decides the outcome; later events do not find it. So the outcome is decided once, and
// the machine never gets a sink after its session was answered.
//
//	event                                                          outcome
//	the entry comes out of the log (Take)                          applied, or whatever the applier says (Finish, Fail)
//	Raft refuses the entry before it has an index                  not applied
//	leadership is lost before the entry is committed               in doubt: another leader may still commit it
//	  then: another entry is committed at its index or later       not applied
//	  then: a snapshot replaces that part of the log               unknown
//	Timeout passes (Expire)                                        unknown

// Take hands a batch to the applier when an entry has come out of the log at index. It returns nil if another node has proposed
// the entry, or if nobody is waiting for it any longer. The applier has to call Finish or Fail with the batch.
func (p *Proposer) Take(head entry.Head, index uint64) *Batch {
	p.mu.Lock()
	defer p.mu.Unlock()
	var b *Batch
	if head.Origin == p.origin && head.Incarnation == p.incarnation {
		b = p.inFlight[head.Sequence]
		if b != nil {
			p.removeLocked(b)
			b.state, p.applying = applying, true
		}
	}
	p.logAdvancedLocked(index)
	return b
}

// LogAdvanced tells the Proposer that the entry at index has come out of the log and is not one of its batches.
func (p *Proposer) LogAdvanced(index uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.logAdvancedLocked(index)
}

func (p *Proposer) logAdvancedLocked(index uint64) {
	p.logIndex = max(p.logIndex, index)
	if p.inDoubt == 0 {
		return
	}
	for _, b := range p.inFlight {
		if b.state == inDoubt && b.doubtIndex <= index {
			p.finishLocked(b, 0, p.group.NotLeader())
		}
	}
}

// SnapshotRestored tells the Proposer that a snapshot has replaced the log up to index. Nobody can tell whether the batches in doubt in
// that part of the log were applied.
func (p *Proposer) SnapshotRestored(index uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.snapshotIndex = max(p.snapshotIndex, index)
	for _, b := range p.inFlight {
		if b.state == inDoubt && b.doubtIndex <= index {
			p.finishLocked(b, 0, &UnknownError{errLogReplaced})
		}
	}
}

// leadershipLost records that leadership ended before the entry of b was committed at index.
func (p *Proposer) leadershipLost(b *Batch, index uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if b.state != sent {
		return
	}
	if index <= p.snapshotIndex {
		p.finishLocked(b, 0, &UnknownError{errLogReplaced})
		return
	}
	if p.options.RefuseInDoubt {
		p.finishLocked(b, 0, p.group.NotLeader())
		return
	}
	b.state = inDoubt
	b.doubtIndex = index
	p.inDoubt++
	p.logAdvancedLocked(p.logIndex) // the log may have advanced before Raft's answer came
}

// Expire ends batches and queued proposals that have waited too long. It must be called often.
//
// The first entry of a term expires only if it is in doubt. No session waits for it, but the leadership would never be ready without it.
// After the node starts, that entry may take a long time, because the whole log is applied before it.
func (p *Proposer) Expire(now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, b := range p.inFlight {
		switch {
		case now.Sub(b.created) <= Timeout || (b.firstOf != nil && b.state != inDoubt): // keep waiting
		case b.state == inDoubt:
			p.finishLocked(b, 0, &UnknownError{ErrLostLeadership})
		default:
			p.finishLocked(b, 0, &UnknownError{errTimedOut})
		}
	}
	for len(p.queue) > 0 && now.Sub(p.queue[0].created) > Timeout {
		b := p.queue[0]
		p.queue = p.queue[1:]
		p.queuedBytes -= b.size
		p.finishLocked(b, 0, ErrBusy)
	}
}

// finish ends a batch with an error, unless the applier has it or it is finished.
func (p *Proposer) finish(b *Batch, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if b.state != applying {
		p.finishLocked(b, 0, err)
	}
}

// finishLocked sets the outcome of a batch, unless it has one.
func (p *Proposer) finishLocked(b *Batch, index uint64, err error) {
	if b.state == finished {
		return
	}
	p.removeLocked(b)
	if b.state == applying {
		p.applying = false
	}
	b.state = finished
	b.index, b.err = index, err
	b.sinks = nil
	close(b.done)
	for _, ready := range b.ready {
		ready()
	}
}

// Fail ends a batch with an error. It is for a batch that the applier has taken but not applied.
func (p *Proposer) Fail(b *Batch, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.finishLocked(b, 0, err)
}

// allApplied reports whether the machine has applied every entry before leadership l, and every entry that was sent in it.
func (p *Proposer) allApplied(l *Leadership) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return l.Term() != 0 && len(p.inFlight) == 0 && !p.applying
}

func (p *Proposer) removeLocked(b *Batch) {
	if b.state == inDoubt {
		p.inDoubt--
	}
	delete(p.inFlight, b.sequence)
}
