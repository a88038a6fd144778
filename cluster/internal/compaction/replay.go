package compaction

import (
	"sync/atomic"
	"time"
)

// The size of an entry says little about the time that it takes to apply: a few hundred bytes may insert a vector into a graph, or run a
// script. This file weighs the measured time of entries against the time of a snapshot, so that a node is back in service sooner.

const (
	// minCostlyReplay is the replay time below which a snapshot is never preferred.
	minCostlyReplay = 2 * time.Second
	// Estimates of how fast a snapshot is written, and how fast another node receives and loads it, in bytes per second.
	writeRate   = 100 << 20
	installRate = 25 << 20
	// The Machine is quiet if, during the last quietAfter, it has spent less than busyStep on entries and NoteBusy has not been called.
	busyStep   = 100 * time.Millisecond
	quietAfter = 2 * time.Second
	// quietInterval is the least time between two snapshots that are taken because the Machine is quiet. Each snapshot displaces an older
	// one, and so limits how far back an export from the node's own files can go.
	quietInterval = time.Hour
	// minSnapshotForNewMember is the size from which an empty member gets the snapshot, if the time of the entries in it is unknown.
	minSnapshotForNewMember = 1 << 20
)

// applyTimes records how long the Machine has taken for entries.
type applyTimes struct {
	total    atomic.Int64              // in ns, for all entries that this process has applied
	busyAt   atomic.Pointer[time.Time] // when total last passed a multiple of busyStep, or NoteBusy was called
	restored atomic.Bool               // the Machine has loaded a snapshot, so total does not cover all entries
	quietAt  atomic.Pointer[time.Time] // when the last snapshot of a quiet Machine began
}

func (t *applyTimes) add(took time.Duration) {
	total := time.Duration(t.total.Add(int64(took)))
	if total/busyStep != (total-took)/busyStep {
		t.busyAt.Store(new(time.Now()))
	}
}

// isOlder reports whether the time in p is unset, or at least age ago.
func isOlder(p *atomic.Pointer[time.Time], age time.Duration) bool {
	at := p.Load()
	return at == nil || time.Since(*at) >= age
}

// timeAt returns how long the given bytes take at a rate in bytes per second.
func timeAt(bytes, rate int64) time.Duration {
	return time.Duration(float64(bytes) / float64(rate) * float64(time.Second))
}

// NoteBusy records that the Machine is busy with work other than applying entries. For the next quietAfter, no snapshot is taken
// merely because the Machine is quiet. Other snapshots are not affected.
func (s *Snapshotter) NoteBusy() { s.applyTimes.busyAt.Store(new(time.Now())) }

// isQuietAfterWork reports whether a snapshot would shorten a restart, and would hardly delay anybody. A busy node waits until replayLimit
// instead, so that it spends little of its time on snapshots.
func (s *Snapshotter) isQuietAfterWork() bool {
	replay := time.Duration(s.sinceSnapshot.nanos.Load())
	if replay < minCostlyReplay || replay < timeAt(s.ExpectedSize(), writeRate) {
		return false
	}
	return isOlder(&s.applyTimes.busyAt, quietAfter) && isOlder(&s.applyTimes.quietAt, quietInterval)
}

// NewMemberPrefersSnapshot reports whether an empty member catches up faster with the newest snapshot than with the log.
//
// A member that has data always gets the log if there is one. A snapshot would disconnect its subscribers, and leave a gap in its archive.
func (s *Snapshotter) NewMemberPrefersSnapshot() bool {
	snapshot := s.Stores.Snapshots.Newest()
	if snapshot.Index <= 1 || s.Progress.Index() < snapshot.Index {
		return false
	}
	if s.applyTimes.restored.Load() && snapshot.Size >= minSnapshotForNewMember {
		return true // the member would have to create all the data again, which is rarely faster than loading it
	}
	replay := time.Duration(s.applyTimes.total.Load() - s.sinceSnapshot.nanos.Load())
	return replay >= max(minCostlyReplay, timeAt(snapshot.Size, installRate))
}
