package cluster

import (
	"encoding/binary"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/proposal"
)

// leaderTime remembers the time in a group's log, as a leader last reported it. The leader sends that time with its regular callStatus.
// Followers compute times to live from it (group.clockLag), and the next leader may continue from it (clocks.Continue).
// Its methods may be called concurrently.
//
// Entries alone do not tell the time: a node that restarts or catches up applies them long after they were made.
type leaderTime struct {
	reading atomic.Pointer[proposal.Reading]
}

// last returns the newest report, or nil if there has been none since this node started.
func (t *leaderTime) last() *proposal.Reading { return t.reading.Load() }

// note records timestamp as the present time in the log. That time never goes back, so note ignores a timestamp that is not later than
// the last one: its message was delayed.
func (t *leaderTime) note(timestamp int64) {
	next := &proposal.Reading{Timestamp: timestamp, At: time.Now()}
	for old := t.last(); old == nil || old.Timestamp < timestamp; old = t.last() {
		if t.reading.CompareAndSwap(old, next) {
			return
		}
	}
}

// tell returns the present time in the log as the body of a callStatus, and records it on this node too. It returns nil if this node
// does not lead (l is nil), or has not applied an entry of its term yet.
func (t *leaderTime) tell(l *proposal.Leadership) []byte {
	if l == nil || l.Term() == 0 {
		return nil
	}
	now := l.Now()
	t.note(now)
	return binary.BigEndian.AppendUint64(nil, uint64(now))
}

// hear records the time in the body of a callStatus. It ignores a body that has none.
func (t *leaderTime) hear(body []byte) {
	if len(body) >= 8 {
		t.note(int64(binary.BigEndian.Uint64(body)))
	}
}
