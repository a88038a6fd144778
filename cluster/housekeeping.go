package cluster

import (
	"fmt"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/periodic"
)

// housekeepingInterval is how often housekeeping checks deadlines.
const housekeepingInterval = 200 * time.Millisecond

// housekeeping is what a group does regularly. It ends proposals that take too long, notices a disk that hangs, requests the status
// of the other nodes, compares their clocks, and finds out whether this node is still a member.
type housekeeping struct {
	group   *group
	level   levelRaiser
	outages outages
	awake   awakeTime
}

// pauseAfter is the gap between two rounds of housekeeping from which on the process counts as having been paused.
const pauseAfter = 10 * housekeepingInterval

// awakeTime says since when the process has run without a pause. A write that spans a pause does not mean that the disk hangs.
type awakeTime struct{ since, last time.Time }

// tick is called in each round of housekeeping.
func (a *awakeTime) tick(now time.Time) {
	if now.Sub(a.last) >= pauseAfter {
		a.since = now
	}
	a.last = now
}

func newHousekeeping(g *group) *housekeeping {
	return &housekeeping{group: g, level: levelRaiser{group: g}, outages: outages{group: g}}
}

// run returns when the group stops.
func (h *housekeeping) run() {
	g := h.group
	timer := time.NewTimer(periodic.UntilNextRun(housekeepingInterval))
	defer timer.Stop()
	var lastStatus time.Time
	for {
		select {
		case <-timer.C:
			timer.Reset(periodic.UntilNextRun(housekeepingInterval))
		case <-g.tasks.Done():
			return
		}
		now := time.Now()
		g.proposer.Expire(now)
		g.snapshotter.notifyIfDue()
		g.members.save(g.tasks.SpawnChild)
		g.transport.CloseStuckPipelines()
		g.claims.noteLeader()
		adaptToRoundTrip(g)
		if g.clockMonitor != nil {
			g.clockMonitor.startIfDue(now)
		}
		h.checkDisk()
		if now.Sub(lastStatus) >= protocol.StatusInterval-housekeepingInterval/2 { // a timer may fire early
			lastStatus = now
			g.peers.requestAll()
			h.outages.check(now)
			h.level.check()
			g.skipper.recheck()
			g.applier.slow.check(now)
			g.stores.Log.TrimCache()
		}
	}
}

// checkDisk stops the node if a write has been hanging for too long while the process was awake.
func (h *housekeeping) checkDisk() {
	g := h.group
	hanging := g.stores.Hanging()
	now := time.Now() // read last, so that tick sees every pause that hanging includes
	h.awake.tick(now)
	if min(hanging, now.Sub(h.awake.since)) > g.options.diskTimeout {
		g.fatal(fmt.Errorf("a write of the log, a term or a vote has been hanging for %v: the disk does not answer",
			hanging.Round(time.Millisecond)))
	}
}
