package server

import (
	"runtime"
	"time"

	"github.com/redraftdb/redraft/server/stats"
)

const (
	// tickEvery is the interval of the periodic work, as with the default hz of Redis.
	tickEvery = 100 * time.Millisecond
	// idleTickEvery is the interval while doPeriodicWork reports that the server is not busy, or the work is paused. Waking up is
	// most of what an idle node costs.
	idleTickEvery = 200 * time.Millisecond
)

// tickState is what one run of the periodic work keeps for the next one.
type tickState struct {
	lastSecond        int64 // the Unix time of the last run of the work that is done once a second
	ticksSinceRemoval int   // see noteRemoval
	checkedRDBVersion bool  // see checkRDBVersion
}

// tick updates the coarse clock and does the periodic work, until the server closes.
func (s *Server) tick() {
	timer := time.NewTimer(tickEvery)
	defer timer.Stop()
	var state tickState
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-timer.C:
		}
		now := time.Now()
		s.now.Store(now.UnixMilli())
		interval := idleTickEvery
		if !s.cronPaused.Load() && s.doPeriodicWork(now, &state) {
			interval = tickEvery
		}
		// At the same moments as the periodic tasks of package cluster, so that an idle process wakes up less often.
		now = time.Now()
		timer.Reset(now.Truncate(interval).Add(interval).Sub(now))
	}
}

// doPeriodicWork takes samples for INFO, disconnects clients that are idle or do not read, frees memory, starts snapshots at save points,
// looks after blocked clients and replicas, announces a changed port, and notices new members and the removal of this node.
//
// It reports whether the server is busy: clients have been active lately, memory remains to be freed, this node leads and other nodes have
// blocked clients, or this node was removed.
func (s *Server) doPeriodicWork(now time.Time, state *tickState) (busy bool) {
	s.stats.throughput.Sample(now, stats.Totals{Commands: s.stats.commands.Load(), Received: s.stats.netIn.Load(), Written: s.stats.netOut.Load()})
	s.stats.replication.throughput.Sample(now, s.replicationBytes())
	s.updateLimits()
	s.disconnect(now)
	s.feed.Check(now)
	s.tracking.Trim()
	s.migrator.Check()
	s.measureMigration()
	for _, g := range s.hostedGroups() {
		g.eviction.Check(now)
		moreToFree, hasRemoteWaiters := g.tidy(now), g.lookAfterWaiters()
		busy = busy || moreToFree || hasRemoteWaiters
	}
	s.noteRemoval(&state.ticksSinceRemoval)
	s.proposeClaim()
	if now.Unix() != state.lastSecond {
		state.lastSecond = now.Unix()
		s.stats.raisePeak(s.usedMemory())
		s.saveIfDue(now)
		s.noteSpread()
		for _, g := range s.hostedGroups() {
			g.dropOrphanedWaiters()
			g.watchReplicas()
		}
		s.announcePort()
		s.keepStreamAlive(now)
		s.peers.RefreshMembers()
		s.searchLeaders(now)
		s.watchClusterMode()
		state.checkedRDBVersion = state.checkedRDBVersion || s.checkRDBVersion()
	}
	return s.stats.throughput.Rates() != stats.Rates{} || busy || s.removed.Load()
}

// tidy frees memory of deleted values that later entries have not freed, for at most a quarter of the time until the next tick. It
// reports whether there is more to free. An entry that waits for the machine's lock gets it before the next step: otherwise, entries
// take eight times as long meanwhile.
func (g *group) tidy(now time.Time) (more bool) {
	for g.machine.Tidy(tidyAtOnce) {
		if time.Since(now) >= tickEvery/4 {
			return true
		}
		runtime.Gosched()
	}
	return false
}

// tidyAtOnce is how many cells of deleted values are freed under one lock while there are no writes.
const tidyAtOnce = 2048
