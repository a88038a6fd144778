// Package proposal turns the proposals of many sessions into entries of a Raft log, and tells each session the outcome.
//
// # From a proposal to an entry
//
//  1. Propose adds items to the last Batch in the queue: the next entry of the log. Then the session waits for the batch.
//     With Start, the session gets a callback instead.
//  2. The Proposer's goroutine, Run, takes the first batch from the queue when the entry before it has been applied, or earlier if
//     the round trip is long (window.go). It adds the leader's clock and a random seed, and hands the entry to Raft. Nobody else
//     calls raft.Apply.
//  3. When the entry comes out of the log, the applier takes the batch (Take), hands its items and sinks to the machine, and
//     reports the result (Finish). That wakes all sessions of the batch at once.
//
// So under load one entry, one write to the disk and one wake-up serve many sessions.
//
// # What a session may rely on
//
// If Propose returns no error, the items were applied on this node exactly once. An UnknownError means that they may or may not have been
// applied. Any other error means that the items were not applied and never will be. Items are proposed again only if it is certain that
// they were not applied (remainder.go, request.go).
package proposal

import (
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/entry"
)

// Timeout is how long a proposal may take before its outcome is declared unknown.
const Timeout = 10 * time.Second

// entrySoftLimit is the size in bytes beyond which nothing is added to an entry. Larger entries take so long to send that
// heartbeats suffer. A larger proposal gets an entry of its own.
const entrySoftLimit = 512 << 10

// Group is the Raft group that the entries are for.
type Group interface {
	// Leadership returns this node's current leadership, or nil while it does not lead.
	Leadership() *Leadership
	// NotLeader returns the error for a proposal to a node that does not lead.
	NotLeader() error
	// BeginTerm is called before the first entry of a term is sent. It calls l.StartClock, and returns the items of that entry.
	// An error is fatal for the node.
	BeginTerm(l *Leadership) (items [][]byte, err error)
	// Apply is raft.Apply.
	Apply(data []byte, timeout time.Duration) raft.ApplyFuture
	// NamesTerms reports whether all nodes understand entries in which entry.Head.Term is set.
	NamesTerms() bool
	// TimesItems reports whether all nodes understand entries in which entry.Head.Times is set.
	TimesItems() bool
	// Due returns the timestamp, in ms, at which the machine needs an entry even if nobody proposes one, or 0 for never.
	Due() int64
	// Clock returns the machine's clock, as a timestamp in ms.
	Clock() int64
	// Fatal stops the node because of an error.
	Fatal(err error)
	// TransferStuck stops the node because Raft rejects all entries during a leadership transfer that never ends.
	TransferStuck()
}

// Space knows whether the disks have room for entries.
type Space interface {
	// HasRoom reports whether there is room for a proposal of size bytes in addition to the queued bytes of other proposals. It must
	// not block.
	HasRoom(queued, size int, items [][]byte) bool
	// Wait waits for a change after HasRoom has returned false. proposedAt is when the proposal was first made. Wait returns false if the
	// proposal should be refused, or if the channel done is closed.
	Wait(proposedAt time.Time, items [][]byte, done <-chan struct{}) bool
	// Proposed is called with the size of each entry before it is handed to Raft.
	Proposed(size int)
}

// Options configure a Proposer. All fields except RefuseInDoubt are required.
type Options struct {
	// NodeID is the id of this node.
	NodeID string
	// MaxItemBytes limits the total size of one proposal's items. QueueBytes limits the total size of the proposals that wait to be sent.
	MaxItemBytes, QueueBytes int
	// ElectionTimeout is Raft's election timeout.
	ElectionTimeout time.Duration
	// RefuseInDoubt reports a batch that is in doubt as not applied. Only a build with a deliberate bug sets it.
	RefuseInDoubt bool
}

// Proposer batches proposals, sends the batches one after the other, and decides the outcome of each.
//
// The mutex guards the queue, the batches in flight, and what is in them. It is held only briefly. While it is held, the machine is never
// called, and Raft is asked only for the name of the leader.
type Proposer struct {
	group       Group
	space       Space
	options     Options
	origin      uint64 // this node, as entries name it
	incarnation uint64 // random for each start, so that entries from an earlier run are not mistaken for new ones
	requests    Requests
	wake        chan struct{}
	times       entry.Times // a buffer that only Run uses
	preface     func(continues bool) (item []byte)

	mu            sync.Mutex
	queue         []*Batch // not sent yet, in order
	queuedBytes   int
	inFlight      map[uint64]*Batch // sent or in doubt, by sequence
	inDoubt       int               // how many of inFlight are in doubt
	applying      bool              // the applier has taken a batch, and has not finished it
	lastSequence  uint64            // of the last batch that was sent
	lastSize      batchSize         // of that batch
	logIndex      uint64            // the last index that came out of the log
	snapshotIndex uint64            // the last index that a restored snapshot covers
	received      receivedInTerm    // the requests of other nodes that were taken or refused
	idle          bool              // Run sleeps until it is woken
	delay         batchDelay
	window        window
	closed        bool

	transfers transferWatch
}

// New returns a Proposer whose Run has not been called yet.
func New(group Group, space Space, o Options) *Proposer {
	p := &Proposer{
		group:       group,
		space:       space,
		options:     o,
		origin:      entry.OriginOf(o.NodeID),
		incarnation: rand.Uint64(),
		wake:        make(chan struct{}, 1),
		inFlight:    map[uint64]*Batch{},
	}
	p.requests.incarnation = p.incarnation
	p.requests.open = map[uint64]*Request{}
	return p
}

// Requests returns the requests that this node forwards to the leader.
func (p *Proposer) Requests() *Requests { return &p.requests }

// enqueue adds a proposal to the last batch in the queue, or to a new one. It returns the batch and the index of the
// proposal's first item in it.
func (p *Proposer) enqueue(w *Pending) (*Batch, int, error) {
	l := w.leadership
	r := w.request
	items := w.items
	size := w.size
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return nil, 0, p.group.NotLeader()
	}
	if p.queuedBytes > 0 && p.queuedBytes+size > p.options.QueueBytes {
		return nil, 0, errQueueFull
	}
	if !p.space.HasRoom(p.queuedBytes, size, items) {
		return nil, 0, ErrDisksFull
	}
	if r != nil {
		if l.Term() != r.id.Term {
			return nil, 0, p.group.NotLeader()
		}
		if err := p.received.take(r.id); err != nil {
			return nil, 0, err
		}
		*r.taken = true
	}
	n := len(p.queue)
	if n == 0 || !p.queue[n-1].fits(size) || p.queue[n-1].leadership != l {
		p.queue = append(p.queue, newBatch(l))
		p.queue[n].reserve(p.lastSize)
		n++
	}
	b := p.queue[n-1]
	at := b.add(items, w.sinks, size)
	if w.ready != nil {
		b.ready = append(b.ready, w.ready)
	}
	if r != nil {
		b.sources = append(b.sources, entry.Source{Incarnation: r.id.Incarnation, Request: r.id.Number, First: at, Count: len(items)})
	}
	p.queuedBytes += size
	// If other proposals are queued already, Run needs to be woken only if this one ends the delay.
	queued := p.queuedProposalsLocked()
	isFirst := queued == 1 && !p.delay.waiting
	endsDelay := p.delay.waiting && p.delay.enough(queued)
	if isFirst || endsDelay {
		p.notifyLocked()
	}
	return b, at, nil
}

// Notify wakes Run, so that it looks at the leadership and the machine's deadlines again.
func (p *Proposer) Notify() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.notifyLocked()
}

func (p *Proposer) notifyLocked() {
	if !p.idle {
		return
	}
	p.idle, p.delay.waiting = false, false
	p.wake <- struct{}{} // never blocks: an idle Run is woken once
}

// Run sends batches until Close.
func (p *Proposer) Run() {
	var awaiting sync.WaitGroup
	defer awaiting.Wait()
	timer := time.NewTimer(forever)
	defer timer.Stop()
	for {
		b, l, sleep, ok := p.next()
		switch {
		case !ok:
			return
		case b != nil:
			p.send(b, l, &awaiting)
		default:
			timer.Reset(sleep)
			select {
			case <-p.wake:
			case <-timer.C:
				p.timerFired()
			}
		}
	}
}

// timerFired records that Run has woken up by itself.
func (p *Proposer) timerFired() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.idle {
		<-p.wake // Notify has woken it in the same moment
	}
	p.idle, p.delay.waiting = false, false
}

// next decides what Run does next: send b in leadership l, or sleep until it is woken, or return if ok is false.
func (p *Proposer) next() (b *Batch, l *Leadership, sleep time.Duration, ok bool) {
	l = p.group.Leadership()
	busy := p.isBusy()
	tick, sendAlone, sleep := p.keepTime(l, busy)
	p.mu.Lock()
	defer p.mu.Unlock()
	leadershipChanged := l != p.group.Leadership()
	allAnswered := busy && p.window.entries == 0
	if leadershipChanged || allAnswered { // the wake-up came while Run was awake and was lost, so loop again without sleeping
		p.idle = true
		return nil, nil, 0, true
	}
	p.refuseEarlierLocked(l)
	now := time.Now()
	switch {
	case p.closed:
		return nil, nil, 0, false
	case l == nil || (sendAlone && p.window.entries > 0): // nothing may be sent now
	case !l.firstSent.Load():
		l.firstSent.Store(true)
		b = newBatch(l)
		b.firstOf = l
	case len(p.queue) > 0:
		var wait time.Duration
		b, wait = p.dequeueLocked(now)
		sleep = min(sleep, wait)
	case tick && len(p.inFlight) == 0:
		b = newBatch(l)
	}
	if b == nil {
		p.idle = true
		return nil, nil, sleep, true
	}
	p.lastSequence++
	p.lastSize = batchSize{items: len(b.items), proposals: len(b.starts)}
	b.sequence = p.lastSequence
	b.state = sent
	b.overlaps = !sendAlone && p.window.roundTrip > 0
	p.inFlight[b.sequence] = b
	p.window.sent(b.size, now)
	return b, l, 0, true
}

// keepTime advances the clock of leadership l, which may be nil. tick reports that an empty entry is due; otherwise sleep is how long to
// wait before asking again. sendAlone reports that the next entry must be the only one in flight, because the term is not known yet, or the
// clock is waiting to skip forward. busy is the result of isBusy.
func (p *Proposer) keepTime(l *Leadership, busy bool) (tick, sendAlone bool, sleep time.Duration) {
	if l == nil || !l.firstSent.Load() {
		return false, true, forever
	}
	sendAlone = l.Term() == 0
	l.advanceIfIdle()
	l.catchUp(p.group.Clock())
	if to := l.skipTarget(); to != 0 {
		// Skip only if nothing has an expiry time, because the skip would make it expire early. An entry that is not applied yet may set an
		// expiry time.
		if p.allApplied(l) && p.group.Due() == 0 {
			l.catchUp(to)
		}
		sendAlone = true
	}
	if busy { // no tick is needed: the entries in flight advance the machine's clock
		return false, sendAlone, forever
	}
	recorded := p.group.Clock()
	if !p.space.HasRoom(0, 0, nil) {
		recorded = l.Now() // postpone an entry that would only record the time, or it would fill the disks
	}
	tick, sleep = l.tickDue(l.nextEntry(p.group.Due(), recorded))
	return tick, sendAlone, sleep
}

// dequeueLocked removes the first batch from the queue. If it is too early to send it, it returns nil and how long to wait.
func (p *Proposer) dequeueLocked(now time.Time) (*Batch, time.Duration) {
	b := p.queue[0]
	waiting := p.queuedProposalsLocked()
	if wait := p.window.remaining(b.size, now); wait > 0 {
		return nil, wait
	}
	if wait := p.delay.remaining(waiting, now); wait > 0 {
		return nil, wait
	}
	p.delay.sent(waiting)
	p.queue = slices.Delete(p.queue, 0, 1)
	p.queuedBytes -= b.size
	return b, 0
}

// entryDone records that Raft has answered the entry of b, and how long that took.
func (p *Proposer) entryDone(b *Batch, started time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	p.delay.entryDone(len(b.starts), b.othersQueued, now.Sub(started), now)
	p.window.answered(b.size, now.Sub(started))
	p.notifyLocked()
}

// isBusy reports whether Raft has yet to answer an entry.
func (p *Proposer) isBusy() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.window.entries > 0
}

// queuedProposalsLocked returns the number of proposals in the queue.
func (p *Proposer) queuedProposalsLocked() int {
	n := 0
	for _, b := range p.queue {
		n += len(b.starts)
	}
	return n
}

// refuseEarlierLocked refuses the proposals in the queue that were made in a leadership other than current; nil refuses all.
// They may have gone to another leader meanwhile.
func (p *Proposer) refuseEarlierLocked(current *Leadership) {
	for len(p.queue) > 0 && (current == nil || p.queue[0].leadership != current) {
		p.queuedBytes -= p.queue[0].size
		p.finishLocked(p.queue[0], 0, p.group.NotLeader())
		p.queue = p.queue[1:]
	}
}

// Close ends Run and refuses every proposal that has not been sent yet.
func (p *Proposer) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
	p.refuseEarlierLocked(nil)
	p.notifyLocked()
}

// Abort gives every batch that is still in flight an unknown outcome.
func (p *Proposer) Abort() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, b := range p.inFlight {
		p.finishLocked(b, 0, &UnknownError{ErrStopping})
	}
}

// HasInFlight reports whether a batch was sent and has no outcome yet.
func (p *Proposer) HasInFlight() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.inFlight) > 0
}

// QueuedBytes returns the size of the proposals that were not sent yet.
func (p *Proposer) QueuedBytes() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.queuedBytes
}
