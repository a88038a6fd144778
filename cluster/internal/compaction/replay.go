package compaction

import (
	"slices"
	"sort"
	"sync"
	"sync/atomic"
	"time"
)

// The size of an entry says little about the time that it takes to apply: a few hundred bytes may insert a vector into a graph, or run a
// script. This file weighs the measured time of entries against the time of a snapshot, so that a node returns by the faster way.

const (
	// minCostlyReplay is the replay time below which a snapshot is never preferred.
	minCostlyReplay = 2 * time.Second
	// Estimates of how fast a snapshot is written, and how fast another node receives and loads it, in bytes per second.
	writeRate   = 100 << 20
	installRate = 25 << 20
	// markEvery is the apply time between two marks of a timeline.
	markEvery = 100 * time.Millisecond
	// quietAfter is how long after the last mark the Machine counts as quiet. It has then been busy for at most a twentieth of that time.
	quietAfter = 20 * markEvery
	// minSnapshotForNewMember is the size from which an empty member gets the snapshot, if the time of the entries in it is unknown.
	minSnapshotForNewMember = 1 << 20
)

// A timeline records how long the Machine has taken for the entries since it last loaded a snapshot.
type timeline struct {
	unmarked    time.Duration // the time since the last mark; only the applier uses it
	lastInstall atomic.Int64  // how long the last snapshot took to reach a follower and be loaded there, in ns

	mu       sync.Mutex
	marks    []mark // in the order of their indexes
	markedAt time.Time
	restored bool // the Machine has loaded a snapshot, so the time of the first entries is unknown
}

// A mark has the total time of the entries up to an index.
type mark struct {
	index uint64
	total time.Duration
}

func (t *timeline) add(index uint64, took time.Duration) {
	t.unmarked += took
	if t.unmarked < markEvery {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.marks = append(t.marks, mark{index, t.totalAt(index) + t.unmarked})
	t.markedAt = time.Now()
	t.unmarked = 0
}

// marksThrough returns the number of marks at or before an index. The caller holds mu.
func (t *timeline) marksThrough(index uint64) int {
	return sort.Search(len(t.marks), func(i int) bool { return t.marks[i].index > index })
}

// totalAt returns the total of the last mark at or before an index, or 0. The caller holds mu.
func (t *timeline) totalAt(index uint64) time.Duration {
	if n := t.marksThrough(index); n > 0 {
		return t.marks[n-1].total
	}
	return 0
}

// between returns about how long the entries from first through last have taken. complete is false if the time of the log's first entries
// is unknown.
func (t *timeline) between(first, last uint64) (took time.Duration, complete bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.totalAt(last) - t.totalAt(first-1), !t.restored
}

// forgetBefore drops the marks that are needed only for entries before an index.
func (t *timeline) forgetBefore(index uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.marks = slices.Delete(t.marks, 0, max(0, t.marksThrough(index-1)-1))
}

// restart forgets all entries, because the Machine has loaded a snapshot.
func (t *timeline) restart() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.marks = nil
	t.unmarked = 0
	t.restored = true
}

func (t *timeline) isQuiet() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return time.Since(t.markedAt) >= quietAfter
}

// timeAt returns how long the given bytes take at a rate in bytes per second.
func timeAt(bytes, rate int64) time.Duration {
	return time.Duration(float64(bytes) / float64(rate) * float64(time.Second))
}

// shortensRestart reports whether a snapshot should be taken because of replay, the time that the Machine has spent on entries since the
// last one. A busy node waits until replayLimit, so that it spends little of its time on snapshots.
func (s *Snapshotter) shortensRestart(replay time.Duration) bool {
	if replay >= replayLimit {
		return true
	}
	return replay >= minCostlyReplay && replay >= timeAt(s.ExpectedSize(), writeRate) && s.timeline.isQuiet()
}

// NoteInstalled records how long it took to send a snapshot to a follower, including the time in which the follower loaded it.
func (s *Snapshotter) NoteInstalled(took time.Duration) { s.timeline.lastInstall.Store(int64(took)) }

// PrefersSnapshot reports whether a follower that needs the entry at index catches up faster with the newest snapshot than with the log.
// It is true only for entries that this node has applied, and that the snapshot covers.
//
// A snapshot is assumed to take at least as long as the last one did. Without that rule, a follower behind a slow link could get one
// snapshot after another, and never the entries in between.
func (s *Snapshotter) PrefersSnapshot(index uint64) bool {
	snapshot := s.Stores.Snapshots.Newest()
	if index >= snapshot.Index || index == 0 || s.Progress.Index() < snapshot.Index {
		return false
	}
	replay, complete := s.timeline.between(index, snapshot.Index)
	if index == 1 && !complete && snapshot.Size >= minSnapshotForNewMember {
		return true // the follower would have to create all the data again, which is rarely faster than loading it
	}
	install := max(timeAt(snapshot.Size, installRate), time.Duration(s.timeline.lastInstall.Load()))
	return replay >= max(minCostlyReplay, install)
}
