package proposal

import (
	"slices"
	"time"

	"github.com/redraftdb/redraft/cluster/entry"
)

// batchState says who may touch the sinks of a batch. A sink is where the machine writes the reply to an item. It only moves forward.
type batchState int

const (
	// queued: proposals may still be added.
	queued batchState = iota
	// sent: the entry was handed to Raft.
	sent
	// inDoubt: leadership was lost before the entry was committed. Another leader may still commit it.
	inDoubt
	// applying: the entry has come out of the log. The applier owns the batch and hands its sinks to the machine.
	applying
	// finished: the outcome is final, and done is closed.
	finished
)

// Batch is a group of proposals that become one entry of the log. All sessions with a proposal in it wait for its outcome.
// The proposer's mutex guards it until done is closed.
type Batch struct {
	items     [][]byte
	sinks     []any           // one per item; nil where the session no longer waits
	size      int             // the total size of the items, in bytes
	starts    []int           // the index of the first item of each proposal
	arrivals  []time.Duration // when each proposal was made, relative to created
	abandoned []int           // the values in starts whose proposals no session waits for any more
	sequence  uint64
	created   time.Time
	state     batchState
	overlaps  bool        // other entries may be sent while this one is in flight
	firstOf   *Leadership // if this is the first entry of a leadership, that leadership; otherwise nil
	// leadership is the leadership in which the proposals were made. They are refused if it ends before the batch is sent.
	leadership *Leadership
	sources    []entry.Source // the requests of other nodes among the proposals

	prefaces int // the number of items that the entry has before those of the batch: 0 or 1

	fewArrivals [4]time.Duration // the first storage of arrivals

	// othersQueued is the number of proposals in the queue just before the sessions learned the outcome. A later count could include their
	// next proposals, and batchDelay would wait for writers that do not exist.
	othersQueued int

	doubtIndex uint64 // inDoubt: the index of the entry, if it is still in the log

	ready []func()      // called after done is closed; see Proposer.Start
	done  chan struct{} // closed when the fields below are final
	index uint64
	err   error
	rest
}

// rest records the fate of the items of a batch whose entry was applied.
type rest struct {
	// applied is the number of items that were applied. If the entry ended in the middle of a proposal, the batch in the field remainder
	// carries the rest of that proposal, items[applied:remainderEnd]. The batch in the field following carries the later proposals. Either
	// batch may be nil.
	applied      int
	remainderEnd int
	remainder    *Batch
	following    *Batch
	moved        map[int]int // index of a proposal's first item in this batch → its index in the following batch
}

func newBatch(l *Leadership) *Batch {
	b := &Batch{state: queued, created: time.Now(), done: make(chan struct{}), leadership: l}
	b.arrivals = b.fewArrivals[:0]
	return b
}

// A batchSize counts what a batch holds.
type batchSize struct{ items, proposals int }

// reserve makes room in an empty batch. Under load, consecutive batches are about equally large, and growing the slices step by step would
// hold up all sessions.
func (b *Batch) reserve(size batchSize) {
	b.items = slices.Grow(b.items, size.items)
	b.sinks = slices.Grow(b.sinks, size.items)
	b.starts = slices.Grow(b.starts, size.proposals)
	b.arrivals = slices.Grow(b.arrivals, size.proposals)
	b.ready = slices.Grow(b.ready, size.proposals)
}

// Sinks returns the sink of each item of the entry, nil where no session waits. Only the applier may call it, between Take and Finish.
func (b *Batch) Sinks() []any {
	if b.prefaces > 0 {
		return append(make([]any, b.prefaces, b.prefaces+len(b.sinks)), b.sinks...)
	}
	return b.sinks
}

// Created returns when the first proposal was added.
func (b *Batch) Created() time.Time { return b.created }

// fits reports whether a proposal of size bytes may be added.
func (b *Batch) fits(size int) bool { return b.size+size <= entrySoftLimit }

// add adds a proposal and returns the index of its first item.
func (b *Batch) add(items [][]byte, sinks []any, size int) int {
	at := len(b.items)
	b.items = append(b.items, items...)
	b.sinks = append(b.sinks, sinks...)
	for len(b.sinks) < len(b.items) {
		b.sinks = append(b.sinks, nil)
	}
	b.size += size
	b.starts = append(b.starts, at)
	b.arrivals = append(b.arrivals, time.Since(b.created))
	return at
}

// end returns the index after the last item of the i-th proposal.
func (b *Batch) end(i int) int {
	if i+1 < len(b.starts) {
		return b.starts[i+1]
	}
	return len(b.items)
}

// appendTimes appends the times of the proposals to dst. stamp is the reading from which the entry has its timestamp.
func (b *Batch) appendTimes(dst entry.Times, stamp *Reading) entry.Times {
	created := stamp.Fraction - stamp.At.Sub(b.created)
	dst = dst.Append(b.prefaces, created)
	for i, start := range b.starts {
		dst = dst.Append(b.end(i)-start, created+b.arrivals[i])
	}
	return dst
}

// isFinished reports whether the outcome is final. It needs no mutex.
func (b *Batch) isFinished() bool {
	select {
	case <-b.done:
		return true
	default:
		return false
	}
}
