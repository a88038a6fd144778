package groups

import (
	"context"
	"sync"
	"sync/atomic"
)

// A linearizable read must see every write that was acknowledged before the read arrived. Cluster.WaitLinearizable ensures this for all
// reads that arrived before it began, whichever connections they came on. So one check of the lease, or one query to the leader, serves
// many reads:
//
//  1. After commands have been read from a connection, they get the current Moment (Set.Now).
//  2. A confirmation takes a new Moment (Set.Next) before it begins, and records that Moment in the copy when it succeeds.
//  3. A read needs no confirmation of its own if the recorded Moment is later than its own.
//
// A later Moment was taken after step 1, so its confirmation began after the read arrived. On success, the machine had every write that was
// acknowledged before the confirmation began, and a machine never returns to an earlier state. It does not matter how much later the read
// runs, or whether this node still leads then. An equal Moment proves nothing: another leader may have acknowledged a write between the
// confirmation and the read's arrival.

// A Moment orders events on this node without a clock.
type Moment uint64

// Now returns the current Moment.
func (s *Set) Now() Moment { return Moment(s.moment.Load()) }

// Next returns a Moment that is later than any Moment that Now has returned.
func (s *Set) Next() Moment { return Moment(s.moment.Add(1)) }

// A Confirmer confirms that a copy is up to date. Any goroutine may use it.
type Confirmer struct {
	copy *Copy
	// The Moments of the last successful confirmation of either kind, and of the last strict confirmation. If a slow confirmation
	// overwrites a later Moment, reads merely have to ask again.
	plain, strict atomic.Uint64

	mu    sync.Mutex // guards query and its wakers
	query *Query     // the most recent query, while it is running
}

// Confirm calls Cluster.WaitLinearizable, and records its success for ConfirmedAfter.
func (c *Confirmer) Confirm(ctx context.Context, strict bool) error {
	began := uint64(c.copy.set.Next())
	if err := c.copy.node.Cluster().WaitLinearizable(ctx, c.copy.Number, strict); err != nil {
		return err
	}
	c.plain.Store(began)
	if strict {
		c.strict.Store(began)
	}
	return nil
}

// ConfirmedAfter reports whether a call of Confirm that began after m has succeeded. If strict is set, only strict calls count.
func (c *Confirmer) ConfirmedAfter(m Moment, strict bool) bool {
	if strict {
		return c.strict.Load() > uint64(m)
	}
	return c.plain.Load() > uint64(m)
}

// A Query is a non-strict call of Confirm that runs on its own goroutine. The reads on a follower share it.
type Query struct {
	Done chan struct{} // closed when the query ends
	Err  error         // set before Done is closed

	began  Moment
	wakers []Waker
}

// A Waker is notified when a Query ends.
type Waker interface {
	// Wake must not block.
	Wake()
}

// Ask returns a Query that began after the given Moment, and wakes w when the query ends. It starts a new query if no suitable query is
// running.
func (c *Confirmer) Ask(after Moment, w Waker) *Query {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.query == nil || c.query.began <= after {
		q := &Query{Done: make(chan struct{}), began: c.copy.set.Next()}
		c.query = q
		c.copy.node.Go(func() { c.answerQuery(q) })
	}
	c.query.wakers = append(c.query.wakers, w)
	return c.query
}

func (c *Confirmer) answerQuery(q *Query) {
	ctx, cancel := context.WithTimeout(c.copy.Ctx, c.copy.node.Settings.RequestTimeout())
	defer cancel()
	q.Err = c.Confirm(ctx, false)
	close(q.Done)
	c.mu.Lock()
	if c.query == q {
		c.query = nil
	}
	c.mu.Unlock()
	for _, w := range q.wakers { // no more wakers are added now
		w.Wake()
	}
}
