// Package meter measures the progress of long-running work, and estimates how long the rest will take.
//
// The code that does the work counts with a [Meter]. The log, INFO and the subcommands show its [Reading]. The estimate assumes that the
// work continues at its average speed so far.
package meter

import (
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"
)

// Interval is the time between two reports. Work that ends sooner is not reported.
const Interval = 2 * time.Second

// Bytes is the unit of a Meter that counts bytes. Any other unit is a plural noun, such as "keys".
const Bytes = "bytes"

// A Meter counts the units of one piece of work. Its methods may be called from any goroutine.
type Meter struct {
	unit  string
	began time.Time

	done, total, memory atomic.Int64
	changed             atomic.Int64 // when done last changed, in ns after began
}

// New returns a Meter for work that begins now. total is 0 if it is not known.
func New(total int64, unit string) *Meter {
	m := &Meter{unit: unit, began: time.Now()}
	m.total.Store(total)
	return m
}

// Add counts n more units as done.
func (m *Meter) Add(n int64) {
	if n != 0 {
		m.done.Add(n)
		m.changed.Store(int64(time.Since(m.began)))
	}
}

// Set sets how many units are done. It must not run at the same time as Add or another Set.
func (m *Meter) Set(done int64) { m.Add(done - m.done.Load()) }

// Extrapolate estimates the total from the progress in another unit, such as keys: doneCount out of totalCount of those units are done. It
// does nothing unless 0 < doneCount <= totalCount.
func (m *Meter) Extrapolate(doneCount, totalCount uint64) {
	if 0 < doneCount && doneCount <= totalCount {
		m.total.Store(int64(min(float64(m.done.Load())*float64(totalCount)/float64(doneCount), 1<<62)))
	}
}

// SetMemory sets Reading.Memory.
func (m *Meter) SetMemory(bytes int64) { m.memory.Store(bytes) }

// Reader returns a reader that counts the bytes that are read from r.
func (m *Meter) Reader(r io.Reader) io.Reader { return &reader{r, m} }

type reader struct {
	from  io.Reader
	meter *Meter
}

func (r *reader) Read(p []byte) (int, error) {
	n, err := r.from.Read(p)
	r.meter.Add(int64(n))
	return n, err
}

// At returns the Reading at the given time, which is usually the current time.
func (m *Meter) At(now time.Time) Reading {
	r := Reading{Unit: m.unit, Done: m.done.Load(), Total: m.total.Load(), Memory: m.memory.Load(), Began: m.began}
	r.Elapsed = max(0, now.Sub(m.began))
	r.Idle = max(0, r.Elapsed-time.Duration(m.changed.Load()))
	return r
}

// Report calls show with a Reading after each Interval, on its own goroutine, until stop is called. It skips a Reading that shows finished
// work, that is, one whose Total is known and equals Done. stop waits for the goroutine, and may be called more than once.
func (m *Meter) Report(show func(Reading)) (stop func()) {
	end := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		for tick := time.Tick(Interval); ; {
			select {
			case <-tick:
				if r := m.At(time.Now()); r.Total == 0 || r.Done != r.Total {
					show(r)
				}
			case <-end:
				return
			}
		}
	})
	return sync.OnceFunc(func() {
		close(end)
		running.Wait()
	})
}

// Log is like Report, but writes each Reading to a log. Each line has the given message, and the Reading in the "progress" attribute.
func (m *Meter) Log(log *slog.Logger, message string) (stop func()) {
	return m.Report(func(r Reading) { log.Info(message, "progress", r.String()) })
}

// A Reading is the progress of a piece of work at one moment.
type Reading struct {
	// Done and Total are numbers of Unit. Total is 0 if it is not known. It may be an estimate, so Done may exceed it.
	Done, Total int64
	Unit        string
	// Memory is the used-mem field of the RDB file that is being loaded: the bytes of memory in the server that wrote it. It is 0 for
	// a file without that field, and for other work.
	Memory int64
	// Began is when the work began, and Elapsed how long ago that was. Idle is the time since Done last changed.
	Began         time.Time
	Elapsed, Idle time.Duration
}

// Percent returns how much is done, from 0 to 100. It is 0 if the total is not known.
func (r Reading) Percent() float64 {
	if r.Total <= 0 {
		return 0
	}
	return min(100, 100*float64(r.Done)/float64(r.Total))
}

// Left estimates how long the rest of the work takes, rounded up to whole seconds. ok is false if there is no estimate.
func (r Reading) Left() (left time.Duration, ok bool) {
	if r.Done <= 0 || r.Done > r.Total {
		return 0, false
	}
	const longest = 1 << 60 // ns; more could overflow
	left = time.Duration(min(float64(r.Elapsed)*float64(r.Total-r.Done)/float64(r.Done), longest))
	return (left + time.Second - 1).Truncate(time.Second), true
}

// String describes the Reading for people, as in "25% (1.0 MB of 4.0 MB), about 6s left".
func (r Reading) String() string {
	if left, ok := r.Left(); ok {
		return fmt.Sprintf("%d%% (%s of %s), about %v left", int(r.Percent()), r.amount(r.Done), r.amount(r.Total), left)
	}
	return fmt.Sprintf("%s after %v", r.amount(r.Done), r.Elapsed.Round(time.Second))
}

func (r Reading) amount(n int64) string {
	if r.Unit == Bytes {
		return Size(n)
	}
	return fmt.Sprintf("%d %s", n, r.Unit)
}

// Size formats a number of bytes for people, as in "1.5 MB". A kB has 1000 bytes.
func Size(bytes int64) string {
	if bytes < 1000 {
		return fmt.Sprintf("%d bytes", bytes)
	}
	n, prefixes := float64(bytes)/1000, "kMGTPE"
	for n >= 999.95 {
		n = n / 1000
		prefixes = prefixes[1:]
	}
	return fmt.Sprintf("%.1f %cB", n, prefixes[0])
}
