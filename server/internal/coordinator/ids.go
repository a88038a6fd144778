package coordinator

import (
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/fsm"
)

// IDs numbers the transactions of one process. Any goroutine may use it.
type IDs struct {
	coordinator uint64
	wallClock   func() time.Time
	last        atomic.Uint64
}

// NewIDs returns IDs that no other process has.
func NewIDs(wallClock func() time.Time) *IDs {
	return &IDs{coordinator: rand.Uint64(), wallClock: wallClock}
}

// Next returns a new ID. Its serial number is the time in microseconds, so that the groups of a transaction usually agree on its position
// at once.
func (ids *IDs) Next() fsm.TransactionID {
	now := uint64(max(1, ids.wallClock().UnixMicro()))
	for {
		last := ids.last.Load()
		serial := max(now, last+1)
		if ids.last.CompareAndSwap(last, serial) {
			return fsm.TransactionID{Serial: serial, Coordinator: ids.coordinator}
		}
	}
}

// NextSlow is like Next, but for a transaction that takes long to reach the logs. It gets a coordinator ID of its own. Otherwise a
// group would reject it after closing a later transaction of this process.
func (ids *IDs) NextSlow() fsm.TransactionID { return NewIDs(ids.wallClock).Next() }
