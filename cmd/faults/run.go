package faults

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/internal/inject"
	"github.com/redraftdb/redraft/cmd/faults/internal/scenario"
	"github.com/redraftdb/redraft/cmd/faults/internal/workload"
)

// Run is one run of a series. Its seed and number determine its kind, the size of the cluster, its settings, and all random
// choices of the injector and the clients.
type Run struct {
	Bin      string // path of the program
	Kind     Kind
	Seed     uint64
	Number   int
	Duration time.Duration // how long faults are injected

	oldBin string // path of an older program for some of the nodes; empty for none

	size     int  // the number of nodes
	smallLog bool // snapshots are taken often, and the log is short
	boltdb   bool
	// ballast is the number of additional keys in a run with small logs. They make a snapshot take longer.
	ballast  int
	noExpiry bool // see workload.Options
	// clusterMode means that some nodes of a sharded cluster redirect their clients.
	clusterMode bool

	cluster  *cluster
	scenario *scenario.Run // nil until the cluster runs

	// The workloads that have to do enough for the run to count.
	registers workload.Registers
	searches  workload.Searches
	tokens    workload.Tokens
	moves     workload.Moves
}

// NewRun returns the run with the given number in the series of a seed. The first runs of a series go through all kinds with three nodes
// and short logs, the next with five. Sharded runs have three, five and six nodes in turn.
func NewRun(kinds []Kind, seed uint64, number int, duration time.Duration) *Run {
	turn := number / len(kinds)
	r := &Run{Seed: seed, Number: number, Kind: kinds[number%len(kinds)], Duration: duration,
		size: 3 + 2*(turn%2), smallLog: turn/2%2 == 0, boltdb: turn%3 == 1}
	rnd := r.newRand(255)
	r.noExpiry = rnd.IntN(2) == 0
	r.ballast = []int{0, 0, 0, 20_000}[rnd.IntN(4)]
	if r.Kind.lateSnapshot {
		r.ballast = 0 // the fault waits for a snapshot to time out, and the timeout grows with the snapshot's size
	}
	if r.Kind.spread {
		r.size = []int{3, 5, 6}[(number%len(kinds)+turn)%3]
		r.clusterMode = rnd.IntN(3) == 0 && r.ballast == 0 // not with ballast, whose script writes to many slots
	}
	return r
}

// newRand returns the run's random number generator for one purpose. Each purpose has its own number, below 256.
func (r *Run) newRand(purpose uint64) *rand.Rand {
	return rand.New(rand.NewPCG(r.Seed, uint64(r.Number)<<8+purpose))
}

// Name returns the run's number, kind and size.
func (r *Run) Name() string { return fmt.Sprintf("%03d-%s-%d", r.Number, r.Kind.Name, r.size) }

// options returns the nodes' flags and disks.
func (r *Run) options() clusterOptions {
	o := clusterOptions{bin: r.Bin, size: r.size, tcp: r.Kind.tcp, disk: r.Kind.disk, power: r.Kind.power, spread: r.Kind.spread,
		old: r.oldBin, args: []string{"--enable-debug-command", "yes"}}
	if r.Kind.spread {
		o.clusterMode = r.clusterMode
		o.args = append(o.args, "--loglevel", "debug")
	}
	if r.Kind.small() {
		rnd := r.newRand(254)
		entries := r.Kind.snapshots[rnd.IntN(len(r.Kind.snapshots))]
		o.args = append(o.args, "--snapshot-entries", entries, "--repl-backlog-size", "16kb", "--loglevel", "debug")
		o.rate = []string{"", "100mbit", "20mbit"}[rnd.IntN(3)]
	} else if r.smallLog {
		o.args = append(o.args, "--snapshot-entries", "200")
	}
	if r.oldBin == "" && (r.Seed+uint64(r.Number))%2 == 0 {
		o.args = append(o.args, "--redis-version", "8.6")
	}
	if r.boltdb && (r.Kind.power || !r.Kind.small()) {
		o.args = append(o.args, "--log-store", "boltdb")
	}
	return o
}

// workloads returns the clients of the run.
func (r *Run) workloads() (list []workload.Workload) {
	var feed *workload.Feed
	if r.cluster.redis != nil {
		feed = &workload.Feed{Target: r.cluster.redis, KeepBytes: 128 << 20, LatestStart: r.Duration / 2}
		feed.Flushes = !r.Kind.small() && r.Kind.disk == "" // not with small logs or disks: a flush keeps files for undo
		if r.Kind.disk != "" {
			feed.KeepBytes = 32 << 20
		}
		list = append(list, feed)
	}
	list = append(list, &r.tokens, &r.searches, &r.registers, new(workload.Pipelines), new(workload.Queue), new(workload.PubSub),
		new(workload.Types))
	if r.Kind.small() {
		list = append(list, &workload.Filler{Clients: 4, Bytes: 4096, Pause: time.Microsecond, Feed: feed, Keys: r.ballast})
	}
	if r.Kind.large > 0 {
		list = append(list, &workload.Filler{Clients: 1, Bytes: r.Kind.large, Pause: 40 * time.Millisecond, Feed: feed})
	}
	if r.Kind.spread {
		r.moves = workload.Moves{Reshape: r.Kind.reshape, LargeSlots: true}
		list = append(list, &r.moves)
	}
	return list
}

// Play starts the cluster, runs clients while faults are injected, waits until all nodes have recovered, and checks the results.
// An error means that the run was not possible, for instance for lack of permission (os.ErrPermission). Violations returns what
// went wrong. The caller must call Close.
func (r *Run) Play() (err error) {
	rnd := r.newRand(0)
	r.cluster, err = newCluster(rnd, r.options())
	if err != nil {
		return err
	}
	if err := r.cluster.startRedis(); err != nil {
		return err
	}
	r.scenario = scenario.New(&r.cluster.Cluster,
		workload.Options{Seed: rnd.Uint64(), Workloads: r.workloads(), NoExpiry: r.noExpiry, ClocksSet: r.Kind.clocks},
		inject.Options{Seed: rnd.Uint64(), Duration: r.Duration, Holds: fileHolds{r.cluster}})
	err = r.scenario.Play(func(yield func(inject.Fault) bool) {
		for yield(r.Kind.fault) {
		}
	})
	r.scenario.CheckHistory()
	return err
}

// Close stops the nodes and removes their files.
func (r *Run) Close() error {
	if r.cluster == nil {
		return errors.New("the run has not begun")
	}
	return r.cluster.close()
}
