package cluster

import (
	"fmt"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/raftstate"
	"github.com/redraftdb/redraft/cluster/internal/tasks"
	"github.com/redraftdb/redraft/cluster/periodic"
)

// housekeepingInterval is how often housekeeping checks deadlines.
const housekeepingInterval = 200 * time.Millisecond

// housekeeping runs a group's periodic tasks on one goroutine, and stops the node if its disk hangs.
type housekeeping struct {
	tasks       *tasks.Set
	stores      *raftstate.Stores
	diskTimeout time.Duration // how long a write may hang
	fatal       func(error)

	eachRound  func(now time.Time) // called every housekeepingInterval
	eachSecond func(now time.Time) // called every protocol.StatusInterval

	awake awakeTime
}

// pauseAfter is the smallest gap between two rounds of housekeeping that counts as a pause of the process.
const pauseAfter = 10 * housekeepingInterval

// awakeTime tracks how long the process has run without being paused. A write that spans a pause does not mean that the disk hangs.
type awakeTime struct{ since, last time.Time }

// tick is called in each round of housekeeping.
func (a *awakeTime) tick(now time.Time) {
	if now.Sub(a.last) >= pauseAfter {
		a.since = now
	}
	a.last = now
}

// run returns when the group stops.
func (h *housekeeping) run() {
	timer := time.NewTimer(periodic.UntilNextRun(housekeepingInterval))
	defer timer.Stop()
	var lastStatus time.Time
	for {
		select {
		case <-timer.C:
			timer.Reset(periodic.UntilNextRun(housekeepingInterval))
		case <-h.tasks.Done():
			return
		}
		now := time.Now()
		h.eachRound(now)
		h.checkDisk()
		if now.Sub(lastStatus) >= protocol.StatusInterval-housekeepingInterval/2 { // a timer may fire early
			lastStatus = now
			h.eachSecond(now)
		}
	}
}

// checkDisk stops the node if a write has been hanging for too long while the process was awake.
func (h *housekeeping) checkDisk() {
	hanging := h.stores.Hanging()
	now := time.Now() // read last, so that tick sees every pause that hanging includes
	h.awake.tick(now)
	if min(hanging, now.Sub(h.awake.since)) > h.diskTimeout {
		h.fatal(fmt.Errorf("a write of the log, a term or a vote has been hanging for %v: the disk does not answer",
			hanging.Round(time.Millisecond)))
	}
}
