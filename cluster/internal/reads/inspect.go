package reads

import (
	"context"
	"time"
)

// This file lets the tests of package cluster see how reads are answered.

// CurrentRoundTrip returns what SetRoundTrip has set.
func (r *Reads) CurrentRoundTrip() time.Duration { return time.Duration(r.roundTrip.Load()) }

// IsQueryingVoters reports whether a query to the voters is running.
func (r *Reads) IsQueryingVoters() bool {
	c := &r.voterQueries
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.running
}

// ObserveVoterQueries arranges for f to be called before each subsequent query to the voters. It must not be called while a query is
// running.
func (r *Reads) ObserveVoterQueries(f func()) {
	c := &r.voterQueries
	c.mu.Lock()
	defer c.mu.Unlock()
	query := c.query
	c.query = func(ctx context.Context) (uint64, error) {
		f()
		return query(ctx)
	}
}
