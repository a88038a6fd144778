package cluster

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestWatchCounter: clients on all nodes increment a counter with WATCH, GET, MULTI, SET and EXEC while the leader is killed. The
// counter must include every acknowledged increment. It may include those with an unknown outcome.
func TestWatchCounter(t *testing.T) { harness.Simulated(t, testWatchCounter) }

func testWatchCounter(t *harness.T) {
	nodes := t.StartCluster(3)
	clients, each := 50, 20
	if !harness.Nightly() {
		clients, each = 20, 10
	}
	var confirmed, unknown atomic.Int64
	var wait sync.WaitGroup
	for i := range clients {
		wait.Go(func() {
			for done := 0; done < each; {
				switch ok, err := incrementWatched(nodes[(i+int(unknown.Load()))%len(nodes)]); {
				case err != nil && ok:
					unknown.Add(1)
					done++
				case err != nil:
					time.Sleep(10 * time.Millisecond) // the transaction was not sent, or was rejected
				case ok:
					confirmed.Add(1)
					done++
				}
			}
		})
	}
	redistest.Eventually(t, "a third of the increments", func() error { return harness.AtLeast(confirmed.Load(), int64(clients*each/3)) })
	lead := harness.Leader(t, nodes)
	nodes[lead].Kill()
	nodes[lead].Start()
	wait.Wait()
	nodes[lead].Ready()
	harness.Agree(t, nodes)
	lead = harness.Leader(t, nodes)
	n, err := strconv.ParseInt(fmt.Sprint(nodes[lead].Must("GET", "counter")), 10, 64)
	if err != nil || n < confirmed.Load() || n > confirmed.Load()+unknown.Load() {
		t.Fatalf("%d increments were acknowledged and %d have an unknown outcome, but the counter is %d (error %v)", confirmed.Load(),
			unknown.Load(), n, err)
	}
	t.Logf("%d increments acknowledged, %d with unknown outcome; the counter is %d", confirmed.Load(), unknown.Load(), n)
}

// incrementWatched increments the counter over a new connection, and retries while EXEC fails. If err is not nil, ok reports whether the
// increment may still have been applied.
func incrementWatched(p *harness.Node) (ok bool, err error) {
	c, err := p.Connect()
	if err != nil {
		return false, err
	}
	defer c.Close()
	for {
		if _, err := c.Do("WATCH", "counter"); err != nil {
			return false, err
		}
		old, err := c.Do("GET", "counter")
		if err != nil {
			return false, err
		}
		n := 0
		if s, ok := old.(string); ok {
			n, _ = strconv.Atoi(s)
		}
		for _, words := range [][]string{{"MULTI"}, {"SET", "counter", strconv.Itoa(n + 1)}} {
			if _, err := c.Do(words...); err != nil {
				return false, err
			}
		}
		answer, err := c.Do("EXEC")
		if err != nil {
			return !harness.CertainlyNotApplied(err), err
		}
		if answer != nil {
			return true, nil
		}
	}
}

// TestQueueWorkers: workers on all nodes block on a queue, while elements are pushed and the leader is killed. No element may be
// delivered twice. An element may be missing only if the reply that delivered it was lost with the leader or with the worker's
// node. Such replies are counted as uncertain.
func TestQueueWorkers(t *testing.T) { harness.Simulated(t, testQueueWorkers) }

func testQueueWorkers(t *harness.T) {
	nodes := t.StartCluster(3)
	workers, elements := 50, 1000
	if !harness.Nightly() {
		workers, elements = 20, 300
	}
	q := &queue{seen: map[string]int{}, stop: make(chan struct{})}
	var wait sync.WaitGroup
	for i := range workers {
		wait.Go(func() {
			q.work(nodes, i)
		})
	}
	pushed := 0
	for pushed < elements {
		if pushed == elements/2 {
			lead := harness.Leader(t, nodes)
			nodes[lead].Kill()
			nodes[lead].Start()
			nodes[(lead+1)%3].Ready()
		}
		c, err := nodes[pushed%3].Connect()
		switch {
		case err != nil:
			time.Sleep(10 * time.Millisecond)
		default:
			_, err = c.Do("RPUSH", "queue", fmt.Sprint(pushed))
			if err == nil || !harness.CertainlyNotApplied(err) {
				pushed++ // a push with an unknown outcome may have been applied, so it is not retried
			}
			if err != nil && !harness.CertainlyNotApplied(err) {
				q.lost()
			}
			c.Close()
		}
	}
	for _, p := range nodes {
		p.Ready()
	}
	lead := harness.Leader(t, nodes)
	redistest.Eventually(t, "the queue to be empty", func() error {
		if n := nodes[lead].Must("LLEN", "queue"); n != int64(0) {
			return fmt.Errorf("the queue has %v elements", n)
		}
		return nil
	})
	close(q.stop)
	for range workers {
		nodes[lead].Must("RPUSH", "queue", "stop")
	}
	wait.Wait()
	q.check(t, elements)
	harness.Agree(t, nodes)
}

// queue records the elements that workers have received.
type queue struct {
	mu        sync.Mutex
	seen      map[string]int
	uncertain int
	stop      chan struct{}
}

// work receives elements until the queue delivers "stop".
func (q *queue) work(nodes []*harness.Node, i int) {
	for unknown := 0; ; i++ {
		c, err := nodes[i%len(nodes)].Connect()
		for err == nil {
			var answer any
			answer, err = c.Do("BLPOP", "queue", "0")
			if err == nil {
				pair, _ := answer.([]any)
				element := fmt.Sprint(pair[1])
				if element == "stop" {
					c.Close()
					return
				}
				q.note(element)
			}
		}
		if c == nil {
			time.Sleep(10 * time.Millisecond)
			continue
		}
		c.Close()
		if !harness.CertainlyNotApplied(err) && !strings.HasPrefix(err.Error(), "UNBLOCKED") {
			unknown++
			if unknown == 1 { // a worker can lose at most one reply with the leader
				q.lost()
			}
			time.Sleep(10 * time.Millisecond)
		}
	}
}

func (q *queue) note(element string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.seen[element]++
}

func (q *queue) lost() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.uncertain++
}

func (q *queue) check(t *harness.T, elements int) {
	missing := 0
	for i := range elements {
		n := q.seen[fmt.Sprint(i)]
		switch {
		case n > 1:
			t.Errorf("element %d was delivered %d times", i, n)
		case n == 0:
			missing++
		}
	}
	if missing > q.uncertain {
		t.Errorf("%d elements are missing, but only %d replies may have been lost", missing, q.uncertain)
	}
	t.Logf("%d of %d elements are missing, %d replies may have been lost", missing, elements, q.uncertain)
}
