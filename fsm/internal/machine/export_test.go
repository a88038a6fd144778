package machine

import "github.com/redraftdb/redraft/fsm/internal/turns"

// This file exports internals to the tests in package machine_test.

type NewerVersion = newerVersion

// LargeReads returns the queue in which large reads wait for their turn.
func (m *Machine) LargeReads() *turns.Queue { return m.reads.large }

// TryLock takes the write lock if it is free.
func (m *Machine) TryLock() bool { return m.mu.TryLock() }

// TryLockFollowing takes the lock that serializes Follow if it is free.
func (m *Machine) TryLockFollowing() bool { return m.reads.following.TryLock() }

// AddWaitingEntry makes the machine behave as if an entry were waiting for the lock.
func (m *Machine) AddWaitingEntry() { m.entryWaits.Add(1) }

// SetUsed sets what Used returns until the next entry.
func (m *Machine) SetUsed(bytes int64) { m.memory.used.Store(bytes) }

// NewReader takes the read lock, and returns a reader that the test drives by hand.
func (m *Machine) NewReader() *reader { return m.newReader(false) }

// ReadEach runs calls on the reader's state, each with its own budget.
func (r *reader) ReadEach(calls []Call, budget int64) {
	r.together = true
	r.ctx.Retries = false
	for i := range calls {
		r.ctx.Budget = budget
		r.read(0, 1, calls[i:i+1])
	}
}

// TakeView replaces the read lock with a view for calls.
func (r *reader) TakeView(calls []Call) {
	r.pending = calls
	r.unlock()
}

func (r *reader) Close() { r.close() }
