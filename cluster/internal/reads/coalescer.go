package reads

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/raftstate"
	"github.com/redraftdb/redraft/cluster/internal/tasks"
	"github.com/redraftdb/redraft/cluster/panics"
)

// coalescer lets many reads share one query to other nodes.
//
// A read never joins a query that is in flight, whose answer may be too old for it. It joins the next query, together with all other reads
// that have arrived by then. So a query always begins after the reads that use its answer.
//
// The next query begins when the previous one is answered. If the round trip is long, queries overlap instead: each begins a fraction of a
// round trip after the previous one. The coalescer's goroutine runs only while there are queries.
type coalescer struct {
	tasks     *tasks.Set
	state     *raftstate.State
	now       func() time.Duration // the lease clock
	roundTrip *atomic.Int64        // see Reads.SetRoundTrip
	query     func(ctx context.Context) (index uint64, err error)

	inFlight atomic.Int32 // the number of overlapping queries, which the method run does not wait for

	mu      sync.Mutex
	next    *sharedQuery // the query that begins next; nil if no read waits for one
	running bool         // the goroutine runs
}

const (
	// queriesPerRoundTrip is how many queries may begin within a long round trip.
	queriesPerRoundTrip = 8
	// maxQueries is how many queries may be in flight. A follower's strict query takes two round trips.
	maxQueries = 3 * queriesPerRoundTrip
)

// sharedQuery is one query and its answer.
type sharedQuery struct {
	done chan struct{} // closed when the other fields are final

	asked time.Duration // just before the query began, on Options.LeaseClock
	index uint64        // everything acknowledged before the query began is at or below this index
	err   error
}

// join waits for the answer to a query that begins after join was called.
func (c *coalescer) join(ctx context.Context) (*sharedQuery, error) {
	c.mu.Lock()
	if c.next == nil {
		c.next = &sharedQuery{done: make(chan struct{})}
	}
	joined := c.next
	if !c.running {
		c.running = c.tasks.Spawn(c.run)
	}
	running := c.running
	c.mu.Unlock()
	if !running { // the group is stopping
		return nil, c.state.NotLeader()
	}
	select {
	case <-joined.done:
		return joined, joined.err
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// run makes queries until no read waits for one.
func (c *coalescer) run() {
	for {
		c.mu.Lock()
		current := c.next
		c.next = nil
		c.running = current != nil
		c.mu.Unlock()
		if current == nil {
			return
		}
		spacing := time.Duration(c.roundTrip.Load()) / queriesPerRoundTrip
		if spacing == 0 || c.inFlight.Load() >= maxQueries-1 {
			c.answer(current)
			continue
		}
		c.inFlight.Add(1)
		c.tasks.SpawnChild(func() {
			defer c.inFlight.Add(-1)
			c.answer(current)
		})
		time.Sleep(spacing)
	}
}

// answer runs one query, and stores its result in q.
func (c *coalescer) answer(q *sharedQuery) {
	defer close(q.done)
	defer panics.Catch(c.tasks.OnPanic, &q.err)
	q.asked = c.now()
	q.index, q.err = c.query(c.tasks.Context())
}
