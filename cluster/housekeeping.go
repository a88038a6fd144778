package cluster

import (
	"fmt"
	"time"

	"github.com/redraftdb/redraft/cluster/periodic"
)

const (
	// housekeepingInterval is how often housekeeping checks deadlines.
	housekeepingInterval = 200 * time.Millisecond
	// statusInterval is how often the leader requests the status of the other members. A node without a leader does so as well,
	// to find out whether it is still a member.
	statusInterval = time.Second
)

// housekeeping is what a group does regularly. It ends proposals that take too long, notices a disk that hangs, requests the status
// of the other nodes, compares their clocks, and finds out whether this node is still a member. Without a leader, it looks for
// members that have moved.
type housekeeping struct {
	group   *group
	level   levelRaiser
	search  memberSearch
	outages outages
}

func newHousekeeping(g *group) *housekeeping {
	return &housekeeping{group: g, level: levelRaiser{group: g}, search: memberSearch{group: g}, outages: outages{group: g}}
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
		case <-g.ctx.Done():
			return
		}
		now := time.Now()
		g.proposer.Expire(now)
		g.snapshotter.notifyIfDue()
		g.members.save(g.spawnChild)
		g.transport.CloseStuckPipelines()
		adaptToRoundTrip(g)
		if g.clockMonitor != nil {
			g.clockMonitor.startIfDue(now)
		}
		if d := g.stores.hanging(); d > g.options.diskTimeout {
			g.fatal(fmt.Errorf("a write of the log, a term or a vote has been hanging for %v: the disk does not answer",
				d.Round(time.Millisecond)))
		}
		if now.Sub(lastStatus) >= statusInterval-housekeepingInterval/2 { // a timer may fire early
			lastStatus = now
			g.peers.requestAll()
			h.search.startIfNeeded()
			h.outages.check(now)
			h.level.check()
			g.skipper.recheck()
			g.applier.slow.check(now)
			g.logs.TrimCache()
		}
	}
}
