package simulator

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/redraftdb/redraft/fsm"
)

// Plan is everything that a seed decides before a run begins.
//
// Each plan switches most workloads and faults off. Otherwise every run would be the same mix, in which one feature hides the bugs of
// another, and a fault would rarely strike while the cluster is still recovering from the same fault (Groce et al., Swarm Testing).
type Plan struct {
	Seed uint64

	Nodes       int
	Sharded     bool
	Reshape     bool   // the cluster starts with one group, and is sharded, drained and gathered (unsharded) during the faults
	ClusterMode bool   // every second node redirects its clients
	WAN         bool   // the nodes are far apart, and run with the profile "wan"
	Zones       string // a letter for the availability zone of each node; empty if the nodes have no zones
	Level       uint64
	Settings    map[string]string // parameters of every node
	Backups     bool              // the nodes write backups and an archive

	Latency  time.Duration // the network's one-way latency
	SyncTime time.Duration // the longest sync of a healthy disk
	Capacity int64         // the size of a disk, in bytes
	Clocks   clocks

	Workloads []string // names from the table in workloads()
	Pace      int
	NoExpiry  bool

	Faults []string // names from the table in faults(), in injection order
	Noise  bool     // small faults happen in the background
}

// clocks says how wrong the wall clocks of a run get.
type clocks string

const (
	rightClocks    clocks = "right"
	skewedClocks   clocks = "skewed"         // by a few milliseconds each
	minorityClocks clocks = "wrong-minority" // by hours; no key may expire early
	jumpingClocks  clocks = "jumping"        // any clock may jump; keys may expire at any time
)

// chooser makes the random choices of a plan.
type chooser struct{ *rand.Rand }

func (c chooser) chance(percent int) bool { return c.IntN(100) < percent }

// pick returns one of the given values. A value that is given twice is twice as likely.
func pick[T any](c chooser, values ...T) T { return values[c.IntN(len(values))] }

// chooserFor returns the random choices for one purpose. They are independent of the choices for other purposes, so adding a workload or
// fault to a table changes only the plans that choose it.
func (p *Plan) chooserFor(purpose string) chooser {
	return chooser{rand.New(rand.NewChaCha8(sha256.Sum256(fmt.Append(nil, p.Seed, " ", purpose))))}
}

// NewPlan returns the plan of a seed.
func NewPlan(seed uint64) *Plan {
	p := &Plan{Seed: seed}
	p.chooseCluster(p.chooserFor("cluster"))
	if c := p.chooserFor("zones"); c.chance(4) || seed >= zoneSeeds {
		p.chooseZones(c)
	}
	p.chooseSettings(p.chooserFor("settings"))
	p.chooseWorkloads(p.chooserFor("workloads"))
	p.chooseFaults(p.chooserFor("faults"))
	return p
}

func (p *Plan) chooseCluster(c chooser) {
	p.Nodes = pick(c, 1, 2, 3, 3, 3, 3, 3, 3, 3, 3, 4, 5, 5, 6, 7)
	p.Sharded = c.chance(40)
	p.Reshape = p.Sharded && c.chance(30)
	p.ClusterMode = p.Sharded && c.chance(25)
	p.WAN = c.chance(8)
	p.Level = fsm.NewestLevel
	if c.chance(12) { // start at the feature level of an earlier release
		p.Level = pick[uint64](c, fsm.LevelGroups, fsm.LevelOnce, fsm.LevelOnce)
	}
	p.Latency = pick(c, 100*time.Microsecond, 500*time.Microsecond, 2*time.Millisecond)
	p.SyncTime = pick(c, 0, time.Millisecond, time.Millisecond, 10*time.Millisecond)
	p.Clocks = pick(c, rightClocks, rightClocks, rightClocks, rightClocks, skewedClocks, skewedClocks, minorityClocks, jumpingClocks)
	if p.Clocks == minorityClocks && p.Nodes < 3 {
		p.Clocks = rightClocks
	}
}

func (p *Plan) chooseSettings(c chooser) {
	p.Settings = map[string]string{
		"log-store":        pick(c, "wal", "wal", "wal", "boltdb"),
		"snapshot-entries": pick(c, "30", "100", "100", "300", "1000", onRequest),
	}
	p.Capacity = 192 << 20 // a small disk gets small log segments, which a node reads at every start
	if c.chance(70) {
		p.Settings["repl-backlog-size"] = smallBacklog
	}
	if c.chance(70) {
		p.Settings["max-log-bytes"] = "8mb"
	}
	if p.WAN {
		p.Settings["profile"] = "wan"
	}
	if p.Level == fsm.NewestLevel && c.chance(50) {
		p.Settings["redis-version"] = "8.6"
	}
	p.Backups = c.chance(15)
	if p.Zones != "" && c.chance(40) {
		p.Settings["preferred-leaders"] = pick(c, "a", "b", "c", "a b", "n2")
	}
}

const (
	onRequest    = "1000000" // a value for snapshot-entries that no run reaches, so the count never triggers a snapshot
	smallBacklog = "16kb"
)

func (p *Plan) chooseWorkloads(c chooser) {
	for _, w := range workloads() {
		isDrawn := p.chooserFor("workload " + w.name).chance(w.percent)
		if isDrawn && (w.fits == nil || w.fits(p)) {
			p.Workloads = append(p.Workloads, w.name)
		}
	}
	if p.hasWorkload("flushes") { // it would delete the keys of the others
		p.Workloads = []string{"digests", "flushes", "moves"}
	}
	p.Pace = pick(c, 16, 24, 32, 48) * (2 + len(p.Workloads)) / 6
	p.NoExpiry = c.chance(35) && p.Clocks != minorityClocks
	if p.hasWorkload("bucket") {
		p.Settings["backup-url"] = bucketURL
		p.Settings["backup-interval"] = pick(p.chooserFor("bucket"), "1", "1", "3", "10")
	}
	if p.hasWorkload("large") {
		p.Capacity = 2 << 30
		p.Settings["max-log-bytes"] = "64mb"
	}
}

// chooseFaults switches a few kinds of faults on, and draws the schedule from them.
func (p *Plan) chooseFaults(c chooser) {
	var chosen []fault
	for number := range 1 + c.IntN(4) {
		chosen = append(chosen, p.drawFault(fmt.Sprint("kind ", number)))
	}
	quiet := false
	for number := range 4 + c.IntN(4) {
		f := pick(c, chosen...)
		if f.long && slices.Contains(p.Faults, f.name) {
			f = p.drawFault(fmt.Sprint("substitute ", number))
		}
		if p.Zones != "" && number%2 == 0 {
			f = faultNamed(pick(c, zoneKill, zoneCut))
		}
		p.Faults = append(p.Faults, f.name)
		maps.Copy(p.Settings, f.settings)
		quiet = quiet || f.quiet
	}
	if p.Level < fsm.NewestLevel {
		p.Faults = slices.Insert(p.Faults, c.IntN(len(p.Faults)), upgradeFault)
	}
	p.Noise = c.chance(25) && !quiet
}

// drawFault returns one of the faults that fit the plan, with a probability proportional to its weight. Each fault draws an exponentially
// distributed time with its weight as the rate, and the earliest wins.
func (p *Plan) drawFault(purpose string) (winner fault) {
	earliest := math.Inf(1)
	for _, f := range faults() {
		at := p.chooserFor(purpose+" "+f.name).ExpFloat64() / float64(f.weight)
		if at < earliest && f.fits(p) {
			winner, earliest = f, at
		}
	}
	return winner
}

// includes reports whether the plan has a workload or a fault with the given name.
func (p *Plan) includes(name string) bool {
	return p.hasWorkload(name) || slices.Contains(p.Faults, name)
}

// hasWorkload reports whether a workload is switched on.
func (p *Plan) hasWorkload(workload string) bool { return slices.Contains(p.Workloads, workload) }

// Shape describes the cluster in a few words.
func (p *Plan) Shape() string {
	words := []string{fmt.Sprintf("%d nodes", p.Nodes)}
	if p.Nodes == 1 {
		words[0] = "1 node"
	}
	for _, option := range []struct {
		on   bool
		word string
	}{{p.Zones != "", "zones " + p.Zones}, {p.Sharded, "sharded"}, {p.Reshape, "reshaping"}, {p.ClusterMode, "cluster mode"}, {p.WAN, "wan"}} {
		if option.on {
			words = append(words, option.word)
		}
	}
	return strings.Join(words, ", ")
}

// String describes the whole plan, in several lines.
func (p *Plan) String() string {
	var settings []string
	for _, name := range slices.Sorted(maps.Keys(p.Settings)) {
		settings = append(settings, name+" "+p.Settings[name])
	}
	return fmt.Sprintf("seed %d: %s, feature level %d\n", p.Seed, p.Shape(), p.Level) +
		fmt.Sprintf("settings: %s; backups and archive: %t\n", strings.Join(settings, ", "), p.Backups) +
		fmt.Sprintf("machines: latency %v, syncs up to %v, disks of %d MiB, %s clocks\n", p.Latency, p.SyncTime, p.Capacity>>20, p.Clocks) +
		fmt.Sprintf("workloads: %s; pace %d, short deadlines: %t\n", strings.Join(p.Workloads, ", "), p.Pace, !p.NoExpiry) +
		fmt.Sprintf("faults: %s; noise: %t", strings.Join(p.Faults, ", "), p.Noise)
}
