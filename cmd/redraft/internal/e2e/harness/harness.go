// Package harness runs whole nodes for the black-box tests in the packages beside it.
//
// A test says what it needs, and gets a [T], from which it takes nodes, ports and connections:
//
//	func TestFailover(t *testing.T) { harness.Simulated(t, testFailover) }
//
//	func testFailover(t *harness.T) {
//		nodes := t.StartCluster(3)
//		nodes[harness.Leader(t, nodes)].Kill()
//		…
//	}
//
// Use [Simulated] if possible, otherwise [Loopback], and [Processes] as a last resort. Each runs the test in parallel with others. Nodes
// take the same arguments in all three modes, and with REDRAFT_PROCESSES=1 they run as processes in all three. A test that runs in real
// time fails unless it shows that it needs real time: see [T.NeedsRealTime].
package harness

import (
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redraftdb/redraft/cluster/memnet"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cmdline"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// T is a test, with the network and the environment of its nodes.
type T struct {
	*testing.T
	embedded   bool         // nodes run in the process of the test
	simulation *simulation  // nil in real time
	env        []string     // extra environment variables for the nodes and programs that the test starts
	subtest    *subtest     // nil unless this is a subtest in simulated time
	justified  *atomic.Bool // the test or a subtest has shown that it needs real time; nil if it does not have to
}

// simulation is what the nodes and clients of one synctest bubble share.
type simulation struct {
	network       *memnet.Network
	nextPort      int
	ranSubcommand atomic.Bool
	infoSections  sync.Map // the section of INFO, by field; see Node.InfoField
}

// awaitLeftovers waits for goroutines that would have ended with the process of a subcommand. After many failures to connect, a pool of
// go-redis probes the server once a second, and notices only then that it is closed.
func (s *simulation) awaitLeftovers() {
	if s.ranSubcommand.Load() {
		time.Sleep(time.Second)
	}
}

// subtest emulates testing.T.Run, which synctest does not allow.
type subtest struct {
	name     string
	cleanups []func()
}

// Simulated runs a test under testing/synctest. Its nodes are in this process, on an in-memory network. Waiting costs no time, and the load
// of the machine causes no timeout. Subcommands run in this process too. Other programs cannot reach the nodes, and all goroutines of the
// test must end with it.
func Simulated(t *testing.T, test func(*T)) {
	if onlyProcesses() {
		t.Parallel()
		test(&T{T: t, env: defaultEnv()})
		return
	}
	AlwaysSimulated(t, test)
}

// AlwaysSimulated is like Simulated, but ignores REDRAFT_PROCESSES. That is for tests that call [Node.Stall], or depend on exact timing.
func AlwaysSimulated(t *testing.T, test func(*T)) {
	t.Parallel()
	endTurn := awaitTurn()
	defer endTurn()
	SimulatedAlone(t, test)
}

// awaitTurn waits until the caller may keep the CPUs busy, by acquiring simulationTurns. The returned function releases the semaphore.
func awaitTurn() (end func()) {
	turns := simulationTurns()
	turns <- struct{}{}
	return func() { <-turns }
}

// simulationTurns is a semaphore that limits how many simulations run at once. A simulation never waits in real time, and its
// nodes keep more than one CPU busy. More simulations would therefore not finish sooner; they would compete for the caches, and
// need more memory.
var simulationTurns = sync.OnceValue(func() chan struct{} { return make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2)) })

// SimulatedAlone is like AlwaysSimulated, but no other test of the package runs at the same time. That is for tests that measure the heap.
func SimulatedAlone(t *testing.T, test func(*T)) {
	prepareHeap()
	now := time.Now()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(now)) // a bubble starts in the year 2000, long before the timestamps of files
		s := &simulation{network: memnet.New(), nextPort: firstSimulatedPort}
		t.Cleanup(s.awaitLeftovers)
		test(&T{T: t, embedded: true, simulation: s, env: defaultEnv()})
	})
}

// prepareHeap makes page faults rarer. Each test builds a cluster and drops it, so the runtime would get its memory in small pages, return
// it, and get it again. The result is a ballast, which is never touched, and makes the runtime keep more free memory.
var prepareHeap = sync.OnceValue(func() []byte {
	if RaceDetector { // it needs several times the memory
		return nil
	}
	ballast := make([]byte, 64<<20)
	redistest.UseHugePages(512)
	return ballast
})

// Loopback runs a test in real time. Its nodes are in this process, and use TCP, so that other programs reach them.
func Loopback(t *testing.T, test func(*T)) {
	t.Parallel()
	if runtime.GOMAXPROCS(0) == 1 { // a simulation would starve the nodes, and cause elections
		endTurn := awaitTurn()
		defer endTurn()
	}
	inRealTime(t, !onlyProcesses(), test)
}

// Processes runs a test whose nodes are processes. That is for signals, limits and everything else that belongs to a process.
func Processes(t *testing.T, test func(*T)) {
	t.Parallel()
	Alone(t, test)
}

// Alone is like Processes, but no other test of the package runs at the same time. That is for clients that measure latencies.
func Alone(t *testing.T, test func(*T)) { inRealTime(t, false, test) }

// inRealTime runs a test, and fails it if it could have run in simulated time.
func inRealTime(t *testing.T, embedded bool, test func(*T)) {
	justified := new(atomic.Bool)
	t.Cleanup(func() { // this runs after parallel subtests
		if !justified.Load() && !t.Failed() && !t.Skipped() {
			t.Error("the test has needed no other program and no process: use harness.Simulated, or give the reason with T.NeedsRealTime")
		}
	})
	test(&T{T: t, embedded: embedded, env: defaultEnv(), justified: justified})
}

// NeedsRealTime states why a test cannot run in simulated time. The harness calls it for a test that requires or starts a program other
// than redraft, suspends a process, or asks for the id of a process.
func (t *T) NeedsRealTime(reason string) {
	t.Helper()
	if t.justified == nil {
		return
	}
	alreadyJustified := t.justified.Swap(true)
	if !alreadyJustified {
		t.Log("in real time for", reason)
	}
}

func onlyProcesses() bool { return os.Getenv("REDRAFT_PROCESSES") == "1" }

// defaultEnv returns the environment variables that let a new node create its cluster without waiting. AsInProduction undoes that.
func defaultEnv() []string {
	if _, set := os.LookupEnv(cmdline.FirstWaitVariable); set {
		return nil
	}
	return []string{cmdline.FirstWaitVariable + "=0s"}
}

// Setenv sets a variable for the nodes and programs that the test starts from now on. Other tests do not see it.
func (t *T) Setenv(name, value string) { t.env = append(slices.Clip(t.env), name+"="+value) }

// Run runs a subtest. In simulated time, the subtest has its own name and cleanups, but Fatal and Skip end the whole test, and it cannot be
// parallel.
func (t *T) Run(name string, test func(*T)) bool {
	sub := *t
	if t.simulation == nil {
		return t.T.Run(name, func(t *testing.T) {
			sub.T = t
			test(&sub)
		})
	}
	sub.subtest = &subtest{name: t.Name() + "/" + strings.ReplaceAll(name, " ", "-")}
	defer func() {
		for _, cleanup := range slices.Backward(sub.subtest.cleanups) {
			cleanup()
		}
	}()
	t.Log("part", sub.Name())
	test(&sub)
	return !t.Failed()
}

// Name returns the name of the test or subtest.
func (t *T) Name() string {
	if t.subtest != nil {
		return t.subtest.name
	}
	return t.T.Name()
}

// Cleanup registers a function to be called at the end of the test or subtest.
func (t *T) Cleanup(f func()) {
	if t.subtest != nil {
		t.subtest.cleanups = append(t.subtest.cleanups, f)
		return
	}
	t.T.Cleanup(f)
}
