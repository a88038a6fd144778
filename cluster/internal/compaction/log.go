package compaction

import (
	"context"
	"strconv"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/seeded"
)

// If LogLimit returns a limit, a snapshot is taken at the latest when three eighths of the limit have been written since the last snapshot.
// Up to another three eighths are kept as the tail: entries that stay in the log although a snapshot covers them. The rest is for the
// segments at both ends of the log, which are only partly in use.
const (
	logShare        = 3
	logShareDivisor = 8
)

// snapshotBytes returns how many bytes of the log may be written before the next snapshot.
func (s *Snapshotter) snapshotBytes() int64 {
	if limit := s.LogLimit(); limit > 0 {
		return min(s.MaxBytes, limit/logShareDivisor*logShare)
	}
	// The parts of unfinished uploads do not count: a snapshot would only write them again.
	if s.UploadedBytes != nil {
		return s.MaxBytes + s.UploadedBytes()
	}
	return s.MaxBytes
}

// trailingTarget returns how many bytes of the log should be kept after a snapshot has covered them. That is the value of KeepLog or twice
// the size of the snapshot, whichever is larger, but at most three eighths of the log's limit.
func (s *Snapshotter) trailingTarget() int64 {
	keep := max(s.KeepLog(), 2*s.Stores.Snapshots.Newest().Size)
	if limit := s.LogLimit(); limit > 0 {
		keep = min(keep, limit/logShareDivisor*logShare)
	}
	return keep
}

// trailingBytes returns how many bytes of the log are actually kept after a snapshot has covered them. Normally that is trailingTarget.
// When space is short, it is limited to a quarter of the space beyond the reserve that would be free if the log were empty.
func (s *Snapshotter) trailingBytes() int64 {
	target := s.trailingTarget()
	spare := s.space.LastUsage().Spare()
	if spare/2 >= target {
		return target // there is plenty of space: avoid Size, which reads the log's directory
	}
	return min(target, max(0, (2*spare+s.Stores.Log.Size())/4))
}

// MaxLog returns the approximate maximum size of the log.
func (s *Snapshotter) MaxLog() int64 {
	if limit := s.LogLimit(); limit > 0 {
		return limit
	}
	return s.snapshotBytes() + s.trailingTarget()
}

// bytesLeft returns the expected size of the next snapshot, minus what has been written if it is in progress.
func (s *Snapshotter) bytesLeft() int64 {
	return max(0, s.ExpectedSize()-s.Stores.Snapshots.Written())
}

// ExpectedSize estimates how many bytes the next snapshot will take. It starts from the size of the last snapshot, and adds the growth
// since then of the log or of the data, whichever is larger: a short command such as COPY can add a lot of data. If DataBytes is set, the
// sum is capped at the current size of the data. ExpectedSize then adds a fixed overhead and an eighth, because the data grows while the
// snapshot is written.
func (s *Snapshotter) ExpectedSize() int64 {
	const overhead = 64 << 10
	lastSize := s.Stores.Snapshots.Newest().Size
	size := lastSize + s.sinceSnapshot.bytes.Load()
	if s.DataBytes != nil {
		data := s.DataSize()
		dataGrowth := data - s.sinceSnapshot.data.Load()
		size = min(data, max(size, lastSize+dataGrowth))
	}
	return size + size/8 + overhead
}

// LastSnapshotIndex returns the index of the snapshot that Raft uses, or 0 if there is none. Raft may be using an older snapshot than the
// newest one on disk, if the newest could not be loaded.
func (s *Snapshotter) LastSnapshotIndex() uint64 {
	index, _ := strconv.ParseUint(s.State.Raft().Stats()["last_snapshot_index"], 10, 64) // always a number
	return index
}

// compact removes the entries from the front of the log that the snapshot covers and that are not kept for other nodes. The Raft library
// could do that too, but it counts entries instead of bytes.
//
// The caller holds InProgress. Otherwise Raft could install a snapshot meanwhile, which changes the log.
func (s *Snapshotter) compact() {
	snapshot := s.LastSnapshotIndex()
	first, err := s.Stores.Log.FirstIndex()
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
	s.OnCompact(from - 1)
	s.Log.Debug("compacting logs", "from", first, "to", from-1) // cmd/faults waits for this line
	_ = s.Stores.Log.DeleteRange(first, from-1)                 // an error stops the node
}

// firstToKeep returns the index of the first entry that stays in the log.
func (s *Snapshotter) firstToKeep(snapshot uint64) (uint64, error) {
	if seeded.Bug == seeded.FullDisks {
		const entries = 1024
		last, err := s.Stores.Log.LastIndex()
		return min(snapshot, last-min(last, entries)) + 1, err
	}
	// Keep less than a segment only if the options ask for it. Doing so because space is short would not free any space.
	if wanted := s.trailingTarget(); wanted < s.space.SegmentBytes() {
		return s.Stores.Log.FirstEntryToKeep(wanted, snapshot)
	}
	return s.Stores.Log.FirstToKeep(s.trailingBytes(), snapshot)
}

// compactIfIdle calls compact, unless a snapshot is being taken or installed. A snapshot compacts the log at its end anyway.
func (s *Snapshotter) compactIfIdle() {
	if s.InProgress.TryLock() {
		defer s.InProgress.Unlock()
		s.compact()
	}
}

// Archive is the view of an archive that compaction needs; see cluster.Archive.
type Archive interface {
	Archived() uint64
	Flush(ctx context.Context)
}

const (
	// maxArchiveBacklog is how many bytes the log may grow by while the archive lags.
	maxArchiveBacklog = 1 << 30
	// archiveWait is how long the compaction after a snapshot waits for the archive.
	archiveWait = time.Second
)

// awaitArchive lets the archive copy the entries that a new snapshot covers. Otherwise a log with a small limit could lose entries
// between two runs of a healthy archive. The caller holds InProgress, and compacts the log next.
func (s *Snapshotter) awaitArchive() {
	if a := s.Archive(); a != nil && a.Archived() < s.Stores.Snapshots.Newest().Index {
		ctx, cancel := context.WithTimeout(s.Tasks.Context(), archiveWait)
		defer cancel()
		a.Flush(ctx)
	}
}

// keepForArchive returns the index of the first entry that stays in the log. firstKept is the first entry that would stay without an
// archive. Unless space is short, entries that are not archived yet stay too. They may extend the tail by maxArchiveBacklog or by a quarter
// of the spare space, whichever is less, but not beyond three eighths of the log's limit.
func (s *Snapshotter) keepForArchive(firstKept, snapshot uint64) (uint64, error) {
	if s.Archive() == nil {
		return firstKept, nil
	}
	needed := s.Archive().Archived() + 1
	if needed >= firstKept || s.space.IsShort() {
		return firstKept, nil
	}
	bytes := s.trailingBytes() + min(maxArchiveBacklog, s.space.LastUsage().Spare()/4)
	if limit := s.LogLimit(); limit > 0 {
		bytes = min(bytes, limit/logShareDivisor*logShare)
	}
	oldest, err := s.Stores.Log.FirstToKeep(bytes, snapshot)
	return min(firstKept, max(needed, oldest)), err
}
