package cluster

import (
	"context"
	"time"
)

// This file lets the tests of package cluster see how reads are answered.

// currentRoundTrip returns what setRoundTrip has set.
func (r *reads) currentRoundTrip() time.Duration { return time.Duration(r.roundTrip.Load()) }

// isQueryingVoters reports whether a query to the voters is running.
func (r *reads) isQueryingVoters() bool {
	c := &r.voterQueries
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.running
}

// observeVoterQueries has f called before each further query to the voters. No query may be running.
func (r *reads) observeVoterQueries(f func()) {
	c := &r.voterQueries
	c.mu.Lock()
	defer c.mu.Unlock()
	query := c.query
	c.query = func(ctx context.Context) (uint64, error) {
		f()
		return query(ctx)
	}
}
