package cluster

import (
	"encoding/binary"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/clocks"
	"github.com/redraftdb/redraft/cluster/proposal"
)

// leaderTime remembers the time in a group's log, as a leader last reported it. The leader sends that time with its regular callStatus.
// Followers compute times to live from it (group.clockLag), and the next leader may continue from it (clocks.Continue).
// Its methods may be called concurrently.
//
// Entries alone do not tell the time: a node that restarts or catches up applies them long after they were made.
type leaderTime struct {
	reading  atomic.Pointer[proposal.Reading]
	position atomic.Pointer[leaderPosition] // nil until a leader has reported
}

// A leaderPosition says how far the leader had applied its log when it reported the time. groupUndo needs it.
type leaderPosition struct {
	applied   uint64
	timestamp int64
}

// last returns the newest report, or nil if there has been none since this node started.
func (t *leaderTime) last() *proposal.Reading { return t.reading.Load() }

// note records timestamp as the present time in the log, unless its message was delayed.
func (t *leaderTime) note(timestamp int64) {
	next := &proposal.Reading{Timestamp: timestamp, At: time.Now()}
	for old := t.last(); old == nil || !isDelayed(next, old); old = t.last() {
		if t.reading.CompareAndSwap(old, next) {
			return
		}
	}
}

// isDelayed reports whether the time in the log has advanced too little between the last report and the next. That time runs at most a
// tenth slower than the monotonic clock. isDelayed allows two tenths, so that reports are accepted again after the time has stood still
// during an election.
func isDelayed(next, last *proposal.Reading) bool {
	passed := next.At.Sub(last.At)
	return next.Timestamp <= last.Timestamp+(passed-2*passed/clocks.SlewShare).Milliseconds()
}

// tell returns the present time in the log and this node's applied index as the body of a callStatus, and records the time on this node
// too. It returns nil if this node does not lead (l is nil), or has not applied an entry of its term yet.
func (t *leaderTime) tell(l *proposal.Leadership, applied uint64) []byte {
	if l == nil || l.Term() == 0 {
		return nil
	}
	now := l.Now()
	t.note(now)
	return binary.AppendUvarint(binary.BigEndian.AppendUint64(nil, uint64(now)), applied)
}

// hear records what tell has returned. It ignores a body without a time.
func (t *leaderTime) hear(body []byte) {
	if len(body) >= 8 {
		timestamp := int64(binary.BigEndian.Uint64(body))
		t.note(timestamp)
		if applied, n := binary.Uvarint(body[8:]); n > 0 { // earlier versions send only the time
			t.position.Store(&leaderPosition{applied, timestamp})
		}
	}
}
