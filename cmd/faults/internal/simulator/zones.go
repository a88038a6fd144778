package simulator

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/internal/inject"
	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
	"github.com/redraftdb/redraft/cmd/faults/network"
	"github.com/redraftdb/redraft/fsm"
)

// This file has the runs whose nodes are in three availability zones. Every second fault of such a run takes a whole zone away, and checks
// that the other zones serve every slot meanwhile.

const (
	// zoneSeeds is the first of the seeds whose plans always have zones. Only a few of the lower seeds do.
	zoneSeeds = 1_000_000_000

	zoneNames     = "abc"
	zoneParameter = "availability-zone"

	// The names of the faults.
	zoneKill = "zone-kill"
	zoneCut  = "zone-cut"

	// failoverTime is how long after the loss of a zone all slots must be available. The profile "wan" gets three times as long.
	failoverTime = 10 * time.Second
)

func hasZones(p *Plan) bool { return p.Zones != "" }

// chooseZones replaces the cluster of a plan with one that can survive the loss of any of its three zones.
func (p *Plan) chooseZones(c chooser) {
	p.Sharded = c.chance(75)
	p.Nodes = pick(c, 3, 5, 5, 6, 7) // four voters in three zones cannot survive the loss of each
	if p.Sharded {
		p.Nodes = pick(c, 3, 4, 4, 5, 5, 6, 6, 6, 7)
	}
	p.Reshape = false
	p.ClusterMode = p.Sharded && c.chance(25)
	p.Level = fsm.NewestLevel
	if p.Clocks == minorityClocks { // without a zone, the wrong clocks may be a majority
		p.Clocks = rightClocks
	}
	for !p.zonesSuit() {
		p.Zones = ""
		for range p.Nodes {
			p.Zones += string(zoneNames[c.IntN(len(zoneNames))])
		}
	}
}

// zonesSuit reports whether p.Zones is a layout for a run.
func (p *Plan) zonesSuit() bool {
	for _, zone := range zoneNames {
		size := strings.Count(p.Zones, string(zone))
		if size == 0 || (!p.Sharded && 2*size >= p.Nodes) {
			return false
		}
	}
	return p.Zones[0] != p.Zones[2] // these nodes are never in cluster mode, and checkSlots needs one such node
}

// rootVoters returns the value for testbed.Cluster.RootVoters. If two zones have only one node each, so do the voters of the third.
func (p *Plan) rootVoters() int {
	for _, zone := range zoneNames {
		if hasZones(p) && strings.Count(p.Zones, string(zone)) == p.Nodes-2 {
			return len(zoneNames)
		}
	}
	return 0
}

func zoneOf(n *testbed.Node) string { return machineOf(n).settings[zoneParameter] }

// killZone kills all nodes of a zone at once, or cuts their power.
func (w *world) killZone(i *inject.Injector) {
	w.loseZone(i, func(victims []*testbed.Node) (end func()) {
		losePower := i.Chance(50)
		i.Note("kill %v; with a power failure: %t", testbed.IDs(victims), losePower)
		for _, n := range victims {
			n.Suspend() // suspend them all first, so that they stop at the same moment
		}
		for _, n := range victims {
			if losePower {
				i.Fail(n.LosePower(i.Rand))
			} else {
				n.Kill()
				n.Resume()
			}
		}
		return func() {
			for _, n := range victims {
				i.Fail(n.Start())
			}
		}
	})
}

// cutZone cuts a zone off from the others. Its nodes still reach each other, and their clients.
func (w *world) cutZone(i *inject.Injector) {
	w.loseZone(i, func(victims []*testbed.Node) (end func()) {
		inside, outside := testbed.IDs(victims), i.Rest(victims)
		i.Note("cut off %v", inside)
		i.Fail(i.Network.Drop(inside, outside, network.Cut()))
		i.Fail(i.Network.Drop(outside, inside, network.Cut()))
		return func() { i.Fail(i.Network.Heal()) }
	})
}

// loseZone lets harm take the nodes of a random zone away, and checks that all slots become available without them.
func (w *world) loseZone(i *inject.Injector, harm func(victims []*testbed.Node) (end func())) {
	if err := w.awaitPlaced(); err != nil {
		i.RecordViolation(err)
		return
	}
	zone := string(zoneNames[i.Rand.IntN(len(zoneNames))])
	victims := slices.DeleteFunc(i.Others(nil), func(n *testbed.Node) bool { return zoneOf(n) != zone })
	witnesses := slices.DeleteFunc(i.Others(nil), func(n *testbed.Node) bool { return zoneOf(n) == zone || n.Redirects })
	i.Note("zone %s is lost", zone)
	end := harm(victims)

	limit := failoverTime
	if w.plan.WAN {
		limit *= 3
	}
	began := time.Now()
	description := fmt.Sprintf("without zone %s, %s does not serve all slots", zone, witnesses[0].ID)
	err := testbed.AwaitFor(limit, 200*time.Millisecond, description, func() error { return checkSlots(witnesses[0], limit) })
	if took := time.Since(began); err == nil && took > limit {
		err = fmt.Errorf("%s for %v", description, took)
	}
	i.RecordViolation(err)
	if err == nil {
		i.Note("all slots are available after %v", time.Since(began))
		w.paths.add(pathZoneLost)
		i.Wait(i.FaultDuration())
	}
	i.Note("zone %s is back", zone)
	end()
}

// awaitPlaced waits until the cluster has recovered from earlier faults, and no zone has half of the voters of any group. After an outage,
// group 0 first has to give the votes back.
func (w *world) awaitPlaced() error {
	if err := w.awaitWhole(); err != nil || !w.Spread {
		return err
	}
	return testbed.AwaitFor(testbed.Timeout, 200*time.Millisecond, "a group depends on one zone", func() error {
		groups, copies, err := w.Copies(false)
		for at, g := range groups {
			for _, groupCopy := range copies[at] {
				if zone := w.criticalZone(groupCopy.Voters); zone != "" {
					return fmt.Errorf("group %d has the voters %v, and needs zone %s", g.Number, groupCopy.Voters, zone)
				}
			}
		}
		return err
	})
}

// criticalZone returns a zone that has at least half of the voters, which are named by their addresses, or "".
func (w *world) criticalZone(voters []string) string {
	sizes := map[string]int{}
	for _, addr := range voters {
		zone := zoneOf(w.Named(addr))
		sizes[zone]++
		if 2*sizes[zone] >= len(voters) {
			return zone
		}
	}
	return ""
}

// checkSlots returns nil if a node executes a linearizable read and a write in every slot, and a write in group 0. The keys do not exist, so
// nothing changes.
func checkSlots(n *testbed.Node, timeout time.Duration) error {
	conn, err := n.Connect(timeout)
	if err != nil {
		return err
	}
	defer conn.Close()
	keys := absentKeys()
	for _, words := range [][]string{{"RAFT", "CONSISTENCY", "linearizable"}, append([]string{"EXISTS"}, keys...),
		append([]string{"DEL"}, keys...), {"SELECT", "1"}, {"DEL", keys[0]}} {
		if _, err := conn.Do(words...); err != nil {
			return fmt.Errorf("%s: %w", words[0], err)
		}
	}
	return nil
}

// absentKeys returns a key in each slot that no workload uses.
func absentKeys() []string {
	keys := make([]string, testbed.SlotCount)
	for number, missing := 0, len(keys); missing > 0; number++ {
		key := "?" + strconv.Itoa(number)
		if slot := testbed.SlotOf(key); keys[slot] == "" {
			keys[slot] = key
			missing--
		}
	}
	return keys
}
