package server

import (
	"runtime"
	"time"

	"github.com/redraftdb/redraft/server/stats"
)

const tickEvery = 100 * time.Millisecond

// tick does the periodic work of the server: it updates the coarse clock, takes samples for INFO, disconnects clients that are
// idle or do not read, frees memory, starts snapshots at save points, looks after blocked clients, announces a changed
// port, and notices new members and the removal of this node from the cluster.
func (s *Server) tick() {
	defer s.done.Done()
	timer := time.NewTimer(tickEvery)
	defer timer.Stop()
	leaderless, removed := 0, 0
	for n := 0; ; n++ {
		select {
		case <-s.ctx.Done():
			return
		case <-timer.C:
			now := time.Now()
			// At the same moments as the regular work of package cluster, so that an idle process wakes up less often.
			timer.Reset(now.Round(tickEvery).Add(tickEvery).Sub(now))
			s.now.Store(now.UnixMilli())
			if s.cronPaused.Load() {
				continue
			}
			s.stats.throughput.Sample(now, stats.Totals{Commands: s.stats.commands.Load(), Received: s.stats.netIn.Load(), Written: s.stats.netOut.Load()})
			s.updateLimits()
			s.disconnect(now)
			s.tracking.Trim()
			s.eviction.Check(now)
			s.tidy(now)
			s.lookAfterWaiters()
			s.noteRemoval(&removed)
			if n%10 == 0 {
				s.stats.raisePeak(s.usedMemory())
				s.saveIfDue(now)
				s.dropOrphanedWaiters(&leaderless)
				s.announcePort()
				s.peers.RefreshMembers()
			}
		}
	}
}

// tidy frees memory of deleted values that later entries have not freed, for at most a quarter of the time until the next tick. An
// entry that waits for the machine's lock gets it before the next step: otherwise, entries take eight times as long meanwhile.
func (s *Server) tidy(now time.Time) {
	for s.machine.Tidy(tidyAtOnce) && time.Since(now) < tickEvery/4 {
		runtime.Gosched()
	}
}

// tidyAtOnce is how many cells of deleted values are freed under one lock while there are no writes.
const tidyAtOnce = 2048
