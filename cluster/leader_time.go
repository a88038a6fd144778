package cluster

import (
	"encoding/binary"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/proposal"
)

// leaderTime is the time in a group's log, as a leader has last told it. The leader sends it with its regular callStatus.
//
// Entries alone do not tell the time: a node that restarts or catches up applies them long after they were made.
type leaderTime struct {
	reading atomic.Pointer[proposal.Reading]
}

// last returns nil if no leader has told the time since this node has started.
func (t *leaderTime) last() *proposal.Reading { return t.reading.Load() }

// note records a timestamp that is true now. The time in the log never goes back, so an earlier one has come late, and is ignored.
func (t *leaderTime) note(timestamp int64) {
	next := &proposal.Reading{Timestamp: timestamp, At: time.Now()}
	for old := t.last(); old == nil || old.Timestamp < timestamp; old = t.last() {
		if t.reading.CompareAndSwap(old, next) {
			return
		}
	}
}

// tell returns the body of callStatus: the present time in the log if this node leads, and otherwise nothing. l may be nil.
func (t *leaderTime) tell(l *proposal.Leadership) []byte {
	if l == nil || l.Term() == 0 {
		return nil
	}
	now := l.Now()
	t.note(now)
	return binary.BigEndian.AppendUint64(nil, uint64(now))
}

// hear records a result of tell.
func (t *leaderTime) hear(body []byte) {
	if len(body) >= 8 {
		t.note(int64(binary.BigEndian.Uint64(body)))
	}
}
