package stats

import (
	"sync"
	"time"
)

const throughputSamples = 16 // taken every 100 ms as in Redis, or every 200 ms while no client is active

// Totals are counters since the start of the server.
type Totals struct {
	Commands          uint64
	Received, Written int64 // bytes
}

// Rates are the changes of Totals per second.
type Rates struct{ Commands, Received, Written float64 }

// Throughput computes the rates that INFO calls instantaneous: means over the last 16 samples.
type Throughput struct {
	mu      sync.Mutex
	samples [throughputSamples]throughputSample
	next    int
}

type throughputSample struct {
	time time.Time // zero if there is no sample yet
	Totals
}

// Sample adds a sample. It should be called every 100 ms, or less often while all rates are 0.
func (t *Throughput) Sample(now time.Time, totals Totals) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.samples[t.next] = throughputSample{now, totals}
	t.next = (t.next + 1) % throughputSamples
}

// Rates returns the mean rates since the oldest sample. A rate is 0 if its counter is lower than in that sample, which can happen after a
// reset.
func (t *Throughput) Rates() (r Rates) {
	t.mu.Lock()
	defer t.mu.Unlock()
	first := t.samples[t.next]
	last := t.samples[(t.next+throughputSamples-1)%throughputSamples]
	if first.time.IsZero() {
		first = t.samples[0]
	}
	seconds := last.time.Sub(first.time).Seconds()
	if seconds <= 0 {
		return r
	}
	r.Commands = max(0, float64(last.Commands)-float64(first.Commands)) / seconds
	r.Received = max(0, float64(last.Received)-float64(first.Received)) / seconds
	r.Written = max(0, float64(last.Written)-float64(first.Written)) / seconds
	return r
}

const bufferSeconds = 8 // as in Redis

// BufferSizes are the sizes in bytes of a client's buffers.
type BufferSizes struct{ Query, Reply int64 }

// Max returns the larger size of each buffer.
func (b BufferSizes) Max(other BufferSizes) BufferSizes {
	return BufferSizes{max(b.Query, other.Query), max(b.Reply, other.Reply)}
}

// Buffers keeps the largest client buffers of the last 8 seconds.
type Buffers struct {
	mu      sync.Mutex
	seconds [bufferSeconds]struct {
		unix    int64
		largest BufferSizes
	}
}

// Sample records the sizes of the largest client buffers at the given time.
func (b *Buffers) Sample(now time.Time, largest BufferSizes) {
	b.mu.Lock()
	defer b.mu.Unlock()
	s := &b.seconds[now.Unix()%bufferSeconds]
	if s.unix != now.Unix() {
		s.unix = now.Unix()
		s.largest = BufferSizes{}
	}
	s.largest = s.largest.Max(largest)
}

// Largest returns the largest buffers of the last 8 seconds.
func (b *Buffers) Largest(now time.Time) (largest BufferSizes) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, s := range b.seconds {
		if now.Unix()-s.unix < bufferSeconds {
			largest = largest.Max(s.largest)
		}
	}
	return largest
}
