package compaction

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
	// SpaceInterval is how often a node measures the free space on its disk, in addition to whenever the log has grown. Without spare space
	// it measures ten times as often, and every waitInterval while a proposal waits for space.
	SpaceInterval = time.Second
	waitInterval  = 10 * time.Millisecond
	// retryPause is the shortest time between two checks while proposals wait. Each check wakes them, and they immediately request another
	// check.
	retryPause = time.Millisecond
	// MinFree is how many bytes a snapshot always leaves free, for the small files that hold the term and the list of segments.
	// It is more than what a snapshot writes between two measurements.
	MinFree = 2 * snapshots.CheckBytes
)

// SpaceMonitor keeps a node's disk from filling up. Package diskspace has the calculations.
//
// The spare space is how much may still be written (diskspace.Usage.Spare). As it shrinks, the node first removes the files that it keeps
// for undoing flushes. Then:
//
//  1. A snapshot is taken as soon as the log since the last one takes more than the spare space (SnapshotWouldFreeSpace). Only the newest
//     snapshot is kept then.
//  2. Less of the log is kept for followers, down to nothing (Snapshotter.trailingBytes).
//  3. When fewer than a majority of the voters have spare space, the leader accepts only small proposals that do not need space, such as
//     deletes. Other proposals wait for a snapshot to free some space, and after a while they are refused (space_leader.go).
//
// So nodes whose disks are equally large stop writing before the first of them is full. A single node whose disk is smaller than
// the others' does not hold them up.
type SpaceMonitor struct {
	SpaceConfig

	snapshotter *Snapshotter
	wake        chan struct{}
	usage       atomic.Pointer[diskspace.Usage] // the last measurement

	// Only Run uses these:
	stages     spaceStages
	aloneSince time.Time // when this leader's disk became the only one that is short of space; zero otherwise
}

// SpaceConfig has what a SpaceMonitor needs. All fields are required.
type SpaceConfig struct {
	Self      protocol.Self
	Tasks     *tasks.Set
	State     *raftstate.State
	Stores    *raftstate.Stores
	Members   *roster.Members
	Peers     *roster.Peers
	Names     *roster.Names
	Admission *diskspace.Admission
	Log       *slog.Logger

	Undo *undo.Store

	// DiskSpace returns the free and the total bytes of the file system.
	DiskSpace func() (free, total int64, err error)
	// OtherGroups returns how many other groups run on this node, and how many bytes they need together.
	OtherGroups func() (count, need int64)
	// TransferLeadership makes the voter with the given ID the leader.
	TransferLeadership func(ctx context.Context, id string) error
	// OnCheck is called after each check, with the size of the disk.
	OnCheck func(now time.Time, total int64)
}

// LastUsage returns the last measurement.
func (s *SpaceMonitor) LastUsage() *diskspace.Usage { return s.usage.Load() }

// Measure measures the disk now. If the file system returns an error, or does not report its size, Measure assumes plenty of space.
func (s *SpaceMonitor) Measure() *diskspace.Usage {
	free, total, err := s.DiskSpace()
	if err != nil || total == 0 || seeded.Bug == seeded.FullDisks {
		free, total = math.MaxInt64/2, 0
	}
	u := &diskspace.Usage{Free: free, Total: total}
	u.OtherGroups, u.OthersReserved = s.OtherGroups()
	u.Segment = storage.SegmentBytes(s.snapshotter.LogLimit(), total/(1+u.OtherGroups))
	if s.Stores.Snapshots != nil {
		u.Snapshot = s.snapshotter.bytesLeft()
	}
	s.usage.Store(u)
	return u
}

// SegmentBytes returns how many bytes a new segment of the log takes.
func (s *SpaceMonitor) SegmentBytes() int64 { return s.usage.Load().Segment }

// AllowsSnapshot reports whether more of a snapshot may be written. It may if there is still room for a new segment of the log, or if the
// rest of the snapshot is expected to fit. In the second case the snapshot uses up the room for the next segment. That is worth it, because
// only a complete snapshot lets the log be truncated, which frees more than one segment.
func (s *SpaceMonitor) AllowsSnapshot() bool {
	s.Undo.Release(s.IsShortNow)
	u := s.Measure()
	roomForSegment := u.Free > u.Segment*(1+u.OtherGroups)
	restFits := u.Snapshot > 0 && u.Free > u.Snapshot+MinFree
	return roomForSegment || restFits
}

// minDisk returns the combined size of the last snapshot, one segment of the log, and the reserve. A disk of that size or less has no spare
// space, however short the log is.
func (s *SpaceMonitor) minDisk(u *diskspace.Usage) int64 {
	return s.Stores.Snapshots.Newest().Size + u.Segment + u.Reserved()
}

// IsShort reports whether there is so little space that snapshots are taken early.
func (s *SpaceMonitor) IsShort() bool {
	return s.usage.Load().Spare() < s.snapshotter.snapshotBytes()
}

// IsShortNow is like IsShort, but measures the disk first.
func (s *SpaceMonitor) IsShortNow() bool {
	return s.Measure().Spare() < s.snapshotter.snapshotBytes()
}

// SnapshotWouldFreeSpace reports whether a snapshot would free at least as much space as the disk has to spare now, and at least one
// segment of the log.
func (s *SpaceMonitor) SnapshotWouldFreeSpace() bool {
	u := s.usage.Load()
	if s.snapshotter.sinceSnapshot.entries.Load() == 0 {
		return false
	}
	gain := s.snapshotter.sinceSnapshot.bytes.Load()
	lastSize := s.Stores.Snapshots.Newest().Size
	nextSize := s.snapshotter.ExpectedSize()
	if nextSize < lastSize/2 { // a lot of data was deleted
		gain += lastSize - nextSize
	}
	return gain >= max(u.Segment, u.Spare())
}

// Notify makes Run check the disk now.
func (s *SpaceMonitor) Notify() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// Run checks the disk until the group stops.
func (s *SpaceMonitor) Run() {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-s.wake:
		case <-timer.C:
		case <-s.Tasks.Done():
			return
		}
		waited := s.Admission.HasWaiting()
		s.check(time.Now())
		if waited {
			time.Sleep(retryPause)
		}
		pause := SpaceInterval
		switch {
		case s.Admission.HasWaiting():
			pause = waitInterval
		case s.usage.Load().Spare() <= 0:
			pause = SpaceInterval / 10
		}
		timer.Reset(periodic.UntilNextMultiple(pause)) // never longer than pause, because cluster.HistoryDelay depends on that
	}
}

// check measures the disk, frees space if it is short, updates the leader's limits, and wakes the proposals that wait.
func (s *SpaceMonitor) check(now time.Time) {
	s.Undo.Release(s.IsShortNow)
	u := s.Measure()
	if s.IsShort() {
		if err := s.Stores.Snapshots.RemoveOld(s.snapshotter.LastSnapshotIndex()); err != nil {
			s.Log.Warn("an older snapshot cannot be removed", "error", err)
		}
		s.snapshotter.compactIfIdle()
		s.Undo.Release(s.IsShortNow) // the undo files may hold links to what was just removed
		u = s.Measure()
	}
	s.updateLimits(now, u)
	s.logStages(now, u)
	s.snapshotter.NotifyIfDue()
	s.Admission.Checked()
	s.OnCheck(now, u.Total)
}
