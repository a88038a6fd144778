package health

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redraftdb/redraft/cluster/panics"
)

// TestPanicInSharedStopCheck: a client that shares a check which panics must not get the result of an earlier one.
func TestPanicInSharedStopCheck(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var checks stopChecks
		var clients sync.WaitGroup
		_ = checks.run(func() error {
			for range 2 {
				clients.Go(panics.Guard(func(error) {}, func() {
					if checks.run(func() error { panic("a broken invariant") }) == nil {
						t.Error("the node is said to be safe to stop")
					}
				}))
			}
			time.Sleep(time.Second)
			return nil
		})
		clients.Wait()
	})
}
