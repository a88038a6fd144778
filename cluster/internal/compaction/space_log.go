package compaction

import (
	"log/slog"
	"time"

	"github.com/redraftdb/redraft/cluster/diskspace"
)

// spaceStages are the measures that a node takes while space is short. The node logs when each of them begins and ends.
type spaceStages struct {
	smallDisk, earlySnapshots, shortLog, refusing diskspace.Stage
}

// logStages logs which stages have begun or ended.
func (s *SpaceMonitor) logStages(now time.Time, u *diskspace.Usage) {
	log := s.Log.With("free", u.Free, "reserved", u.Reserved(), "total", u.Total)
	s.logSmallDisk(now, u, log)
	began, ended := s.stages.earlySnapshots.Change(s.IsShort(), now)
	switch {
	case began:
		log.Warn("the disk has little space left: snapshots are taken early, and only the newest is kept. " +
			"Give the node a larger disk, or delete data")
	case ended:
		log.Info("the disk has enough space again: snapshots are taken as usual")
	}
	sn := s.snapshotter
	began, ended = s.stages.shortLog.Change(sn.trailingBytes() < sn.trailingTarget(), now)
	switch {
	case began:
		log.Warn("the disk has little space left: less of the log is kept for nodes that come back, " +
			"which may need a whole snapshot then")
	case ended:
		log.Info("the disk has enough space again: the log is kept as usual")
	}
	began, ended = s.stages.refusing.Change(s.Admission.Refuses(), now)
	switch {
	case began:
		log.Error("disks are nearly full: writes that need space are refused until there is some. Delete data, or "+
			"give these nodes larger disks", "nodes", s.Names.List(s.Admission.Limits().Short))
	case ended && s.Admission.Limits() != nil: // without limits another node leads, and that node logs whether writes are accepted
		log.Info("there is space on the disks again: writes are accepted")
	}
}

// logSmallDisk logs that the disk is too small for the data, or no longer is.
func (s *SpaceMonitor) logSmallDisk(now time.Time, u *diskspace.Usage, log *slog.Logger) {
	if u.Total == 0 {
		return // the size of the disk is unknown
	}
	minSize := s.minDisk(u)
	began, ended := s.stages.smallDisk.Change(u.Total <= minSize, now)
	switch {
	case began:
		log.Error("the disk is too small: beside the last snapshot there is no room for the next one, however short the log is. "+
			"Writes that need space are refused if a majority of the nodes is short of it. Give the node a larger disk, or "+
			"delete data", "least", minSize)
	case ended:
		log.Info("the disk is large enough again")
	}
}
