package proposal

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/clocks"
)

// Leadership is one uninterrupted period in which this node leads a Raft group, according to Raft's leadership notifications.
//
// It is ready when the first entry of its term has been applied on this node. Before that, neither the machine nor the commit
// index is known to cover what earlier leaders acknowledged, and the term is not known for certain. So no read is answered
// and no lease is requested until then.
type Leadership struct {
	clocks    Clocks
	electedAt time.Time
	firstSent atomic.Bool // the first entry of the term has been sent
	prefaced  atomic.Bool // a preface has been asked for, and none is known to be lost; see Proposer.SetPreface

	ready     chan struct{} // closed when the term is known, or the leadership has ended
	ended     chan struct{}
	readyOnce sync.Once
	term      atomic.Uint64 // 0 until an entry of the term has been applied

	// The clock belongs to the proposer's goroutine.
	clock      *clock // nil until StartClock
	clockStart time.Time
	lastTick   struct{ due, at int64 } // in ms

	last atomic.Pointer[Reading] // the last timestamp
}

// Reading is a timestamp in ms since the epoch, and the moment at which it was current.
type Reading struct {
	Timestamp int64
	Fraction  time.Duration // how far the time was into that millisecond, if that is known
	At        time.Time
}

// Now returns the current timestamp: the reading's timestamp plus the time that has passed since.
func (r *Reading) Now() int64 { return r.Timestamp + time.Since(r.At).Milliseconds() }

// Continued returns the timestamp that a leader would assign now if r were its last timestamp. Unlike Now, it slews towards the time that
// the given Clocks report.
func (r *Reading) Continued(clocks Clocks) int64 {
	c := newClock(r.Timestamp)
	c.now += r.Fraction
	elapsed := time.Since(r.At)
	return c.next(elapsed, nearestAt(clocks, c.unadjusted(elapsed), r.At.Add(elapsed)))
}

// BeginLeadership returns a leadership that begins now. Its timestamps slew towards the time that the given Clocks report.
func BeginLeadership(clocks Clocks) *Leadership {
	return &Leadership{clocks: clocks, electedAt: time.Now(), ready: make(chan struct{}), ended: make(chan struct{})}
}

// ElectedAt returns when the leadership began.
func (l *Leadership) ElectedAt() time.Time { return l.electedAt }

// Term returns the term of the leadership, or 0 until an entry of that term has been applied on this node.
func (l *Leadership) Term() uint64 { return l.term.Load() }

// Ready is closed when Term is known, or when the leadership has ended before that.
func (l *Leadership) Ready() <-chan struct{} { return l.ready }

// Ended is closed when Raft no longer leads.
func (l *Leadership) Ended() <-chan struct{} { return l.ended }

// End ends the leadership. It is called once, when Raft says that it no longer leads.
func (l *Leadership) End() {
	close(l.ended)
	l.readyOnce.Do(func() { close(l.ready) })
}

// setTerm makes the leadership ready: its first entry has been applied, and was proposed in term.
func (l *Leadership) setTerm(term uint64) {
	l.readyOnce.Do(func() {
		l.term.Store(term)
		close(l.ready)
	})
}

// StartClock starts the clock that gives entries their timestamps, at base, in ms since the epoch. Only Group.BeginTerm
// may call it. A second call does nothing.
func (l *Leadership) StartClock(base int64) {
	if l.clock == nil {
		l.clock = newClock(base)
		l.clockStart = time.Now()
	}
}

// nextTimestamp returns the timestamp of the next entry. Only the proposer's goroutine calls it.
func (l *Leadership) nextTimestamp() int64 {
	now := time.Now()
	elapsed := now.Sub(l.clockStart)
	timestamp := l.clock.next(elapsed, nearestAt(l.clocks, l.clock.unadjusted(elapsed), now))
	l.last.Store(&Reading{Timestamp: timestamp, Fraction: l.clock.now % time.Millisecond, At: now})
	return timestamp
}

// catchUp moves the clock forward to timestamp, if that is ahead of it. For example, an item sets the machine's clock when slots arrive
// from a group whose clock is ahead. Without catchUp, the machine's time would then stand still. Only the proposer's goroutine calls it.
func (l *Leadership) catchUp(timestamp int64) {
	if l.clock == nil || timestamp <= l.clock.now.Milliseconds() {
		return
	}
	l.nextTimestamp() // so that the time since the last entry is not added afterwards
	l.clock.now = max(l.clock.now, time.Duration(timestamp)*time.Millisecond)
	l.nextTimestamp()
}

// smallOffset is the largest difference from the time of Clocks that needs no special handling. Slewing removes it within ten seconds (see
// slewShare).
const smallOffset = clocks.Tolerance

// skipTarget returns Clocks.SkipTo as a timestamp, or 0 if there is no lag to skip.
func (l *Leadership) skipTarget() int64 {
	if to := l.clocks.SkipTo().Milliseconds(); to != 0 && to-l.Now() >= smallOffset.Milliseconds() {
		return to
	}
	return 0
}

// advanceIfIdle moves the clock of an idle log up to the present. Otherwise it would slew by a tenth of the whole idle time at once when
// the wall clocks are set, and differ from the clocks of busy groups. Only the proposer's goroutine calls it.
func (l *Leadership) advanceIfIdle() {
	if last := l.last.Load(); last != nil && time.Since(last.At) > time.Second {
		l.nextTimestamp()
	}
}

// Now returns the timestamp that an entry would get now, or 0 if there has been none in this leadership.
func (l *Leadership) Now() int64 {
	if last := l.last.Load(); last != nil {
		return last.Continued(l.clocks)
	}
	return 0
}

// Offset returns how far the current timestamp is ahead of the time of Clocks. The result is negative if the timestamp is behind.
func (l *Leadership) Offset() time.Duration {
	readAt := time.Now()
	now := time.Duration(l.Now()) * time.Millisecond
	if now == 0 {
		return 0
	}
	return now - nearestAt(l.clocks, now, readAt)
}

// recordInterval is the longest time in ms between two entries while the log's time is ahead of the wall clocks. Such a log needs regular
// entries, because after a restart of all nodes its last entry has to show that it is ahead.
const recordInterval = 500

// nextEntry returns when the log needs an entry even if nobody proposes one, or 0 for never. machineDue is when the machine needs an entry,
// or 0. lastEntryAt is the time of the last entry. All three are timestamps.
func (l *Leadership) nextEntry(machineDue, lastEntryAt int64) int64 {
	record := lastEntryAt + recordInterval
	if (machineDue == 0 || record < machineDue) && l.Offset() > smallOffset {
		return record
	}
	return machineDue
}

// tickInterval is the time in ms before a tick (an empty entry; see tickDue) is repeated if it has not changed the due time.
const tickInterval = 10

// tickDue reports whether an empty entry is due, so that the machine's clock advances even if nobody writes. dueAt is the timestamp at
// which an entry is needed, or 0 for never. If no entry is due, wait is how long to sleep before asking again. Only the proposer's
// goroutine calls it.
func (l *Leadership) tickDue(dueAt int64) (isDue bool, wait time.Duration) {
	if dueAt == 0 {
		return false, time.Hour
	}
	timestamp := l.Now()
	ms := dueAt - timestamp
	if dueAt == l.lastTick.due {
		ms = max(ms, l.lastTick.at+tickInterval-timestamp)
	}
	if ms > 0 {
		return false, time.Duration(min(ms, time.Hour.Milliseconds())) * time.Millisecond
	}
	l.lastTick.due, l.lastTick.at = dueAt, timestamp
	return true, 0
}
