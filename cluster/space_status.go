package cluster

import (
	"log/slog"
	"time"

	"github.com/redraftdb/redraft/cluster/diskspace"
)

// spaceStages are the things that a node does while space is short. The log says when each begins and ends.
type spaceStages struct {
	smallDisk, earlySnapshots, shortLog, refusing diskspace.Stage
}

// logStages logs which stages have begun or ended.
func (s *spaceMonitor) logStages(now time.Time, u *diskspace.Usage) {
	log := s.group.log.With("free", u.Free, "reserved", u.Reserved(), "total", u.Total)
	s.logSmallDisk(now, u, log)
	began, ended := s.stages.earlySnapshots.Change(s.isShort(), now)
	switch {
	case began:
		log.Warn("the disk has little space left: snapshots are taken early, and only the newest is kept. " +
			"Give the node a larger disk, or delete data")
	case ended:
		log.Info("the disk has enough space again: snapshots are taken as usual")
	}
	sn := s.group.snapshotter
	began, ended = s.stages.shortLog.Change(sn.trailingBytes() < sn.trailingTarget(), now)
	switch {
	case began:
		log.Warn("the disk has little space left: less of the log is kept for nodes that come back, " +
			"which may need a whole snapshot then")
	case ended:
		log.Info("the disk has enough space again: the log is kept as usual")
	}
	began, ended = s.stages.refusing.Change(s.admission.Refuses(), now)
	switch {
	case began:
		log.Error("disks are nearly full: writes that need space are refused until there is some. Delete data, or "+
			"give these nodes larger disks", "nodes", s.group.names.list(s.admission.Limits().Short))
	case ended && s.admission.Limits() != nil: // otherwise another node leads, and its log says so
		log.Info("there is space on the disks again: writes are accepted")
	}
}

// logSmallDisk logs that the disk is too small for the data, or no longer is.
func (s *spaceMonitor) logSmallDisk(now time.Time, u *diskspace.Usage, log *slog.Logger) {
	if u.Total == 0 {
		return // unknown
	}
	least := s.minDisk(u)
	began, ended := s.stages.smallDisk.Change(u.Total <= least, now)
	switch {
	case began:
		log.Error("the disk is too small: beside the last snapshot there is no room for the next one, however short the log is. "+
			"Writes that need space are refused if a majority of the nodes is short of it. Give the node a larger disk, or "+
			"delete data", "least", least)
	case ended:
		log.Info("the disk is large enough again")
	}
}

// DiskStatus says how much space a group has on this node's disk, in bytes.
type DiskStatus struct {
	// Free is the free space of the file system, and Reserved how much of that is reserved for the next snapshot and the log.
	Free, Reserved int64
	// Total is the size of the file system, or 0 if that is unknown.
	Total int64
	// MaxLog is about how large the log may get.
	MaxLog int64
	// Refuses says that this node leads and refuses writes that need space. Short lists the ids of the voters that have none to
	// spare: on a leader all that it knows of, on another node only itself.
	Refuses bool
	Short   []string
}

// Disk returns how much space a group had on this node's disk when that was last measured.
func (n *Node) Disk(number int) DiskStatus {
	g, err := n.group(number)
	if err != nil {
		return DiskStatus{}
	}
	u := g.space.usage.Load()
	status := DiskStatus{Free: u.Free, Reserved: u.Reserved(), Total: u.Total, MaxLog: g.snapshotter.maxLog(),
		Refuses: g.space.admission.Refuses()}
	if l := g.space.admission.Limits(); l != nil {
		status.Short = l.Short
	} else if u.Spare() <= 0 {
		status.Short = []string{n.id}
	}
	return status
}

// DisksFull reports whether this node leads and refuses writes that need space. It costs next to nothing.
func (n *Node) DisksFull(number int) bool {
	g, err := n.group(number)
	return err == nil && g.space.admission.Refuses()
}

// LimitLog limits the logs on this node's disk to about so many bytes together. 0 removes the limit: then KeepLog and
// Options.SnapshotBytes decide how large each log gets.
func (n *Node) LimitLog(bytes int64) {
	n.maxLog.Store(bytes)
	for _, g := range n.groups() {
		g.space.notify()
	}
}

// logLimit returns the limit in bytes for the log of one group, which is an equal part of that of LimitLog. 0 means no limit.
func (n *Node) logLimit() int64 {
	limit := n.maxLog.Load()
	if limit <= 0 {
		return 0
	}
	return max(1, limit/int64(max(1, len(n.groups()))))
}
