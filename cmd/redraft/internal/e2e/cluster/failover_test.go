package cluster

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/resp/client"
)

// applications are clients that stay on one connection each, and accept no error. They write, read what they have written, and
// increment a counter of their own.
type applications struct {
	end     atomic.Bool
	running sync.WaitGroup

	mu       sync.Mutex
	problems []error
	broken   map[string]int  // by node: how many connections were closed
	waits    []time.Duration // the longest time that each client has waited for a reply
	commands int
}

// startApplications starts n clients, each on one of the nodes.
func startApplications(nodes []*harness.Node, n int) *applications {
	a := &applications{broken: map[string]int{}}
	for i := range n {
		a.running.Go(func() { a.run(nodes, i) })
	}
	return a
}

func (a *applications) run(nodes []*harness.Node, id int) {
	longest := time.Duration(0)
	commands := 0
	counter := 0
	defer func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.waits = append(a.waits, longest)
		a.commands += commands
	}()
	var c *client.Conn
	ask := func(want any, words ...string) bool {
		began := time.Now()
		got, err := c.Do(words...)
		longest = max(longest, time.Since(began))
		commands++
		if err == nil && got == want {
			return true
		}
		a.report(nodes[id%len(nodes)].Name, fmt.Errorf("%q returned %v, %w, want %v", words, got, err, want), err)
		return false
	}
	for key := fmt.Sprint("application:", id); !a.end.Load(); {
		if c == nil {
			var err error
			c, err = nodes[id%len(nodes)].Connect()
			if err != nil {
				time.Sleep(time.Millisecond) // the node is not running
				continue
			}
			counter = -1
		}
		if counter < 0 { // the last increment may have an unknown outcome
			counter = 0
			if !ask("OK", "SET", key, "0") {
				c.Close()
				c = nil
				continue
			}
		}
		counter++
		if !ask(int64(counter), "INCR", key) || !ask(fmt.Sprint(counter), "GET", key) {
			c.Close()
			c = nil
		}
	}
	if c != nil {
		c.Close()
	}
}

// report records what went wrong. If a connection was closed, err is not a reply.
func (a *applications) report(node string, problem, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	refusal := client.Error("")
	switch {
	case err != nil && !errors.As(err, &refusal):
		a.broken[node]++
		return
	case strings.HasPrefix(string(refusal), "LOADING"): // the node has just started, like a redis-server that is loading its data
		time.Sleep(time.Millisecond)
		return
	}
	a.problems = append(a.problems, fmt.Errorf("%s: %w", node, problem))
}

// closed returns how many connections were closed, except for those to one node.
func (a *applications) closed(except string) int {
	a.mu.Lock()
	defer a.mu.Unlock()
	n := 0
	for node, closed := range a.broken {
		if node != except {
			n += closed
		}
	}
	return n
}

// stop ends the clients. The test fails if one of them got an error or a wrong reply.
func (a *applications) stop(t *harness.T) {
	t.Helper()
	a.end.Store(true)
	a.running.Wait()
	for i, err := range a.problems {
		if i < 5 {
			t.Error(err)
		}
	}
	t.Logf("%d commands, %d wrong replies, %d closed connections; the longest wait for a reply was %v", a.commands, len(a.problems),
		a.closed(""), slices.Max(a.waits))
}

// TestHandovers hands the leadership over while clients write and read at all nodes. They must not notice.
func TestHandovers(t *testing.T) { harness.Simulated(t, testHandovers) }

func testHandovers(t *harness.T) {
	nodes := t.StartCluster(3)
	a := startApplications(nodes, 9)
	for range harness.Size(5, 10) {
		time.Sleep(100 * time.Millisecond) // for the clients
		lead := harness.Leader(t, nodes)
		nodes[lead].Must("RAFT", "TRANSFER")
		redistest.Eventually(t, "another leader", func() error {
			if harness.Leader(t, nodes) == lead {
				return errors.New("it is the same")
			}
			return nil
		})
	}
	if n := a.closed(""); n > 0 {
		t.Errorf("%d connections were closed", n)
	}
	a.stop(t)
}

// TestKilledLeaders kills the leader several times while clients write and read at all nodes. Only the clients of the killed nodes may
// notice, because their connections are closed.
func TestKilledLeaders(t *testing.T) { harness.Simulated(t, testKilledLeaders) }

func testKilledLeaders(t *harness.T) {
	nodes := t.StartCluster(3)
	a := startApplications(nodes, 9)
	for range harness.Size(2, 4) {
		time.Sleep(100 * time.Millisecond) // for the clients
		killed := nodes[harness.Leader(t, nodes)]
		before := a.closed(killed.Name)
		killed.Kill()
		time.Sleep(500 * time.Millisecond) // for the clients of the other nodes
		if n := a.closed(killed.Name) - before; n > 0 {
			t.Errorf("%d connections to other nodes than %s were closed", n, killed.Name)
		}
		killed.Start().Ready()
	}
	a.stop(t)
}

// workers are clients that wait for jobs, as those of job queues do. After a lost connection they reconnect to the same node, or to the
// next node if that one is down.
type workers struct {
	nodes   []*harness.Node
	end     atomic.Bool
	running sync.WaitGroup

	mu      sync.Mutex
	jobs    map[string]int // how often each job was received
	lost    int            // connections that were closed
	refused []error
}

func startWorkers(nodes []*harness.Node, n int) *workers {
	w := &workers{nodes: nodes, jobs: map[string]int{}}
	for i := range n {
		w.running.Go(func() { w.work(i) })
	}
	return w
}

func (w *workers) work(node int) {
	var c *client.Conn
	for !w.end.Load() {
		if c == nil {
			var err error
			c, err = w.nodes[node%len(w.nodes)].Connect()
			if err != nil {
				node++
				time.Sleep(time.Millisecond)
				continue
			}
		}
		answer, err := c.Do("BLPOP", "jobs", "0.5")
		w.mu.Lock()
		var refusal client.Error
		switch list, _ := answer.([]any); {
		case errors.As(err, &refusal):
			w.refused = append(w.refused, err)
		case err != nil:
			w.lost++
			c.Close()
			c = nil
		case len(list) == 2:
			w.jobs[fmt.Sprint(list[1])]++
		}
		w.mu.Unlock()
	}
	if c != nil {
		c.Close()
	}
}

// await waits until the workers have received n jobs.
func (w *workers) await(t *harness.T, n int) {
	t.Helper()
	redistest.Eventually(t, "all jobs", func() error {
		w.mu.Lock()
		defer w.mu.Unlock()
		if len(w.jobs) < n {
			return fmt.Errorf("%d of %d have been received", len(w.jobs), n)
		}
		return nil
	})
}

// stop ends the workers when they have received n jobs, not counting those that may be missing. The test fails if a job is unexpectedly
// missing or was received twice, or if a worker got an error.
func (w *workers) stop(t *harness.T, n, mayMiss int) {
	t.Helper()
	defer func() {
		for i := range n {
			if job := fmt.Sprint("job", i+1); w.jobs[job] == 0 {
				t.Log("missing:", job)
			}
		}
	}()
	w.await(t, n-mayMiss)
	w.end.Store(true)
	w.running.Wait()
	for job, times := range w.jobs {
		if times > 1 {
			t.Errorf("job %s was received %d times", job, times)
		}
	}
	for i, err := range w.refused {
		if i < 5 {
			t.Errorf("a worker got an error: %v", err)
		}
	}
	t.Logf("%d of %d jobs were received, %d connections were closed", len(w.jobs), n, w.lost)
}

// TestWorkers hands the leadership over, and restarts and kills nodes, while workers wait at all of them.
func TestWorkers(t *testing.T) { harness.Simulated(t, testWorkers) }

func testWorkers(t *harness.T) {
	nodes := t.StartCluster(3)
	w := startWorkers(nodes, 9)
	jobs := 0
	push := func(n int) {
		for range n {
			jobs++
			lead := nodes[harness.Leader(t, nodes)]
			lead.Must("RPUSH", "jobs", fmt.Sprint("job", jobs))
		}
	}
	for range 5 {
		push(20)
		nodes[harness.Leader(t, nodes)].Must("RAFT", "TRANSFER")
		push(20)
	}
	w.mu.Lock()
	if w.lost > 0 {
		t.Errorf("%d connections were closed while the leadership was transferred", w.lost)
	}
	w.mu.Unlock()
	for _, p := range nodes {
		p.Stop()
		p.Start()
		push(20) // while the node starts
		p.Ready()
	}
	for i, p := range nodes {
		w.await(t, jobs) // a job that is on its way to a worker would be lost with the node
		p.Kill()
		time.Sleep(500 * time.Millisecond) // longer than the others need to notice it
		others := slices.Delete(slices.Clone(nodes), i, i+1)
		for range 20 {
			jobs++
			others[0].Must("RPUSH", "jobs", fmt.Sprint("job", jobs))
		}
		p.Start().Ready()
	}
	w.stop(t, jobs, 0)
}

// TestWorkersDuringStops stops nodes in an orderly way while jobs are pushed and workers wait at all nodes. No job may be lost.
func TestWorkersDuringStops(t *testing.T) { harness.Simulated(t, testWorkersDuringStops) }

func testWorkersDuringStops(t *harness.T) {
	nodes := t.StartCluster(3)
	w := startWorkers(nodes, 9)
	jobs := 0
	for i := range 6 {
		p := nodes[i%3]
		other := nodes[(i+1)%3]
		c, err := other.Connect()
		if err != nil {
			t.Fatal(err)
		}
		var pushing sync.WaitGroup
		first := jobs + 1
		jobs += 100
		pushing.Go(func() {
			for n := range 100 {
				if _, err := c.Do("RPUSH", "jobs", fmt.Sprint("job", first+n)); err != nil {
					t.Errorf("RPUSH at %s while %s stops: %v", other.Name, p.Name, err)
				}
				time.Sleep(time.Millisecond)
			}
		})
		time.Sleep(10 * time.Millisecond) // so that the node stops in between
		p.Stop()
		pushing.Wait()
		c.Close()
		p.Start().Ready()
	}
	w.stop(t, jobs, 0)
}
