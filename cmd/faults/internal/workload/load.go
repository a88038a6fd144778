// Package workload provides the clients of the fault tests, and checks what each kind of client has seen.
//
// A [Workload] is one kind of client. A [Load] runs any mix of workloads on one cluster. In a sharded run, they all write to the same few
// slots, so that features interact. Many of them record their commands in one history, which [Load.CheckHistory] checks as a whole.
package workload

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/history"
	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
)

// A Workload is a kind of client. Each value is used for one run.
type Workload interface {
	// Prepare is called before the first fault. It returns errLevel if the cluster is too old for the workload.
	Prepare(l *Load) error
	// Start starts the clients with l.newClient and l.spawn.
	Start(l *Load)
	// Check is called when the clients have stopped, the cluster has recovered, and all short TTLs have run out. It returns the violations.
	Check(l *Load) error
	// String says in a few words what the clients have done.
	String() string
}

// Options describe a Load.
type Options struct {
	// Seed determines all random choices of the clients.
	Seed uint64
	// Workloads are prepared in this order, and checked in reverse order. A Feed has to be first, and Moves last. Appends has to follow
	// Backups and Bucket.
	Workloads []Workload
	// Pace multiplies the pauses of the clients. 0 means 1. At a pace of 1, the clients keep a few CPUs busy.
	Pace int
	// NoExpiry means that no key gets a short TTL. A deposed leader delays its linearizable reads while keys are due to expire, which would
	// hide other bugs in reads.
	NoExpiry bool
	// ClocksSet means that most wall clocks may be wrong, so that keys may expire at any time.
	ClocksSet bool
}

// Load is the set of clients in a run. The goroutine that uses the cluster calls Prepare, Start, Calm, AwaitProgress, Stop, Check and
// CheckHistory, in this order.
type Load struct {
	Options
	History *history.History // nil until Start

	cluster    *testbed.Cluster
	level      int  // the feature level at the start
	tagged     bool // all keys have hash tags; see testbed.BusyTag
	hasIndexes bool // set by Searches
	clients    []*worker
	uncertain  uncertainWrites
	tap        tap
	finals     map[string]string // final values of the keys that only grow

	faulty, running context.Context // cancelled by Calm and by Stop, respectively
	calm, stop      context.CancelFunc
	goroutines      sync.WaitGroup
}

// errLevel is the error of Workload.Prepare if the feature level is too low.
var errLevel = errors.New("the feature level is too low")

// The feature levels that workloads need.
const (
	searchLevel     = 10 // JSON and search
	onceLevel       = 11 // tokens and the change feed
	sameTokensLevel = 12 // all copies remove a token at the same entry
	crossGroupLevel = 12 // transactions across groups
	typesLevel      = 12 // the module types other than JSON and Bloom filters
	orderLevel      = 13 // the pipelines and flushes of plain connections keep their order across groups
)

// needsLevel returns errLevel if the cluster started below a feature level.
func (l *Load) needsLevel(level int) error {
	if l.level < level {
		return errLevel
	}
	return nil
}

// New returns the load for an empty, running cluster.
func New(c *testbed.Cluster, o Options) *Load {
	o.Pace = max(o.Pace, 1)
	return &Load{Options: o, cluster: c, tagged: c.Spread, finals: map[string]string{}}
}

// Prepare prepares the workloads, and drops those for which the cluster is too old.
func (l *Load) Prepare() (err error) {
	l.level, err = l.cluster.FeatureLevel()
	if err != nil {
		return err
	}
	var prepared []Workload
	for _, w := range l.Workloads {
		err := w.Prepare(l)
		switch {
		case err == nil:
			prepared = append(prepared, w)
		case !errors.Is(err, errLevel):
			return err
		}
	}
	l.Workloads = prepared
	return nil
}

// Has reports whether a workload takes part in the run.
func (l *Load) Has(w Workload) bool { return slices.Contains(l.Workloads, w) }

// Start starts all clients.
func (l *Load) Start() {
	l.History = &history.History{Began: time.Now()}
	l.running, l.stop = context.WithCancel(context.Background())
	l.faulty, l.calm = context.WithCancel(l.running)
	for _, w := range l.Workloads {
		w.Start(l)
	}
}

// newClient returns a client that must make progress once the faults are over. Its traffic is recorded in l.tap.
func (l *Load) newClient(role string) *worker {
	c := l.newHistoryClient(role)
	c.nodes = l.tap.nodesFor(c.id, c.nodes)
	return c
}

// Traffic returns what the clients have sent and received, except for the commands in the history.
func (l *Load) Traffic() []testbed.Line { return l.tap.readable() }

// newHistoryClient is like newClient, but without the tap, for a client that adds its commands to the history.
func (l *Load) newHistoryClient(role string) *worker {
	id := len(l.clients)
	c := &worker{id: id, role: role, load: l, rnd: l.newRand(id), nodes: slices.Clone(l.cluster.Nodes)}
	l.clients = append(l.clients, c)
	return c
}

// newRand returns the random number generator of the client with that number. Negative numbers are for other purposes.
func (l *Load) newRand(number int) *rand.Rand { return rand.New(rand.NewPCG(l.Seed, uint64(number))) }

// spawn runs a client on a goroutine that Stop waits for.
func (l *Load) spawn(run func()) { l.goroutines.Go(run) }

// Calm stops the clients that keep the cluster from settling. The others keep running.
func (l *Load) Calm() { l.calm() }

// progressTimeout is how long a client may take for its next successful request in a cluster that has recovered.
const progressTimeout = 30 * time.Second

// AwaitProgress waits until each client has had another successful request. The cluster must have recovered.
func (l *Load) AwaitProgress() error {
	for _, c := range l.clients {
		c.progressed.Store(false)
	}
	return testbed.AwaitFor(progressTimeout, 50*time.Millisecond, "the faults are over", func() error {
		for _, c := range l.clients {
			if !c.progressed.Load() && !c.ended.Load() {
				return fmt.Errorf("client %d (%s) has made no progress for %v", c.id, c.role, progressTimeout)
			}
		}
		return nil
	})
}

// Stop stops all clients, and waits for them.
func (l *Load) Stop() {
	l.stop()
	l.goroutines.Wait()
}

// Acknowledged returns the number of successful requests of all clients so far.
func (l *Load) Acknowledged() (sum int) {
	for _, c := range l.clients {
		sum += int(c.acknowledged.Load())
	}
	return sum
}

// Check reads the final values for the history, and runs each workload's own checks. The cluster must have recovered.
func (l *Load) Check() []error {
	time.Sleep(maxTTL + maxTTL/5 + time.Second) // by then, every TTL has run out
	violations := []error{l.readFinalValues()}
	for _, w := range slices.Backward(l.Workloads) {
		violations = append(violations, w.Check(l))
	}
	return violations
}

// CheckHistory returns the violations in the history. It must be called after Check, and outside simulated time, because its timeout needs
// the real clock. It does not need the cluster.
func (l *Load) CheckHistory() []string { return l.History.Check(l.finals, l.ClocksSet) }
