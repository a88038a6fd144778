// Package waitlock provides a mutex whose holder may sleep or wait for the network.
//
// The clock of testing/synctest stands still while a goroutine waits for a sync.Mutex. If the holder of that mutex waits for a timeout,
// both wait forever. A wait for a sync.Cond does not stop the clock, so Mutex uses a sync.Cond to wait.
package waitlock

import (
	"sync"
	"sync/atomic"
)

// Mutex is a mutual exclusion lock. Without contention it costs as much as a sync.Mutex. The zero value is unlocked.
type Mutex struct {
	users atomic.Int32 // counts the holder and the waiters

	mu     sync.Mutex
	waits  uint64    // how many goroutines have had to wait. They get the lock in that order
	passes uint64    // how often Unlock has passed the lock to one of them
	wake   sync.Cond // signalled when passes increases
}

// Lock waits until the mutex is free, and locks it.
func (m *Mutex) Lock() {
	if m.users.Add(1) > 1 {
		m.wait()
	}
}

// TryLock locks the mutex if it is free, and reports whether it was.
func (m *Mutex) TryLock() bool { return m.users.CompareAndSwap(0, 1) }

// Unlock unlocks the mutex, which must be locked.
func (m *Mutex) Unlock() {
	left := m.users.Add(-1)
	switch {
	case left > 0:
		m.pass()
	case left < 0:
		panic("waitlock: the mutex is not locked")
	}
}

func (m *Mutex) wait() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.wake.L == nil {
		m.wake.L = &m.mu
	}
	m.waits++
	for turn := m.waits; m.passes < turn; {
		m.wake.Wait()
	}
}

func (m *Mutex) pass() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.passes++
	m.wake.Broadcast()
}
