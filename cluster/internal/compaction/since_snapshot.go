package compaction

import (
	"sync/atomic"
	"time"
)

// replayCost is what has been applied since the last snapshot. A node that restarts has to apply it again.
type replayCost struct {
	entries atomic.Uint64
	bytes   atomic.Int64
	nanos   atomic.Int64 // the time that the Machine took
	data    atomic.Int64 // not a sum: the size of the data at the last snapshot
}

// SinceLast returns how much of the log has been applied since the last snapshot.
func (s *Snapshotter) SinceLast() (entries uint64, bytes int64) {
	return s.sinceSnapshot.entries.Load(), s.sinceSnapshot.bytes.Load()
}

// NoteApplyTime records how long the Machine took for an entry.
func (s *Snapshotter) NoteApplyTime(d time.Duration) {
	s.sinceSnapshot.nanos.Add(int64(d))
	s.applyTimes.add(d)
}

// NoteApplied records that an entry of the given size was applied, and wakes Run if a snapshot is due.
func (s *Snapshotter) NoteApplied(bytes int) {
	entries := s.sinceSnapshot.entries.Add(1)
	size := s.sinceSnapshot.bytes.Add(int64(bytes))
	if entries >= s.MaxEntries || size >= s.snapshotBytes() || s.sinceSnapshot.nanos.Load() >= int64(replayLimit) {
		s.notify()
	}
}

// NoteFrozen is called when the Machine has frozen its state for a snapshot. The caller calls completed when that snapshot is on disk,
// which subtracts what the snapshot covers from the counters.
func (s *Snapshotter) NoteFrozen() (completed func()) {
	cost := &s.sinceSnapshot
	entries := cost.entries.Load()
	bytes := cost.bytes.Load()
	nanos := cost.nanos.Load()
	data := s.DataSize()
	return func() {
		cost.entries.Add(-entries)
		cost.bytes.Add(-bytes)
		cost.nanos.Add(-nanos)
		cost.data.Store(data)
	}
}

// NoteRestored resets the counters after the Machine has loaded a snapshot.
func (s *Snapshotter) NoteRestored() {
	s.applyTimes.restored.Store(true)
	s.sinceSnapshot.entries.Store(0)
	s.sinceSnapshot.bytes.Store(0)
	s.sinceSnapshot.nanos.Store(0)
	s.sinceSnapshot.data.Store(s.DataSize())
}

// DataSize returns roughly how many bytes a snapshot would take now, or 0 if the Machine does not report its size.
func (s *Snapshotter) DataSize() int64 {
	if s.DataBytes == nil {
		return 0
	}
	return s.DataBytes()
}
