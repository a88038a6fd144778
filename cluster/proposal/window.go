package proposal

import "time"

// maxEntriesInFlight is the largest number of entries that wait for Raft's answer.
const maxEntriesInFlight = 8

// forever is the sleep time for a wait that an event, not the timer, is expected to end.
const forever = time.Hour

// window decides when an entry may follow others that Raft has not answered yet. That needs a long round trip, and three more conditions:
//
//   - The entries are spread over the round trip. Otherwise the first few proposals would fill the window, and the rest would wait.
//   - They are spaced by at least the time that the disks and the machine need for one entry. Otherwise they would queue up there.
//   - Together they are no larger than one full entry. So a node's report of its free disk space is no further out of date than with a
//     single entry in flight.
type window struct {
	roundTrip time.Duration // 0: one entry at a time
	entries   int           // the number of entries that Raft has not answered
	bytes     int           // the size of their items
	lastSent  time.Time
	took      time.Duration // the moving average of the time until Raft's answer
}

// SetRoundTrip lets the Proposer have several entries in flight. d is the round-trip time to a majority. With 0, the default, it sends one
// at a time.
func (p *Proposer) SetRoundTrip(d time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.window.roundTrip = d
}

// remaining returns how long an entry with size bytes of items has to wait; 0 means that it may be sent now.
func (w *window) remaining(size int, now time.Time) time.Duration {
	switch {
	case w.entries == 0:
		return 0
	case w.roundTrip == 0 || w.entries >= maxEntriesInFlight || w.bytes+size > entrySoftLimit:
		return forever
	}
	// The first term spreads the entries over the round trip. The second is the time that the disks and the machine need for one entry.
	spacing := max(max(w.took, w.roundTrip)/maxEntriesInFlight, w.took-w.roundTrip)
	return max(0, spacing-now.Sub(w.lastSent))
}

// sent records that an entry is handed to Raft.
func (w *window) sent(size int, now time.Time) {
	w.entries++
	w.bytes += size
	w.lastSent = now
}

// answered records Raft's answer to an entry.
func (w *window) answered(size int, took time.Duration) {
	w.entries--
	w.bytes -= size
	// An exponential moving average, in which the newest sample has a weight of one eighth.
	w.took += (took - w.took) / 8
}
