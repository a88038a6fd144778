package harness

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/resp/client"
)

// Writers are clients that write concurrently and record the acknowledged writes. Each of them writes its own keys, and
// increments a common counter. If its connection fails, a writer continues on another node.
type Writers struct {
	nodes   []*Node
	end     atomic.Bool
	running sync.WaitGroup
	Unknown atomic.Int64 // how many writes have an unknown outcome
	counted atomic.Int64 // how many increments of the counter were acknowledged
	started atomic.Int64 // how many increments of the counter were sent, excluding those that were certainly not applied

	mu     sync.Mutex
	keys   []string
	times  []time.Time
	errors []error
}

const counterKey = "writers:counter"

// StartWriters starts n writers.
func StartWriters(nodes []*Node, n int) *Writers {
	w := &Writers{nodes: slices.Clone(nodes)}
	nodes[0].T.Cleanup(w.halt)
	for i := range n {
		w.running.Go(func() { w.write(i) })
	}
	return w
}

func (w *Writers) write(id int) {
	var c *client.Conn
	for seq, node := 0, id; !w.end.Load(); Pace() {
		if c == nil {
			var err error
			c, err = w.nodes[node%len(w.nodes)].Connect()
			if err != nil {
				node++
				time.Sleep(5 * time.Millisecond) // this node is not running
				continue
			}
		}
		key := fmt.Sprintf("writer:%d:%d", id, seq)
		words := []string{"SET", key, "of " + key}
		counting := seq%10 == 9
		if counting {
			words = []string{"INCR", counterKey}
			w.started.Add(1)
		}
		_, err := c.Do(words...)
		switch verdict(err) {
		case acknowledged:
			w.acknowledge(key, counting)
			seq++
		case notApplied:
			if counting {
				w.started.Add(-1)
			}
			time.Sleep(time.Millisecond) // an election is in progress
		case unknown:
			w.Unknown.Add(1)
			seq++
			if _, ok := errors.AsType[client.Error](err); !ok {
				_ = c.Close()
				c = nil
				node++
			}
		default:
			w.mu.Lock()
			w.errors = append(w.errors, err)
			w.mu.Unlock()
			return
		}
	}
	if c != nil {
		_ = c.Close()
	}
}

// outcome is the outcome of a write, as far as its client knows.
type outcome int

const (
	wrong outcome = iota
	acknowledged
	notApplied
	unknown
)

func verdict(err error) outcome {
	var refusal client.Error
	if err == nil {
		return acknowledged
	}
	if !errors.As(err, &refusal) {
		return unknown
	}
	code, _, _ := strings.Cut(string(refusal), " ")
	switch code {
	case "CLUSTERDOWN", "TRYAGAIN", "LOADING":
		return notApplied
	case "UNCERTAIN":
		return unknown
	}
	return wrong
}

func (w *Writers) acknowledge(key string, counting bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.times = append(w.times, time.Now())
	if counting {
		w.counted.Add(1)
	} else {
		w.keys = append(w.keys, key)
	}
}

// Count returns the number of acknowledged writes.
func (w *Writers) Count() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.times)
}

// Await waits until n writes have been acknowledged.
func (w *Writers) Await(t *T, n int) {
	t.Helper()
	redistest.Eventually(t, "more acknowledged writes", func() error {
		if have := w.Count(); have < n {
			return fmt.Errorf("%d of %d writes acknowledged", have, n)
		}
		return nil
	})
}

func (w *Writers) halt() {
	w.end.Store(true)
	w.running.Wait()
}

// Stop stops the writers. The test fails if a writer got an unexpected error.
func (w *Writers) Stop(t *T) {
	t.Helper()
	w.halt()
	for _, err := range w.errors {
		t.Errorf("a write returned an unexpected error: %v", err)
	}
}

// Gap returns the longest wait for an acknowledged write since start. The time after the last acknowledgement does not count.
func (w *Writers) Gap(start time.Time) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	longest := time.Duration(0)
	last := start
	for _, at := range w.times {
		if at.After(start) {
			longest = max(longest, at.Sub(last))
			last = at
		}
	}
	return longest
}

// Verify checks that a node has all acknowledged writes. The writers must have been stopped.
func (w *Writers) Verify(t *T, p *Node) {
	t.Helper()
	const batch = 1000
	for from := 0; from < len(w.keys); from += batch {
		keys := w.keys[from:min(len(w.keys), from+batch)]
		want := make([]string, len(keys))
		for i, k := range keys {
			want[i] = "of " + k
		}
		p.Expect(keys, want)
	}
	got, err := p.Ask("GET", counterKey)
	var n int64
	if s, ok := got.(string); ok {
		_, err = fmt.Sscan(s, &n)
	}
	if acked, sent := w.counted.Load(), w.started.Load(); err != nil || n < acked || n > sent {
		t.Errorf("%s: the counter is %v (error %v), but %d increments were acknowledged and %d sent", p.Name, got, err, acked, sent)
	}
}
