package session

import "time"

// linger is a short wait before the next batch of a shared connection, so that more commands make it into the batch's proposal. A
// connection is shared if several callers in the client use it concurrently.
//
// Without it, the callers that share a busy connection split into two cohorts: one cohort's commands are in flight while the other's wait,
// so each command takes two commits. Package proposal has a similar delay across connections, for the same reason.
//
// The wait ends when as many commands have arrived as were outstanding at the last reply, and lasts at most half of the time that the last
// proposal took. If the commands do not arrive, the next few batches do not wait. A client that sends nothing while it waits for replies is
// never delayed.
type linger struct {
	shared   bool      // commands have arrived while others were in flight
	expected int       // number of commands to wait for; 0 for no wait
	until    time.Time // when the wait ends at the latest
	waiting  bool
	timer    *time.Timer
	skip     int // number of upcoming batches that do not wait
	nextSkip int // the value of skip after the next fruitless wait
}

const (
	minLingerCommands = 16 // minimum number of outstanding commands; a smaller number predicts the next batch poorly
	maxLinger         = time.Millisecond
	maxNextSkip       = 1024
)

// answered records that a batch has been answered. batchSize is its number of commands, startedAt is when its request was sent, and backlog
// is how many more commands arrived meanwhile.
func (l *linger) answered(batchSize, backlog int, startedAt time.Time) {
	l.shared = l.shared || backlog > 0
	if l.skip > 0 {
		l.skip--
	} else if l.shared && batchSize+backlog >= minLingerCommands {
		now := time.Now()
		l.expected = batchSize + backlog
		l.until = now.Add(min(now.Sub(startedAt)/2, maxLinger))
	}
}

// waits reports whether to wait for more commands than have arrived so far. If so, conn.Resume is called when the wait expires.
func (l *linger) waits(arrived int, conn interface{ Resume() }) bool {
	left := time.Until(l.until)
	switch {
	case l.expected == 0: // no wait is planned
	case arrived >= l.expected:
		l.nextSkip /= 2
	case left > 0:
		if l.timer == nil {
			l.timer = time.AfterFunc(left, conn.Resume)
		} else if !l.waiting {
			l.timer.Reset(left)
		}
		l.waiting = true
		return true
	case l.waiting: // the wait expired before the commands arrived, so back off
		l.shared = false
		l.skip = l.nextSkip
		l.nextSkip = min(4*l.nextSkip+1, maxNextSkip)
	}
	l.end()
	return false
}

// end ends the wait, or cancels it before it has begun.
func (l *linger) end() {
	if l.waiting {
		l.timer.Stop()
	}
	l.expected = 0
	l.waiting = false
}
