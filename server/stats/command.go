package stats

import "sync/atomic"

// Command counts the calls of one command. The fields are independent counters and may be out of step with each other.
type Command struct {
	Calls    atomic.Uint64
	Nanos    atomic.Uint64 // total execution time
	Rejected atomic.Uint64 // calls refused before execution; not included in Calls
	Failed   atomic.Uint64 // calls that returned an error

	histogram atomic.Pointer[Histogram] // nil until a duration is added
}

// AddDuration adds the execution time of a call to the histogram.
func (c *Command) AddDuration(ns int64) { c.AddDurations(1, ns) }

// AddDurations adds calls that each took ns to the histogram.
func (c *Command) AddDurations(calls int, ns int64) {
	h := c.histogram.Load()
	if h == nil {
		c.histogram.CompareAndSwap(nil, &Histogram{})
		h = c.histogram.Load()
		if h == nil {
			return // Reset was called in between
		}
	}
	h.counts[bucketOf(ns)].Add(uint64(calls))
}

// Durations returns the distribution of the execution times, or nil if there are none.
func (c *Command) Durations() *Distribution {
	if h := c.histogram.Load(); h != nil {
		return h.Snapshot()
	}
	return nil
}

// Reset sets all counters to zero.
func (c *Command) Reset() {
	for _, n := range []*atomic.Uint64{&c.Calls, &c.Nanos, &c.Rejected, &c.Failed} {
		n.Store(0)
	}
	c.histogram.Store(nil)
}
