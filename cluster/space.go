package cluster

import (
	"math"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/diskspace"
	"github.com/redraftdb/redraft/cluster/internal/seeded"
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
	group *group
	wake  chan struct{}
	usage atomic.Pointer[diskspace.Usage] // the last measurement

	admission *diskspace.Admission // of proposals

	// Only run uses these:
	stages     spaceStages
	aloneSince time.Time // since when only this leader's disk is short; zero if it is not
}

func newSpaceMonitor(g *group) *spaceMonitor {
	s := &spaceMonitor{group: g, wake: make(chan struct{}, 1)}
	s.admission = diskspace.NewAdmission(func() bool { return g.state.Leadership() != nil }, g.options.NeedsSpace, s.notify)
	s.measure()
	return s
}

// firstSegment returns how many bytes a new segment of the log takes, before there is a group to ask.
func (n *Node) firstSegment() int64 {
	_, total, err := n.options.Disk.Space(n.dir.Path())
	if err != nil {
		total = 0
	}
	return storage.SegmentBytes(n.logLimit(), total/int64(max(1, len(n.groups()))))
}

// measure measures the disk now. If the file system does not answer, or does not say how large it is, there is plenty of space.
func (s *spaceMonitor) measure() *diskspace.Usage {
	g := s.group
	free, total, err := g.options.Disk.Space(g.node.dir.Path())
	if err != nil || total == 0 || seeded.Bug == seeded.FullDisks {
		free, total = math.MaxInt64/2, 0
	}
	u := &diskspace.Usage{Free: free, Total: total}
	for _, other := range g.node.groups() {
		if other.number != g.number {
			u.OtherGroups++
			u.OthersReserved += other.space.usage.Load().Need()
		}
	}
	u.Segment = storage.SegmentBytes(g.node.logLimit(), total/(1+u.OtherGroups))
	if g.stores.Snapshots != nil {
		u.Snapshot = g.snapshotter.bytesLeft()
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
	s.group.node.undo.Release(s.isShortNow)
	u := s.measure()
	return u.Free > u.Segment*(1+u.OtherGroups) || u.Snapshot > 0 && u.Free > u.Snapshot+minFree
}

// minDisk returns the size up to which a disk has no spare space, however short the log is. It holds the last snapshot, a segment
// of the log, and the reserve.
func (s *spaceMonitor) minDisk(u *diskspace.Usage) int64 {
	return s.group.stores.Snapshots.Newest().Size + u.Segment + u.Reserved()
}

// isShort reports whether there is so little space that snapshots are taken early.
func (s *spaceMonitor) isShort() bool {
	return s.usage.Load().Spare() < s.group.snapshotter.snapshotBytes()
}

// isShortNow is isShort after a new measurement.
func (s *spaceMonitor) isShortNow() bool {
	return s.measure().Spare() < s.group.snapshotter.snapshotBytes()
}

// snapshotPays reports whether a snapshot would free more than what is spare.
func (s *spaceMonitor) snapshotPays() bool {
	g, u := s.group, s.usage.Load()
	if g.applier.sinceSnapshot.entries.Load() == 0 {
		return false
	}
	gain := g.applier.sinceSnapshot.bytes.Load()
	if last, next := g.stores.Snapshots.Newest().Size, g.snapshotter.expectedSize(); next < last/2 { // much was deleted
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
		case <-s.group.tasks.Done():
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
	g := s.group
	g.node.undo.Release(s.isShortNow)
	u := s.measure()
	if s.isShort() {
		if err := g.stores.Snapshots.RemoveOld(g.lastSnapshotIndex()); err != nil {
			g.log.Warn("an older snapshot cannot be removed", "error", err)
		}
		g.snapshotter.compactIfIdle()
		g.node.undo.Release(s.isShortNow) // it may have links to what was just removed
		u = s.measure()
	}
	s.updateLimits(now, u)
	s.logStages(now, u)
	g.snapshotter.notifyIfDue()
	s.admission.Checked()
	g.undo.tick(now, u.Total)
}
