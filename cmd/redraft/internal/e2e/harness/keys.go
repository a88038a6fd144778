package harness

import (
	"fmt"
	"sync"
	"time"

	"github.com/redraftdb/redraft/fsm/redistest"
)

// Key returns the i-th of a series of keys.
func Key(i int) string { return fmt.Sprintf("piped:%06d", i) }

// Value returns the value for Key(i).
func Value(i int) string { return fmt.Sprintf("value-%d", i*7919) }

// Fill writes n keys, which Verify checks.
func (c *SpreadCluster) Fill(n int) {
	c.T.Helper()
	c.EachKey(c.Running()[0], n, func(key, value string) ([]string, any) { return []string{"SET", key, value}, "OK" })
}

// Verify reads through p to check that the cluster has the n keys that Fill wrote. p must not be in cluster mode.
func (c *SpreadCluster) Verify(p *Node, n int) {
	c.T.Helper()
	c.EachKey(p, n, func(key, value string) ([]string, any) { return []string{"GET", key}, value })
}

// EachKey sends p a command for each of the first n keys of the series, and checks the replies. It retries a command after any error, for
// up to redistest.Timeout, because a group may have no leader.
func (c *SpreadCluster) EachKey(p *Node, n int, request func(key, value string) (words []string, want any)) {
	c.T.Helper()
	const clients = 8
	RunConcurrently(c.T, clients, func(first int) error {
		conn, err := p.Connect()
		if err != nil {
			return err
		}
		defer func() { _ = conn.Close() }()
		if _, err := conn.Do("RAFT", "CONSISTENCY", "linearizable"); err != nil {
			return err
		}
		for i, began := first, time.Now(); i < n; {
			words, want := request(Key(i), Value(i))
			switch got, err := conn.Do(words...); {
			case err == nil && got == want:
				i += clients
				began = time.Now()
			case err == nil || time.Since(began) > redistest.Timeout:
				return fmt.Errorf("%s: %q: got %v and error %v, want %v", p.Name, words, got, err, want)
			default:
				time.Sleep(time.Millisecond)
			}
		}
		return nil
	})
}

// RunConcurrently calls f(0) to f(n-1) concurrently, and fails the test if a call returns an error.
func RunConcurrently(t *T, n int, f func(i int) error) {
	t.Helper()
	var running sync.WaitGroup
	for i := range n {
		running.Go(func() {
			if err := f(i); err != nil {
				t.Errorf("goroutine %d: %v", i, err)
			}
		})
	}
	running.Wait()
}
