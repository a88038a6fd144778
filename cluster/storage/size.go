package storage

import (
	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/storage/wal"
)

// The log is shortened by whole segments, and a new segment is preallocated at its full size. So segments must be small if the log or the
// disk is small.
const (
	minSegment = 1 << 20
	// segmentsPerLog and segmentsPerDisk are the minimum numbers of segments in a bounded log and on a disk.
	segmentsPerLog  = 8
	segmentsPerDisk = 32
)

// SegmentBytes returns the size of a new segment, for a log of at most limit bytes (0: no limit) on a disk of total bytes (0:
// unknown).
func SegmentBytes(limit, total int64) int64 {
	size := int64(wal.MaxSegment)
	if limit > 0 {
		size = min(size, limit/segmentsPerLog)
	}
	if total > 0 {
		size = min(size, total/segmentsPerDisk)
	}
	return max(size, minSegment)
}

// FirstToKeep returns the index of the first entry to keep, so that the log takes at most the given number of bytes on disk. 0 means that
// all entries may stay. Entries after the snapshot's index always stay. For a WAL log, the result is the first index of a segment, because
// removing part of a segment frees no space.
func (l *Log) FirstToKeep(bytes int64, snapshot uint64) (uint64, error) {
	if l.kind == BoltDB {
		return l.FirstEntryToKeep(bytes, snapshot)
	}
	segments, err := wal.Segments(l.dir)
	if err != nil {
		return 0, err
	}
	return firstSegmentToKeep(segments, bytes, snapshot), nil
}

func firstSegmentToKeep(segments []wal.Segment, bytes int64, snapshot uint64) uint64 {
	for i := len(segments) - 1; i >= 0; i-- {
		bytes -= segments[i].Bytes
		if bytes < 0 && i+1 < len(segments) && segments[i+1].First <= snapshot+1 {
			return segments[i+1].First
		}
	}
	return 0
}

// entryOverhead is about how many bytes an entry takes on disk in addition to its data.
const entryOverhead = 64

// entrySizes are the sizes of consecutive entries that a snapshot covers. Such entries are committed, so they never change.
type entrySizes struct {
	last  uint64
	bytes []uint32 // bytes[i] is the size of the data of entry last-i
}

// maxEntrySizes is the number of entries whose sizes a Log remembers.
const maxEntrySizes = 1 << 16

// of returns the size of an entry's data, if it is known. s may be nil.
func (s *entrySizes) of(index uint64) (bytes uint32, known bool) {
	if s == nil || index > s.last || s.last-index >= uint64(len(s.bytes)) {
		return 0, false
	}
	return s.bytes[s.last-index], true
}

// FirstEntryToKeep is like FirstToKeep, but uses the sizes of the entries, even for a WAL log. It reads the log backwards from the end.
// It remembers the sizes, because the next snapshot usually keeps most of the same entries, and raft-wal reads 64 KiB for each entry.
func (l *Log) FirstEntryToKeep(bytes int64, snapshot uint64) (uint64, error) {
	first, err := l.FirstIndex()
	if err != nil {
		return 0, err
	}
	last, err := l.LastIndex()
	if err != nil {
		return 0, err
	}
	earlier, measured := l.sizes.Load(), &entrySizes{last: min(last, snapshot)}
	defer l.sizes.Store(measured)
	var e raft.Log
	for i := last; i >= max(first, 1); i-- {
		size, known := earlier.of(i)
		if !known {
			if err := l.GetLog(i, &e); err != nil {
				return min(i, snapshot) + 1, nil // entries before a gap are useless
			}
			size = uint32(len(e.Data))
		}
		if i <= snapshot && len(measured.bytes) < maxEntrySizes {
			measured.bytes = append(measured.bytes, size)
		}
		bytes -= int64(size) + entryOverhead
		if bytes < 0 && i <= snapshot {
			return i + 1, nil
		}
	}
	return 0, nil
}
