package waitlock

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// TestHolderMayWait: simulated time must pass while others wait for the lock, and only one may have it at a time.
func TestHolderMayWait(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var m Mutex
		var all sync.WaitGroup
		began := time.Now()
		for range 10 {
			all.Go(func() {
				for range 100 {
					m.Lock()
					time.Sleep(time.Second)
					if m.TryLock() {
						t.Error("TryLock has locked a locked mutex")
					}
					m.Unlock()
				}
			})
		}
		all.Wait()
		if time.Since(began) != 1000*time.Second || !m.TryLock() {
			t.Errorf("the holders took %v, or the mutex is not free", time.Since(began))
		}
	})
}
