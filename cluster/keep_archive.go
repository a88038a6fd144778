package cluster

import (
	"context"
	"time"
)

// archiveCopier is what the compaction needs to know of an archive; see cluster.Archive.
type archiveCopier interface {
	Archived() uint64
	Flush(ctx context.Context)
}

const (
	// maxArchiveBacklog is by how many bytes the log may grow for an archive that lags.
	maxArchiveBacklog = 1 << 30
	// archiveWait is how long the compaction after a snapshot waits for the archive.
	archiveWait = time.Second
)

// awaitArchive lets the archive copy the entries that a new snapshot covers. Otherwise a log with a small limit could lose entries
// between two runs of a healthy archive. The caller holds inProgress, and compacts the log next.
func (s *snapshotter) awaitArchive() {
	if a := s.archive(); a != nil && a.Archived() < s.stores.Snapshots.Newest().Index {
		ctx, cancel := context.WithTimeout(s.tasks.Context(), archiveWait)
		defer cancel()
		a.Flush(ctx)
	}
}

// keepForArchive returns the first entry that stays in the log. from is the first one that would stay without an archive. Entries that are
// not archived yet stay too, up to the smallest of three limits: maxArchiveBacklog, a quarter of the spare space, and the limit of the log.
func (s *snapshotter) keepForArchive(from, snapshot uint64) (uint64, error) {
	if s.archive() == nil {
		return from, nil
	}
	needed := s.archive().Archived() + 1
	if needed >= from || s.space.isShort() {
		return from, nil
	}
	bytes := s.trailingBytes() + min(maxArchiveBacklog, s.space.lastUsage().Spare()/4)
	if limit := s.logLimit(); limit > 0 {
		bytes = min(bytes, limit/logShares*logShare)
	}
	oldest, err := s.stores.Log.FirstToKeep(bytes, snapshot)
	return min(from, max(needed, oldest)), err
}
