package metrics

import (
	"sync"
	"time"
)

// slowValue is a value that may take a long time to read. Only one goroutine at a time reads it, however many callers ask for it.
type slowValue[T any] struct {
	read func() T

	mu      sync.Mutex
	last    T
	reading chan struct{} // closed when the read in progress has finished; nil if there is no such read
}

// get returns the value. If reading takes longer than wait, it returns the previous value or the zero value, and sets stale.
func (v *slowValue[T]) get(wait time.Duration) (value T, stale bool) {
	select {
	case <-v.startReading():
	case <-time.After(wait):
		stale = true
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.last, stale
}

// startReading starts a goroutine that reads the value, unless one is already running. It returns a channel that is closed when the read
// has finished.
func (v *slowValue[T]) startReading() <-chan struct{} {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.reading == nil {
		v.reading = make(chan struct{})
		go func() {
			value := v.read()
			v.mu.Lock()
			defer v.mu.Unlock()
			close(v.reading)
			v.last = value
			v.reading = nil
		}()
	}
	return v.reading
}
