package core

import (
	"sync/atomic"

	"github.com/redraftdb/redraft/server/internal/stripe"
)

// Traffic counts what all clients send and receive. Every batch of commands changes it, so it is striped.
type Traffic struct {
	Batches stripe.Set[BatchCounters] // by worker of the event loop
	Bytes   stripe.Set[ByteCounters]  // by connection
}

// BatchCounters are a stripe of Traffic.Batches.
type BatchCounters struct {
	Commands atomic.Uint64
	Reads    atomic.Uint64 // batches of commands
	Writes   atomic.Uint64 // writes of replies to sockets
}

// ByteCounters are a stripe of Traffic.Bytes.
type ByteCounters struct{ Received, Sent atomic.Int64 }

// TrafficTotals are the sums of all stripes.
type TrafficTotals struct {
	Commands, Reads, Writes uint64
	Received, Sent          int64
}

// Totals adds up the stripes.
func (t *Traffic) Totals() (sum TrafficTotals) {
	for c := range t.Batches.All() {
		sum.Commands += c.Commands.Load()
		sum.Reads += c.Reads.Load()
		sum.Writes += c.Writes.Load()
	}
	for c := range t.Bytes.All() {
		sum.Received += c.Received.Load()
		sum.Sent += c.Sent.Load()
	}
	return sum
}

func (t *Traffic) reset() {
	for c := range t.Batches.All() {
		c.Commands.Store(0)
		c.Reads.Store(0)
		c.Writes.Store(0)
	}
	for c := range t.Bytes.All() {
		c.Received.Store(0)
		c.Sent.Store(0)
	}
}
