package stats

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// The events that LATENCY shows. Redis has the same events, except for EventCommit and EventReadIndex.
const (
	EventCommand   = "command"          // a command without the fast flag
	EventFast      = "fast-command"     // a command with the fast flag
	EventExpire    = "expire-cycle"     // removing expired keys at the start of an entry
	EventCommit    = "log-commit"       // a write, from its proposal until it is applied
	EventReadIndex = "read-index"       // a read that waits until its consistency level is met
	EventLogSync   = "aof-fsync-always" // a write to this node's log, with its sync
)

const maxSamples = 160 // per event

// Latencies keeps the events whose duration reached a threshold. The zero Latencies has no threshold and keeps nothing.
type Latencies struct {
	threshold atomic.Int64 // ms; 0 means off

	mu     sync.Mutex
	series map[string]*Series
}

// Series holds the latencies of one event.
type Series struct {
	Samples []Sample // oldest first, at most one per second
	Max     int64    // ms; the maximum of all samples, including those that have been dropped
}

// Sample is the highest latency of an event within one second.
type Sample struct{ Unix, Millis int64 }

// SetThreshold sets latency-monitor-threshold, in ms. 0 turns the monitoring off.
func (l *Latencies) SetThreshold(ms int64) { l.threshold.Store(ms) }

// Threshold returns the value passed to SetThreshold.
func (l *Latencies) Threshold() int64 { return l.threshold.Load() }

// Add records an event that took the time d, if d reaches the threshold.
func (l *Latencies) Add(event string, d time.Duration) {
	ms := d.Milliseconds()
	if threshold := l.threshold.Load(); threshold == 0 || ms < threshold {
		return
	}
	now := time.Now().Unix()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.series == nil {
		l.series = map[string]*Series{}
	}
	s := l.series[event]
	if s == nil {
		s = &Series{}
		l.series[event] = s
	}
	s.Max = max(s.Max, ms)
	if n := len(s.Samples); n > 0 && s.Samples[n-1].Unix == now {
		s.Samples[n-1].Millis = max(s.Samples[n-1].Millis, ms)
		return
	}
	if len(s.Samples) == maxSamples {
		s.Samples = slices.Delete(s.Samples, 0, 1)
	}
	s.Samples = append(s.Samples, Sample{now, ms})
}

// Start returns the current time, to be passed to Since when the event ends. It returns the zero time if monitoring is off.
func (l *Latencies) Start() time.Time {
	if l.threshold.Load() == 0 {
		return time.Time{}
	}
	return time.Now()
}

// Since records an event that has just ended. started is the time that Start returned when the event began.
func (l *Latencies) Since(event string, started time.Time) {
	if !started.IsZero() {
		l.Add(event, time.Since(started))
	}
}

// Get returns a copy of an event's series, or nil if there is none.
func (l *Latencies) Get(event string) *Series {
	l.mu.Lock()
	defer l.mu.Unlock()
	if s := l.series[event]; s != nil {
		return &Series{slices.Clone(s.Samples), s.Max}
	}
	return nil
}

// Events returns the names of the events that have samples, in alphabetical order.
func (l *Latencies) Events() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	var names []string
	for name := range l.series {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}

// Reset removes the events that match, and returns their number.
func (l *Latencies) Reset(match func(event string) bool) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	n := 0
	for name := range l.series {
		if match(name) {
			delete(l.series, name)
			n++
		}
	}
	return n
}

// Summary describes a Series for LATENCY DOCTOR.
type Summary struct {
	Samples        int
	Min, Max, Mean int64 // ms
	Deviation      int64 // ms; the mean absolute deviation
	Period         int64 // seconds since the oldest sample
}

// Summary returns the summary of the samples.
func (s *Series) Summary(now time.Time) (summary Summary) {
	summary.Samples = len(s.Samples)
	if summary.Samples == 0 {
		return summary
	}
	summary.Min = s.Samples[0].Millis
	summary.Max = s.Samples[0].Millis
	for _, x := range s.Samples {
		summary.Min = min(summary.Min, x.Millis)
		summary.Max = max(summary.Max, x.Millis)
		summary.Mean += x.Millis
	}
	summary.Mean /= int64(summary.Samples)
	for _, x := range s.Samples {
		summary.Deviation += max(summary.Mean-x.Millis, x.Millis-summary.Mean)
	}
	summary.Deviation /= int64(summary.Samples)
	summary.Period = max(1, now.Unix()-s.Samples[0].Unix)
	return summary
}
