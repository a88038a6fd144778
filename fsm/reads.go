package fsm

import (
	"time"

	"github.com/redraftdb/redraft/fsm/internal/machine"
)

// A Call is a command for Read, with its results.
type Call = machine.Call

// Read runs read-only commands in order, without an entry. elapsed is the time in ms that has passed on this node since the machine's clock
// was set. It is ignored after SetClockLag. seed is the source of random numbers. Entries may be applied between two commands.
//
// Read returns how many commands it has answered. It stops early if Call.Enough returns true, or a command is refused (Call.Refused).
func (m *Machine) Read(elapsed int64, seed uint64, calls []Call) (answered int) {
	return m.core().Read(elapsed, seed, calls)
}

// ReserveTime returns the item that reserves times for count scripts, and answers with the integer for Call.Time. It needs LevelDefaults.
func ReserveTime(count int) []byte { return machine.ReserveTime(count) }

// SetClockLag sets the function that returns how many ms the machine's clock is behind the present time in the log. Read, Consistent,
// Follow, Choose and DebugObject then call it, and ignore their argument elapsed. Use it if entries are applied concurrently with reads: an
// entry advances the clock, so a lag that was measured before the read has the lock may be far too large.
//
// lag runs under the machine's lock. It may call Clock, but no method that locks. SetClockLag must be called before the first read.
func (m *Machine) SetClockLag(lag func() int64) { m.core().SetClockLag(lag) }

// SetReadTimeout limits how long a large read waits in a queue that is not advancing. newTimer returns a channel that fires when the given
// fraction of the timeout has passed. SetReadTimeout must be called before the first read.
func (m *Machine) SetReadTimeout(newTimer func(fraction float64) <-chan time.Time) {
	m.core().SetReadTimeout(newTimer)
}

// ReadMemory is the free memory of a node, which its reads share.
type ReadMemory = machine.ReadMemory

// LimitReadMemory makes JSON reads and searches reserve memory before large allocations, and fail with OOM if there is not enough. It must
// be called before the first read.
func (m *Machine) LimitReadMemory(memory ReadMemory) { m.core().LimitReadMemory(memory) }
