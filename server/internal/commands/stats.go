package commands

import (
	"time"

	"github.com/redraftdb/redraft/server/internal/stripe"
	"github.com/redraftdb/redraft/server/stats"
)

// Stats counts the calls of one command.
type Stats struct {
	// Shared counts the rejected and failed calls, the calls that scripts make, and the histogram of execution times.
	Shared stats.Command

	stripes stripe.Set[stats.Command] // only for Calls and Nanos
}

// AddCalls counts calls that took ns together. writer picks the stripe; see stripe.Set.At.
func (s *Stats) AddCalls(writer uint64, calls int, ns int64) {
	own := s.stripes.At(writer)
	own.Calls.Add(uint64(calls))
	own.Nanos.Add(uint64(ns))
}

// Calls returns the number of calls, and their total execution time.
func (s *Stats) Calls() (calls uint64, took time.Duration) {
	calls, took = s.Shared.Calls.Load(), time.Duration(s.Shared.Nanos.Load())
	for own := range s.stripes.All() {
		calls += own.Calls.Load()
		took += time.Duration(own.Nanos.Load())
	}
	return calls, took
}

// Reset sets all counters to zero.
func (s *Stats) Reset() {
	s.Shared.Reset()
	for own := range s.stripes.All() {
		own.Reset()
	}
}
