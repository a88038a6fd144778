package cluster

import (
	"context"
	"log/slog"
	"math"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/diskspace"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/raftstate"
	"github.com/redraftdb/redraft/cluster/internal/roster"
	"github.com/redraftdb/redraft/cluster/internal/seeded"
	"github.com/redraftdb/redraft/cluster/internal/tasks"
	"github.com/redraftdb/redraft/cluster/internal/undo"
	"github.com/redraftdb/redraft/cluster/periodic"
	"github.com/redraftdb/redraft/cluster/storage"
	"github.com/redraftdb/redraft/cluster/storage/snapshots"
)

const (
	// spaceInterval is how often a node measures the free space on its disk, besides whenever the log has grown. Without
	// spare space it does so ten times as often, and every waitInterval while a proposal waits for space.
	spaceInterval = time.Second
	waitInterval  = 10 * time.Millisecond
	// retryPause is the shortest time between two checks while proposals wait. Each check wakes them, and they ask for the next at once.
	retryPause = time.Millisecond
	// minFree is how many bytes a snapshot always leaves free, for the small files that hold the term and the list of segments.
	// It is more than what a snapshot writes between two measurements.
	minFree = 2 * snapshots.CheckBytes
)

// spaceMonitor keeps a node's disk from getting full. Package diskspace has the calculations.
//
// As the spare space shrinks, the node first removes what it keeps to undo flushes. Then:
//
//  1. A snapshot is taken as soon as the log since the last one takes more than the spare space (snapshotPays). Only the newest
//     snapshot is kept then.
//  2. Less of the log is kept for followers, down to nothing (snapshotter.trailingBytes).
//  3. When fewer than a majority of the voters have spare space, the leader takes only small proposals that do not need space,
//     such as deletes. Others wait for a snapshot to free some, and after a while they are refused (space_leader.go).
//
// So nodes whose disks are equally large stop writing before the first of them is full. A single node whose disk is smaller than
// the others' does not hold them up.
type spaceMonitor struct {
	spaceConfig

	snapshotter *snapshotter
	wake        chan struct{}
	usage       atomic.Pointer[diskspace.Usage] // the last measurement

	// Only run uses these:
	stages     spaceStages
	aloneSince time.Time // since when only this leader's disk is short; zero if it is not
}

// spaceConfig has what a spaceMonitor needs. All fields are required.
type spaceConfig struct {
	self      protocol.Self
	tasks     *tasks.Set
	state     *raftstate.State
	stores    *raftstate.Stores
	members   *roster.Members
	peers     *roster.Peers
	names     *roster.Names
	admission *diskspace.Admission
	log       *slog.Logger

	undo *undo.Store

	// diskSpace returns the free and the total bytes of the file system.
	diskSpace func() (free, total int64, err error)
	// otherGroups returns how many other groups run on this node, and how many bytes they need together.
	otherGroups func() (count, need int64)
	// transferLeadership makes the voter with the given ID the leader.
	transferLeadership func(ctx context.Context, id string) error
	// onCheck is called after each check, with the size of the disk.
	onCheck func(now time.Time, total int64)
}

// lastUsage returns the last measurement.
func (s *spaceMonitor) lastUsage() *diskspace.Usage { return s.usage.Load() }

// measure measures the disk now. If the file system does not answer, or does not say how large it is, there is plenty of space.
func (s *spaceMonitor) measure() *diskspace.Usage {
	free, total, err := s.diskSpace()
	if err != nil || total == 0 || seeded.Bug == seeded.FullDisks {
		free, total = math.MaxInt64/2, 0
	}
	u := &diskspace.Usage{Free: free, Total: total}
	u.OtherGroups, u.OthersReserved = s.otherGroups()
	u.Segment = storage.SegmentBytes(s.snapshotter.logLimit(), total/(1+u.OtherGroups))
	if s.stores.Snapshots != nil {
		u.Snapshot = s.snapshotter.bytesLeft()
	}
	s.usage.Store(u)
	return u
}

// segmentBytes returns how many bytes a new segment of the log takes.
func (s *spaceMonitor) segmentBytes() int64 { return s.usage.Load().Segment }

// allowsSnapshot reports whether more of a snapshot may be written: while there is room for a new segment of the log beside it,
// or for the rest of the snapshot, as far as its size is known. The latter takes the room for the next segment, and is right all
// the same: only a complete snapshot lets the log be truncated, which frees more than one segment.
func (s *spaceMonitor) allowsSnapshot() bool {
	s.undo.Release(s.isShortNow)
	u := s.measure()
	return u.Free > u.Segment*(1+u.OtherGroups) || u.Snapshot > 0 && u.Free > u.Snapshot+minFree
}

// minDisk returns the size up to which a disk has no spare space, however short the log is. It holds the last snapshot, a segment
// of the log, and the reserve.
func (s *spaceMonitor) minDisk(u *diskspace.Usage) int64 {
	return s.stores.Snapshots.Newest().Size + u.Segment + u.Reserved()
}

// isShort reports whether there is so little space that snapshots are taken early.
func (s *spaceMonitor) isShort() bool {
	return s.usage.Load().Spare() < s.snapshotter.snapshotBytes()
}

// isShortNow is isShort after a new measurement.
func (s *spaceMonitor) isShortNow() bool {
	return s.measure().Spare() < s.snapshotter.snapshotBytes()
}

// snapshotPays reports whether a snapshot would free more than what is spare.
func (s *spaceMonitor) snapshotPays() bool {
	u := s.usage.Load()
	if s.snapshotter.sinceSnapshot.entries.Load() == 0 {
		return false
	}
	gain := s.snapshotter.sinceSnapshot.bytes.Load()
	if last, next := s.stores.Snapshots.Newest().Size, s.snapshotter.expectedSize(); next < last/2 { // much was deleted
		gain += last - next
	}
	return gain >= max(u.Segment, u.Spare())
}

// notify makes run check the disk now.
func (s *spaceMonitor) notify() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// run checks the disk until the group stops.
func (s *spaceMonitor) run() {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-s.wake:
		case <-timer.C:
		case <-s.tasks.Done():
			return
		}
		waited := s.admission.HasWaiting()
		s.check(time.Now())
		if waited {
			time.Sleep(retryPause)
		}
		pause := spaceInterval
		switch {
		case s.admission.HasWaiting():
			pause = waitInterval
		case s.usage.Load().Spare() <= 0:
			pause = spaceInterval / 10
		}
		timer.Reset(periodic.UntilNextMultiple(pause)) // never later, because HistoryDelay depends on it
	}
}

// check measures the disk, frees space if it is short, updates the leader's limits, and wakes the proposals that wait.
func (s *spaceMonitor) check(now time.Time) {
	s.undo.Release(s.isShortNow)
	u := s.measure()
	if s.isShort() {
		if err := s.stores.Snapshots.RemoveOld(s.snapshotter.lastSnapshotIndex()); err != nil {
			s.log.Warn("an older snapshot cannot be removed", "error", err)
		}
		s.snapshotter.compactIfIdle()
		s.undo.Release(s.isShortNow) // it may have links to what was just removed
		u = s.measure()
	}
	s.updateLimits(now, u)
	s.logStages(now, u)
	s.snapshotter.notifyIfDue()
	s.admission.Checked()
	s.onCheck(now, u.Total)
}
