package fsm

import (
	"time"

	"github.com/redraftdb/redraft/fsm/internal/machine"
)

// A Call is a command for Read, with its results.
type Call = machine.Call

// Read runs commands that only read, in order.
func (m *Machine) Read(elapsed int64, seed uint64, calls []Call) (answered int) {
	return m.core().Read(elapsed, seed, calls)
}

// SetReadTimeout limits how long a large read waits for its turn while the queue stands still; then it gets an error.
func (m *Machine) SetReadTimeout(after func(fraction float64) <-chan time.Time) {
	m.core().SetReadTimeout(after)
}

// ReadMemory is the free memory of a node, which its reads share.
type ReadMemory = machine.ReadMemory

// LimitReadMemory makes JSON reads and searches reserve memory before they allocate much, and get OOM if that fails.
func (m *Machine) LimitReadMemory(memory ReadMemory) { m.core().LimitReadMemory(memory) }
