package cluster

import (
	"strconv"

	"github.com/redraftdb/redraft/cluster/internal/seeded"
)

// With LimitLog, a snapshot is taken when three eighths of the limit were written since the last one, and three eighths of the
// log stay behind it. The rest is for the segments at both ends, which are only partly in use.
const (
	logShare  = 3
	logShares = 8
)

// snapshotBytes returns how many bytes of the log may be written before the next snapshot.
func (s *snapshotter) snapshotBytes() int64 {
	if limit := s.logLimit(); limit > 0 {
		return min(s.maxBytes, limit/logShares*logShare)
	}
	// The parts of unfinished uploads do not count: a snapshot would only write them again.
	if s.uploadedBytes != nil {
		return s.maxBytes + s.uploadedBytes()
	}
	return s.maxBytes
}

// trailingTarget returns how many bytes of the log are to stay behind a snapshot: what KeepLog has set, or twice what it would
// cost to send the snapshot, within the log's limit.
func (s *snapshotter) trailingTarget() int64 {
	keep := max(s.keepLog(), 2*s.stores.Snapshots.Newest().Size)
	if limit := s.logLimit(); limit > 0 {
		keep = min(keep, limit/logShares*logShare)
	}
	return keep
}

// trailingBytes returns how many bytes of the log stay behind a snapshot. When space is short it is less than trailingTarget: a
// quarter of what would be free beyond the reserve without any log.
func (s *snapshotter) trailingBytes() int64 {
	target, spare := s.trailingTarget(), s.space.lastUsage().Spare()
	if spare/2 >= target {
		return target // there is plenty of space: avoid Size, which reads the log's directory
	}
	return min(target, max(0, (2*spare+s.stores.Log.Size())/4))
}

// maxLog returns about how large the log gets.
func (s *snapshotter) maxLog() int64 {
	if limit := s.logLimit(); limit > 0 {
		return limit
	}
	return s.snapshotBytes() + s.trailingTarget()
}

// bytesLeft returns how many bytes the next snapshot will take, without those that were written already if one is being taken.
func (s *snapshotter) bytesLeft() int64 {
	return max(0, s.expectedSize()-s.stores.Snapshots.Written())
}

// expectedSize returns how many bytes the next snapshot will take: what the data would take now, and an eighth more, because they
// grow while it is written. The data may have grown by more than the log since the last snapshot: COPY is a short command that
// adds much.
func (s *snapshotter) expectedSize() int64 {
	const least = 64 << 10
	size := s.stores.Snapshots.Newest().Size + s.sinceSnapshot.bytes.Load()
	if s.dataBytes != nil {
		data := s.dataSize()
		size = min(data, max(size, s.stores.Snapshots.Newest().Size+data-s.sinceSnapshot.data.Load()))
	}
	return size + size/8 + least
}

// lastSnapshotIndex returns the index of the snapshot that Raft uses, or 0 if there is none. That may be an older one than the
// newest on disk, if the newest could not be loaded.
func (s *snapshotter) lastSnapshotIndex() uint64 {
	index, _ := strconv.ParseUint(s.state.Raft().Stats()["last_snapshot_index"], 10, 64) // always a number
	return index
}

// compact removes the entries from the front of the log that the snapshot covers and that are not kept for other nodes. The
// library could do it too, but it counts entries instead of bytes.
//
// The caller holds inProgress. Otherwise Raft could install a snapshot meanwhile, which changes the log.
func (s *snapshotter) compact() {
	snapshot := s.lastSnapshotIndex()
	first, err := s.stores.Log.FirstIndex()
	if err != nil || first == 0 || first > snapshot {
		return
	}
	from, err := s.firstToKeep(snapshot)
	if err == nil {
		from, err = s.keepForArchive(from, snapshot)
	}
	if err != nil || from <= first {
		return
	}
	s.onCompact(from - 1)
	s.log.Debug("compacting logs", "from", first, "to", from-1) // cmd/faults waits for this line
	_ = s.stores.Log.DeleteRange(first, from-1)                 // an error ends the node
}

// firstToKeep returns the index of the first entry that stays in the log.
func (s *snapshotter) firstToKeep(snapshot uint64) (uint64, error) {
	if seeded.Bug == seeded.FullDisks {
		const entries = 1024
		last, err := s.stores.Log.LastIndex()
		return min(snapshot, last-min(last, entries)) + 1, err
	}
	// Less than a segment is kept only if that was asked for, not because space is short: it frees no space.
	if wanted := s.trailingTarget(); wanted < s.space.segmentBytes() {
		return s.stores.Log.FirstEntryToKeep(wanted, snapshot)
	}
	return s.stores.Log.FirstToKeep(s.trailingBytes(), snapshot)
}

// compactIfIdle calls compact, unless a snapshot is being taken or installed. A snapshot compacts the log at its end anyway.
func (s *snapshotter) compactIfIdle() {
	if s.inProgress.TryLock() {
		defer s.inProgress.Unlock()
		s.compact()
	}
}
