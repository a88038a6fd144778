package link

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// idleWorkers returns the number of workers that wait for a request.
func idleWorkers(l *Link) (n int32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for c := range l.closers {
		if s, ok := c.(*serverConn); ok {
			n += s.idleWorkers.Load()
		}
	}
	return n
}

// TestIdleWorkers: a burst of calls must get a worker each, whether or not workers are idle, and leave only maxIdleWorkers behind.
func TestIdleWorkers(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		const burst = 3 * maxIdleWorkers
		var running atomic.Int32
		release := make(chan struct{}, burst)
		server := startLink(t, "server", func(o *Options) {
			o.Handle = func(ctx context.Context, _ string, _ byte, _ int, body []byte) ([]byte, error) {
				running.Add(1)
				defer running.Add(-1)
				select {
				case <-release:
				case <-ctx.Done():
				}
				return body, nil
			}
		})
		client := startLink(t, "client")
		ctx := testContext(t)
		for range 2 {
			var calls sync.WaitGroup
			for range burst {
				calls.Go(func() {
					if _, err := client.Call(ctx, server.Addr(), 0, 0, nil); err != nil {
						t.Error(err)
					}
				})
			}
			redistest.Eventually(t, "all calls to be handled at once", func() bool { return running.Load() == burst })
			if n := idleWorkers(server); n != 0 {
				t.Errorf("%d workers stayed idle during the burst", n)
			}
			for range burst {
				release <- struct{}{}
			}
			calls.Wait()
			synctest.Wait()
			if n := idleWorkers(server); n != maxIdleWorkers {
				t.Errorf("%d workers are idle after the burst, want %d", n, maxIdleWorkers)
			}
		}
	})
}
