package server

import (
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/server/stats"
)

const (
	// tickEvery is the interval of the periodic work, as with the default hz of Redis.
	tickEvery = 100 * time.Millisecond
	// idleTickEvery is the interval while doPeriodicWork reports that the server is not busy, or the work is paused. Wake-ups account for
	// most of the CPU time of an idle node.
	idleTickEvery = 200 * time.Millisecond
)

// tickState is what one run of the periodic work keeps for the next one.
type tickState struct {
	lastSecond        int64       // the Unix time at which the once-per-second work last ran
	ticksSinceRemoval int         // see noteRemoval
	checkedRDBVersion bool        // see checkRDBVersion
	releasing         atomic.Bool // memory is being returned to the system
	checkingTLS       atomic.Bool // the certificates are being checked or reloaded
}

// tick updates the coarse clock and does the periodic work, until the server closes.
func (s *Server) tick() {
	timer := time.NewTimer(tickEvery)
	defer timer.Stop()
	defer s.node.Memory.SetPercent(0) // restore Go's soft memory limit: the process may keep running without this server
	var state tickState
	for {
		select {
		case <-s.node.Ctx.Done():
			return
		case <-timer.C:
		}
		now := time.Now()
		s.sessions.SetClock(now)
		interval := idleTickEvery
		if !s.families.debug.CronPaused() {
			busy := s.doPeriodicWork(now, &state)
			if busy {
				interval = tickEvery
			}
		}
		// Wake at the same moments as the periodic tasks of package cluster, so that an idle process wakes up less often.
		now = time.Now()
		timer.Reset(now.Truncate(interval).Add(interval).Sub(now))
	}
}

// doPeriodicWork takes samples for INFO, disconnects clients that are idle or do not read, frees memory, starts snapshots at save points,
// builds and expires search indexes, looks after blocked clients and replicas, announces a changed port or zone, and notices new members
// and the removal of this node.
//
// It reports whether the server is busy: clients have been active lately, memory remains to be freed, this node leads and other nodes have
// blocked clients, or this node was removed.
func (s *Server) doPeriodicWork(now time.Time, state *tickState) (busy bool) {
	s.families.info.SampleRates(now)
	s.limits.update()
	s.countConnections()
	s.sessions.EnforceLimits(now, idleTickEvery)
	s.replicaFeed.Hub.Check(now)
	s.node.Tracking.Trim()
	s.migrator.Check()
	s.families.changes.Check()
	s.families.info.MeasureMigration()
	for _, g := range s.groups.HostedGroups() {
		g.Eviction.Check(now)
		g.Capacity.Check(now)
		g.Indexes.Check()
		g.Temporary.Check()
		moreToFree := g.Tidy(now.Add(tickEvery / 4))
		hasRemoteWaiters := g.CheckWaiters()
		busy = busy || moreToFree || hasRemoteWaiters
	}
	if s.node.Memory.Check() {
		s.node.StartTask(&state.releasing, s.node.Memory.Release)
	}
	s.noteRemoval(&state.ticksSinceRemoval)
	s.families.cluster.ProposeClaim()
	s.announcer.announceLocation()
	if now.Unix() != state.lastSecond {
		state.lastSecond = now.Unix()
		s.node.Stats.Peak.Raise(s.groups.UsedMemory())
		s.families.info.History.Sample(now)
		s.families.persistence.SaveIfDue(now)
		s.noteSpread()
		if s.node.Settings.TLS.Current() != nil {
			s.node.StartTask(&state.checkingTLS, func() { s.node.Settings.TLS.Check(now) })
		}
		s.node.Stats.Costs.HotKeys.Active() // called for its side effect: it ends a measurement whose time is up
		for _, g := range s.groups.HostedGroups() {
			g.DropOrphanedWaiters()
			g.WatchReplicas()
			g.CheckMembers()
		}
		s.groups.CheckContact()
		s.groups.TidyMessages()
		s.router.RenewReplies()
		s.announcer.announcePort()
		s.replicaFeed.KeepAlive(now)
		s.node.Peers.RefreshMembers()
		s.node.Monitors.Tap.Refresh()
		s.node.Misses.Refresh()
		s.leaders.SearchLeaders(now)
		s.leaders.WatchClusterMode()
		if !state.checkedRDBVersion {
			state.checkedRDBVersion = checkRDBVersion(s.node)
		}
	}
	clientsActive := s.node.Stats.Throughput.Rates() != stats.Rates{}
	return clientsActive || busy || s.node.Removed.Load()
}

// noteSpread tells the backups if group 0 does not have all slots. tick calls it once a second.
func (s *Server) noteSpread() {
	if s.options.Backups != nil && s.node.Ready.Load() && s.node.Machine.Ownership().Owned != slots.All() {
		s.node.StartTask(&s.notingSpread, s.options.Backups.NoteSpread)
	}
}
