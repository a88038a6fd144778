// Package waitlock has a mutex that may be held during a wait for the network, a timer, or another goroutine.
//
// In a bubble of testing/synctest, time stands still while a goroutine waits for a sync.Mutex. If the holder of that mutex needs time to
// pass, both wait for ever. A wait for a channel does not stop the time.
package waitlock

import "sync"

// Mutex is a mutual exclusion lock. The zero value is unlocked.
type Mutex struct {
	once sync.Once
	held chan struct{} // has a value while the Mutex is locked
}

func (m *Mutex) channel() chan struct{} {
	m.once.Do(func() { m.held = make(chan struct{}, 1) })
	return m.held
}

// Lock waits until m is unlocked, and locks it.
func (m *Mutex) Lock() { m.channel() <- struct{}{} }

// TryLock locks m if it is unlocked, and reports whether it did.
func (m *Mutex) TryLock() bool {
	select {
	case m.channel() <- struct{}{}:
		return true
	default:
		return false
	}
}

// Unlock unlocks m, which must be locked.
func (m *Mutex) Unlock() {
	select {
	case <-m.channel():
	default:
		panic("waitlock: the mutex is not locked")
	}
}
