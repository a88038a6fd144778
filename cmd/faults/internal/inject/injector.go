// Package inject implements the faults that clusters of processes and simulated clusters share.
//
// A [Fault] is a short story: it harms some nodes, waits, and undoes the harm. Some faults are random, and others play a schedule that
// random faults rarely produce. An [Injector] plays them one after the other.
package inject

import (
	"cmp"
	"errors"
	"iter"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
)

// A Fault disturbs a cluster for a while. When it returns, all nodes run, and the network works.
type Fault func(*Injector)

// OneOf returns a fault that picks one of the given faults at random.
func OneOf(faults ...Fault) Fault {
	return func(i *Injector) { faults[i.Rand.IntN(len(faults))](i) }
}

// Options describe an Injector.
type Options struct {
	// Seed determines the choices of each fault. Which nodes they affect also depends on which node leads.
	Seed uint64
	// Duration is the time after which the injector stops, even if faults remain; 0 for no limit.
	Duration time.Duration
	// Stretch multiplies how long faults last, for nodes with long timeouts. 0 means 1.
	Stretch int
	// Holds makes movers wait before the steps of a slot move, for DisturbStep, RestoreWhilePaused and ReplaceDead. It may be nil in runs
	// without these faults.
	Holds Holds
}

// Tally says what the faults of a run have achieved.
type Tally struct {
	Faults        int            // not counting skipped faults
	Steps         map[string]int // the number of faults at each step of a move
	Replays       int            // groups whose digests Replay has compared
	Probes        int            // reads sent to a deposed leader after its successor has acknowledged a write
	Abandoned     int            // writes whose clients have given up; see AbandonWrites
	Replaced      int            // nodes that ReplaceInTurn has replaced
	LateSnapshots int            // how often, in DelaySnapshot, a commit depended on the node with the late snapshot
}

// Injector injects faults into a cluster, and records what it does in the cluster's journal.
type Injector struct {
	*testbed.Cluster
	Dice  // seeded again for each fault
	Tally Tally

	options   Options
	until     time.Time
	skipped   bool     // the current fault has done nothing
	abandoned []string // the keys of writes that must never be applied

	err        error // why a fault could not be injected
	violations error // violations that the faults have found so far
}

// New returns an injector for a cluster.
func New(c *testbed.Cluster, o Options) *Injector {
	o.Stretch = max(o.Stretch, 1)
	return &Injector{Cluster: c, options: o, Tally: Tally{Steps: map[string]int{}}}
}

// Run injects faults until there are no more, the time is over, or a node has done something wrong. It returns an error if a fault could
// not be injected.
func (i *Injector) Run(faults iter.Seq[Fault]) error {
	const forever = 1000 * time.Hour
	i.until = time.Now().Add(cmp.Or(i.options.Duration, forever))
	number := uint64(0)
	for fault := range faults {
		number++
		i.Rand = rand.New(rand.NewPCG(i.options.Seed, number)) // so that one fault's draws do not affect the next fault
		i.Wait(i.Between(300*time.Millisecond, 2*time.Second))
		if i.err != nil || i.violations != nil || i.Failure() != nil || i.isOver() {
			break
		}
		i.skipped = false
		fault(i)
		if !i.skipped {
			i.Tally.Faults++
		}
	}
	return i.err
}

// Violations returns what the nodes did wrong while faults were injected.
func (i *Injector) Violations() error { return i.violations }

// Note records an action.
func (i *Injector) Note(format string, args ...any) { i.Journal.Note(format, args...) }

// Skip records why the current fault found no opportunity to do harm. The fault does not count.
func (i *Injector) Skip(reason string) {
	i.Note("skipped: %s", reason)
	i.skipped = true
}

// Fail records an error that has prevented a fault, and ends the run. It ignores nil.
func (i *Injector) Fail(err error) { i.err = errors.Join(i.err, err) }

// RecordViolation records an error as a violation by the cluster, and ends the run. It ignores nil.
func (i *Injector) RecordViolation(err error) { i.violations = errors.Join(i.violations, err) }

func (i *Injector) isOver() bool { return !time.Now().Before(i.until) }

// Wait sleeps for d times Options.Stretch, but not beyond the end of the run.
func (i *Injector) Wait(d time.Duration) {
	time.Sleep(min(d*time.Duration(i.options.Stretch), time.Until(i.until)))
}

// Minority returns random nodes for a fault: usually the leader, with or without followers. With three or more nodes, the others are always
// a majority, so that one of them can lead. A data group may still lose its majority.
func (i *Injector) Minority() []*testbed.Node {
	nodes := i.Others(nil)
	count := 1 + i.Rand.IntN(max(1, (len(nodes)-1)/2))
	includeLeader := i.Chance(65)
	if at := slices.Index(nodes, i.preferredVictim()); at >= 0 && includeLeader {
		nodes[0], nodes[at] = nodes[at], nodes[0]
	}
	return nodes[:count]
}

// Others returns all nodes except n, which may be nil, in random order.
func (i *Injector) Others(n *testbed.Node) (list []*testbed.Node) {
	for _, at := range i.Rand.Perm(len(i.Nodes)) {
		if i.Nodes[at] != n {
			list = append(list, i.Nodes[at])
		}
	}
	return list
}

// Rest returns the IDs of all nodes except the given ones.
func (i *Injector) Rest(excluded []*testbed.Node) (ids []string) {
	for _, n := range i.Nodes {
		if !slices.Contains(excluded, n) {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// links returns the network as Links, for faults that need proxies or a simulated network instead of real TCP.
func (i *Injector) links() testbed.Links { return i.Network.(testbed.Links) }
