package session

import (
	"math"
	"time"
)

// A connection has one request in flight. Commands that arrive meanwhile wait in the query buffer, and are proposed together later. They
// must not get the same time for that reason, or samples that were sent apart would collide. So the session notes when they arrive, and
// tells the log how long each one has waited (logitem.Arrival).
//
// Only the wait for the cluster counts, because a client of Redis would not have that wait. In "BLPOP q 10, SET k v EX 5", the TTL must
// begin when BLPOP has ended. Whatever is not known exactly counts as a shorter wait, so no TTL begins before its command was sent.

// arrivals records when the commands in the query buffer have arrived. It uses a stopwatch that runs only while the session waits for the
// cluster and there are marks, so a client that waits for its replies costs no reading of the clock.
type arrivals struct {
	marks   []mark        // ordered by offset and time
	elapsed time.Duration // what the stopwatch showed when it was last stopped
	started time.Time     // zero while it is stopped
	offset  int64         // in the client's input: the end of the command that is being executed
}

// A mark says that the input up to an offset had arrived when the stopwatch showed a certain time.
type mark struct {
	offset int64
	at     time.Duration
}

// maxMarks limits the memory for marks. There is at most one mark per millisecond.
const maxMarks = 4096

// startWaiting is called when the session begins to wait for the cluster.
func (a *arrivals) startWaiting() {
	if len(a.marks) > 0 && a.started.IsZero() {
		a.started = time.Now()
	}
}

// stopWaiting is called when that wait ends, or is interrupted.
func (a *arrivals) stopWaiting() {
	if !a.started.IsZero() {
		a.elapsed += time.Since(a.started)
		a.started = time.Time{}
	}
}

// note records, during a wait, that the input has been read up to offset. It returns how long the oldest marked command has waited.
func (a *arrivals) note(offset int64) (longest time.Duration) {
	if offset <= a.offset {
		return 0
	}
	if a.started.IsZero() {
		a.started = time.Now()
	}
	now := a.elapsed + time.Since(a.started)
	switch last := len(a.marks) - 1; {
	case last >= 0 && a.marks[last].offset == offset: // nothing new has arrived
	case last >= 0 && (a.marks[last].at.Milliseconds() == now.Milliseconds() || len(a.marks) == maxMarks):
		a.marks[last] = mark{offset, now}
	default:
		a.marks = append(a.marks, mark{offset, now})
	}
	return now - a.marks[0].at
}

// waited returns how long the command that is being executed has waited, in ms.
func (a *arrivals) waited() uint32 {
	for _, m := range a.marks { // the first or second, unless the command is long
		if m.offset >= a.offset {
			return uint32(min((a.elapsed - m.at).Milliseconds(), math.MaxUint32))
		}
	}
	return 0
}

// advance moves on to the next command, which is size bytes long. It drops the marks of the commands before it.
func (a *arrivals) advance(size int) {
	if len(a.marks) > 0 {
		a.dropThrough(a.offset)
	}
	a.offset += int64(size)
}

// dropThrough drops the marks up to and including an offset. It keeps a small buffer for later marks.
func (a *arrivals) dropThrough(offset int64) {
	const keptMarks = 16
	n := 0
	for n < len(a.marks) && a.marks[n].offset <= offset {
		n++
	}
	switch {
	case n < len(a.marks):
		a.marks = a.marks[n:]
	case cap(a.marks) > keptMarks:
		a.marks = nil
	default:
		a.marks = a.marks[:0]
	}
}
