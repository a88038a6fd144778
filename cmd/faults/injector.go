package faults

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/node"
)

// injector injects faults into a cluster, one after the other, and records what it does. rnd determines the faults and how long
// they last. Which nodes they affect also depends on which node leads.
type injector struct {
	*cluster
	rnd   *rand.Rand
	until time.Time

	notes []timelineEvent
	count int   // of faults
	err   error // why a fault could not be injected

	stepped  map[string]int // the number of faults at each step of a move
	nextStep int            // see holdNext

	abandoned []string      // the keys of writes that must never be applied; see abandonWrites
	outage    time.Duration // for how long abandonWrites has kept a majority down; this time does not count for the rate
	replaced  int           // the number of nodes that replaceInTurn has replaced

	lateSnapshots int // how often delaySnapshot has got a commit that depends on the node with the late snapshot

	cloned cloneCounts

	violations error // what nodes did wrong in the meantime; it ends the run
}

// run injects faults of a kind until the time is over, or until a node exits that must not. It returns an error if a fault could
// not be injected.
func (i *injector) run(kind Kind) error {
	for {
		i.wait(i.between(300*time.Millisecond, 2*time.Second))
		for _, n := range i.nodes {
			if n.Failure() != nil {
				return i.err
			}
		}
		if i.err != nil || i.violations != nil || !time.Now().Before(i.until) {
			return i.err
		}
		kind.inject(i)
		i.count++
	}
}

// note records an action of the injector.
func (i *injector) note(format string, args ...any) {
	i.notes = append(i.notes, timelineEvent{at: time.Now(), what: fmt.Sprintf(format, args...)})
}

// recordError records an error that prevented a fault. Such an error ends the run.
func (i *injector) recordError(err error) { i.err = errors.Join(i.err, err) }

// wait sleeps for d, but not beyond the end of the run.
func (i *injector) wait(d time.Duration) { time.Sleep(min(d, time.Until(i.until))) }

// between returns a random duration from least to most.
func (i *injector) between(least, most time.Duration) time.Duration {
	return least + time.Duration(i.rnd.Int64N(int64(most-least)))
}

// chance returns true with a probability of p percent.
func (i *injector) chance(p int) bool { return i.rnd.IntN(100) < p }

// faultDuration returns the random duration of a pause or a partition: 0.2 to 10 s, mostly up to 3 s.
func (i *injector) faultDuration() time.Duration {
	if i.chance(80) {
		return i.between(200*time.Millisecond, 3*time.Second)
	}
	return i.between(3*time.Second, 10*time.Second)
}

// minority returns random nodes for a fault: mostly the leader, with or without followers. The other nodes are always a majority,
// so that one of them can lead. A data group may be without a majority meanwhile.
func (i *injector) minority() []*node.Node {
	order := i.rnd.Perm(len(i.nodes))
	count := 1 + i.rnd.IntN((len(i.nodes)-1)/2)
	leads, wanted := i.aim(), i.chance(65)
	var list []*node.Node
	if leads != nil && wanted {
		list = append(list, leads)
	}
	for _, at := range order {
		if n := i.nodes[at]; len(list) < count && (n != leads || !wanted) {
			list = append(list, n)
		}
	}
	return list
}

// rest returns the ids of all nodes except some.
func (i *injector) rest(some []*node.Node) []string {
	var list []string
	for _, n := range i.nodes {
		in := false
		for _, v := range some {
			in = in || n == v
		}
		if !in {
			list = append(list, n.ID)
		}
	}
	return list
}

func ids(nodes []*node.Node) []string {
	var list []string
	for _, n := range nodes {
		list = append(list, n.ID)
	}
	return list
}
