package hotspots

import (
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/slots"
)

// Options say what a measurement of Keys covers.
type Options struct {
	CPU, Net bool          // rank the keys by execution time, and by traffic
	Count    int64         // keys in each ranking of the Report
	Duration time.Duration // time after which the measurement stops; 0 for never
	Sample   int64         // one in this many commands is ranked; at least 1
	Slots    *slots.Set    // only commands whose first key is in one of these are ranked; nil for all
}

// A Report is the result of a measurement so far.
type Report struct {
	Options
	Active  bool
	Began   time.Time
	Elapsed time.Duration

	All, Selected, Sampled Cost          // all commands with keys, those in Options.Slots, and those that were ranked
	User, System           time.Duration // CPU time of the whole process
	Overhead               time.Duration // spent on the rankings

	ByNanos, ByBytes []Rank
	RankedBytes      int64 // total bytes of all keys that were ranked
}

// Keys measures which keys cause the most work. It holds the current or the most recent measurement. The zero value has no measurement.
type Keys struct {
	on atomic.Bool // changes under mu

	mu   sync.Mutex
	last *measurement
}

type measurement struct {
	report       Report // without the rankings
	nanos, bytes *ranking
	user, system time.Duration // CPU time of the process when the measurement began
}

// On reports whether Add has to be called.
func (k *Keys) On() bool { return k.on.Load() }

// Start begins a measurement, which replaces the previous measurement. It returns false if that measurement is still active.
func (k *Keys) Start(o Options) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	now := time.Now()
	if k.activeAt(now) {
		return false
	}
	k.last = &measurement{report: Report{Options: o, Active: true, Began: now}, nanos: newRanking(), bytes: newRanking()}
	k.last.user, k.last.system = processorTime()
	k.on.Store(true)
	return true
}

// Active reports whether a measurement is running. It stops the measurement if Options.Duration has passed.
func (k *Keys) Active() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.activeAt(time.Now())
}

// Stop ends the measurement, and keeps its result. It returns false if none is active.
func (k *Keys) Stop() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	now := time.Now()
	active := k.activeAt(now)
	if active {
		k.stopAt(now)
	}
	return active
}

// Reset drops the result. It returns false, and does nothing, while a measurement is active.
func (k *Keys) Reset() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.activeAt(time.Now()) {
		return false
	}
	k.last = nil
	return true
}

// Report returns the result of the current or the most recent measurement, or nil if there is none.
func (k *Keys) Report() *Report {
	k.mu.Lock()
	defer k.mu.Unlock()
	m := k.last
	if m == nil {
		return nil
	}
	if now := time.Now(); k.activeAt(now) {
		m.updateTimes(now)
	}
	r := m.report
	r.ByNanos = m.nanos.top(int(r.Count))
	r.ByBytes = m.bytes.top(int(r.Count))
	r.RankedBytes = m.bytes.total
	return &r
}

// Add counts a command, if it has keys. Its cost is divided equally among the keys.
func (k *Keys) Add(keys [][]byte, c Cost) {
	if len(keys) == 0 {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if now := time.Now(); k.activeAt(now) && k.last.selects(keys[0], c) {
		k.last.rank(keys, c)
		k.last.report.Overhead += time.Since(now)
	}
}

// activeAt is like Active, for a caller that holds the lock.
func (k *Keys) activeAt(now time.Time) bool {
	if !k.On() {
		return false
	}
	if r := &k.last.report; r.Duration > 0 && now.Sub(r.Began) >= r.Duration {
		k.stopAt(r.Began.Add(r.Duration))
	}
	return k.On()
}

func (k *Keys) stopAt(end time.Time) {
	k.on.Store(false)
	k.last.report.Active = false
	k.last.updateTimes(end)
}

// selects adds a command to the totals, and reports whether it should be ranked.
func (m *measurement) selects(firstKey []byte, c Cost) bool {
	r := &m.report
	r.All.add(c)
	if r.Slots != nil && !r.Slots.Has(int(command.Slot(firstKey))) {
		return false
	}
	r.Selected.add(c)
	if rand.Int64N(r.Sample) != 0 {
		return false
	}
	r.Sampled.add(c)
	return true
}

func (m *measurement) rank(keys [][]byte, c Cost) {
	for _, key := range keys {
		if m.report.CPU {
			m.nanos.add(key, c.Nanos/int64(len(keys)))
		}
		if m.report.Net {
			m.bytes.add(key, c.Bytes()/int64(len(keys)))
		}
	}
}

func (m *measurement) updateTimes(now time.Time) {
	user, system := processorTime()
	m.report.Elapsed = now.Sub(m.report.Began)
	m.report.User = user - m.user
	m.report.System = system - m.system
}

func processorTime() (user, system time.Duration) {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // it fails only for invalid arguments
	return time.Duration(usage.Utime.Nano()), time.Duration(usage.Stime.Nano())
}
