package raftstate

import (
	"encoding/binary"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/clocks"
	"github.com/redraftdb/redraft/cluster/proposal"
)

// LeaderTime remembers the time in a group's log, as a leader last reported it. That is the timestamp that a new entry would get. The
// leader sends that time with its regular protocol.CallStatus. Followers compute TTLs from it (cluster.Node.ClockLag), and the next leader
// may continue from it (clocks.Continue). Its methods may be called concurrently.
//
// Entries alone do not tell the time: a node that restarts or catches up applies them long after they were made.
type LeaderTime struct {
	reading  atomic.Pointer[proposal.Reading]
	position atomic.Pointer[LeaderPosition] // nil until a leader has reported
}

// A LeaderPosition says how far the leader had applied its log when it reported the time. A follower uses it to tell whether its own state
// is current.
type LeaderPosition struct {
	Applied   uint64
	Timestamp int64
}

// Last returns the newest report, or nil if there has been none since this node started.
func (t *LeaderTime) Last() *proposal.Reading { return t.reading.Load() }

// note records timestamp as the present time in the log, unless the message that carried it was delayed.
func (t *LeaderTime) note(timestamp int64) {
	next := &proposal.Reading{Timestamp: timestamp, At: time.Now()}
	for old := t.Last(); old == nil || !isDelayed(next, old); old = t.Last() {
		if t.reading.CompareAndSwap(old, next) {
			return
		}
	}
}

// isDelayed reports whether a report was delayed in transit. The sign of a delay is that log time has advanced too little since the
// previous report. Log time runs at most a tenth slower than the monotonic clock. isDelayed allows two tenths, so that reports are accepted
// again after log time has stood still during an election.
func isDelayed(report, previous *proposal.Reading) bool {
	passed := report.At.Sub(previous.At)
	return report.Timestamp <= previous.Timestamp+(passed-2*passed/clocks.SlewDivisor).Milliseconds()
}

// Tell returns the body of a protocol.CallStatus, which holds the present time in the log and this node's applied index. It records the
// time on this node too. It returns nil if this node does not lead (l is nil), or has not applied an entry of its term yet.
func (t *LeaderTime) Tell(l *proposal.Leadership, applied uint64) []byte {
	if l == nil || l.Term() == 0 {
		return nil
	}
	now := l.Now()
	t.note(now)
	return binary.AppendUvarint(binary.BigEndian.AppendUint64(nil, uint64(now)), applied)
}

// Hear records a body that Tell has returned on the leader. It ignores a body without a time.
func (t *LeaderTime) Hear(body []byte) {
	if len(body) >= 8 {
		timestamp := int64(binary.BigEndian.Uint64(body))
		t.note(timestamp)
		if applied, n := binary.Uvarint(body[8:]); n > 0 { // earlier versions send only the time
			t.position.Store(&LeaderPosition{applied, timestamp})
		}
	}
}

// LastPosition returns the leader's position at its last report, or nil if no leader has reported one.
func (t *LeaderTime) LastPosition() *LeaderPosition { return t.position.Load() }

// Replace overwrites the newest report, however old the new one is. Tests use it to make a node forget the time.
func (t *LeaderTime) Replace(r *proposal.Reading) { t.reading.Store(r) }
