package compaction

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/internal/raftstate"
	"github.com/redraftdb/redraft/cluster/internal/tasks"
	"github.com/redraftdb/redraft/cluster/waitlock"
)

const (
	// replayLimit bounds the time that the Machine has spent on entries since the last snapshot. Beyond it a new snapshot is taken, because
	// a node that restarts has to apply those entries again.
	replayLimit = 30 * time.Second
	// minSnapshotRetryDelay is how long the Snapshotter waits after a failure. The delay doubles with each further failure.
	minSnapshotRetryDelay = 100 * time.Millisecond
	// MaxSnapshotRetryDelay limits that delay.
	MaxSnapshotRetryDelay = 10 * time.Second
	// urgentFactor limits how long sending a snapshot to a follower can postpone the next snapshot: only until the log has grown by this
	// multiple of snapshotBytes.
	urgentFactor = 4
)

// Snapshotter takes snapshots when enough was applied since the last one, and compacts the log after each. The Raft library's own trigger
// is off, because it counts entries instead of bytes.
//
// No new snapshot is taken while one is being sent to a follower. Otherwise the log would be compacted up to the new snapshot, and the
// follower would need that one too. It would never catch up if installing a snapshot takes longer than the time between two snapshots. This
// rule is overridden if the log grows far beyond snapshotBytes (see urgentFactor), if the disk needs the space, or if a snapshot was
// explicitly requested.
type Snapshotter struct {
	SnapshotterConfig

	space         *SpaceMonitor
	wake          chan struct{}
	sinceSnapshot replayCost
	applyTimes    applyTimes
	cancelled     atomic.Pointer[atomic.Bool] // the cancel flag of the snapshot in progress, or nil
	// requested says that a snapshot has to be taken even if little was applied.
	requested atomic.Bool
	// InProgress is held while a snapshot is taken, and while one from the leader is installed.
	InProgress waitlock.Mutex

	mu      sync.Mutex // guards history
	history Attempts
}

// SnapshotterConfig has what a Snapshotter needs. All fields are required unless their comment says otherwise.
type SnapshotterConfig struct {
	Tasks    *tasks.Set
	State    *raftstate.State
	Stores   *raftstate.Stores
	Progress *raftstate.Progress
	Log      *slog.Logger

	// MaxEntries and MaxBytes say how much may be applied before the next snapshot is due.
	MaxEntries uint64
	MaxBytes   int64
	// LogLimit returns the limit for this group's log in bytes, or 0 for no limit.
	LogLimit func() int64
	// KeepLog returns how many bytes of the log should be kept after a snapshot has covered them.
	KeepLog func() int64
	// Turn is shared by the groups of a node, and has room for one value. It holds a value while a group takes a snapshot that was due.
	Turn chan struct{}

	// DataBytes returns roughly how large a snapshot would be now. It may be nil.
	DataBytes func() int64
	// UploadedBytes returns the size of the unfinished uploads in the Machine. It may be nil.
	UploadedBytes func() int64
	// Archive returns the group's archive, or nil if it has none.
	Archive func() Archive
	// Sending reports whether a snapshot is being sent to a follower.
	Sending func() bool

	// ProposeEmpty has the leader append an empty entry, and waits until this node's applied index has advanced.
	ProposeEmpty func(context.Context) error
	// OnTaken is called after each snapshot, with its last index and its size.
	OnTaken func(index uint64, size int64, took time.Duration)
	// OnCompact is called before the entries up to last are removed from the log.
	OnCompact func(last uint64)
}

// Attempts describes the attempts to take a snapshot since the start of the node.
type Attempts struct {
	Running int       // attempts that are under way, or waiting for another to finish
	Began   time.Time // when the attempt under way began
	Count   uint64    // successful attempts
	Tried   bool      // an attempt has ended; Failed and Took describe the last one
	Failed  bool
	Took    time.Duration

	Failures uint64 // attempts that have failed since the last successful one
}

// New returns the Snapshotter and the SpaceMonitor of a group, which work together. It measures the disk once.
func New(c SnapshotterConfig, space SpaceConfig) (*Snapshotter, *SpaceMonitor) {
	s := &Snapshotter{SnapshotterConfig: c, wake: make(chan struct{}, 1)}
	s.space = &SpaceMonitor{SpaceConfig: space, snapshotter: s, wake: make(chan struct{}, 1)}
	s.space.Measure()
	return s, s.space
}

// CancelFlag returns the flag that cancels the snapshot being taken, or nil if none is being taken; see TakeUnless.
func (s *Snapshotter) CancelFlag() *atomic.Bool { return s.cancelled.Load() }

// Attempts describes the attempts to take a snapshot since the node started.
func (s *Snapshotter) Attempts() Attempts {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.history
}

// notify makes Run check whether a snapshot is due.
func (s *Snapshotter) notify() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// Request makes Run take a snapshot, even if little has been applied since the last one.
func (s *Snapshotter) Request() {
	s.requested.Store(true)
	s.notify()
}

// NotifyIfDue wakes Run if a snapshot is due, for example one that was postponed.
func (s *Snapshotter) NotifyIfDue() {
	if s.due() {
		s.notify()
	}
}

// Run takes snapshots until the group stops.
func (s *Snapshotter) Run() {
	delay := minSnapshotRetryDelay
	for {
		select {
		case <-s.wake:
		case <-s.Tasks.Done():
			return
		}
		err := s.takeIfDue()
		if err == nil || s.Tasks.Stopping() {
			delay = minSnapshotRetryDelay
			continue
		}
		s.Log.Warn("no snapshot could be taken, and the log goes on growing", "error", err)
		s.awaitRetry(delay)
		delay = min(2*delay, MaxSnapshotRetryDelay)
		s.notify()
	}
}

// awaitRetry waits for the delay after a failure. It returns early if space runs low in the meantime, because the log could fill the disk
// during the rest of the delay. If space was already short, it waits for the full delay, because that may be why the snapshot failed.
func (s *Snapshotter) awaitRetry(delay time.Duration) {
	wasShort := s.space.SnapshotWouldFreeSpace()
	elapsed := time.After(delay)
	for wasShort || !s.space.SnapshotWouldFreeSpace() {
		select {
		case <-s.wake:
		case <-elapsed:
			return
		case <-s.Tasks.Done():
			return
		}
	}
}

// takeIfDue takes a snapshot if one is due. The groups of a node take turns, because each snapshot costs memory, CPU time and
// disk space.
func (s *Snapshotter) takeIfDue() error {
	if !s.due() {
		return nil
	}
	select {
	case s.Turn <- struct{}{}:
	case <-s.Tasks.Done():
		return s.Tasks.Context().Err()
	}
	defer func() { <-s.Turn }()
	if !s.due() {
		return nil
	}
	if s.isQuietAfterWork() {
		s.applyTimes.quietAt.Store(new(time.Now()))
	}
	return s.Take(s.Tasks.Context())
}

// due reports whether a snapshot should be taken now. It should if it was requested, if the disk needs the space, or if enough has been
// applied and no transfer to a follower is holding it up.
func (s *Snapshotter) due() bool {
	if s.requested.Load() {
		return true
	}
	entries := s.sinceSnapshot.entries.Load()
	bytes := s.sinceSnapshot.bytes.Load()
	replay := time.Duration(s.sinceSnapshot.nanos.Load())
	freesSpace := s.space.SnapshotWouldFreeSpace()
	if entries < s.MaxEntries && bytes < s.snapshotBytes() && replay < replayLimit && !freesSpace && !s.isQuietAfterWork() {
		return false
	}
	return !s.Sending() || bytes >= urgentFactor*s.snapshotBytes() || freesSpace
}

// Take takes a snapshot now, and records the attempt.
func (s *Snapshotter) Take(ctx context.Context) error { return s.TakeUnless(ctx, new(atomic.Bool)) }

// TakeUnless is like Take, but abandons the snapshot once cancelled is set. That does not count as a failure.
func (s *Snapshotter) TakeUnless(ctx context.Context, cancelled *atomic.Bool) error {
	began := time.Now()
	s.updateHistory(func(h *Attempts) {
		h.Running++
		if h.Running == 1 {
			h.Began = began
		}
	})
	err := s.attempt(ctx, cancelled)
	s.updateHistory(func(h *Attempts) {
		h.Running--
		if err != nil && cancelled.Load() {
			return
		}
		h.Tried = true
		h.Failed = err != nil
		h.Took = time.Since(began)
		h.Failures++
		if err == nil {
			s.requested.Store(false)
			h.Count++
			h.Failures = 0
		}
	})
	return err
}

func (s *Snapshotter) updateHistory(change func(*Attempts)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.history)
}

// attempt takes a snapshot. Raft refuses if it has applied nothing since it started. In that case, attempt proposes an empty entry
// and tries again.
func (s *Snapshotter) attempt(ctx context.Context, cancelled *atomic.Bool) error {
	err := s.takeDuringChanges(ctx, cancelled)
	if !errors.Is(err, raft.ErrNothingNewToSnapshot) {
		return err
	}
	if err := s.ProposeEmpty(ctx); err != nil {
		return fmt.Errorf("nothing was written since this node started, and no empty entry could be proposed: %w", err)
	}
	return s.takeDuringChanges(ctx, cancelled)
}

// maxChanges is the maximum number of consecutive membership changes that takeDuringChanges waits for.
const maxChanges = 5

// takeDuringChanges takes a snapshot even while the membership changes. Raft refuses snapshots between the commit of a change and
// its application to the Machine, and its error does not reveal that reason. So if an attempt fails while committed entries are still
// unapplied, takeDuringChanges waits for the next entry to be applied, and retries.
func (s *Snapshotter) takeDuringChanges(ctx context.Context, cancelled *atomic.Bool) error {
	for range maxChanges {
		before := s.Progress.Index()
		err := s.takeOnce(cancelled)
		if err == nil || cancelled.Load() || s.State.Raft().CommitIndex() <= before {
			return err
		}
		waitCtx, cancel := context.WithTimeout(ctx, time.Second)
		waitErr := s.Progress.Wait(waitCtx, before+1)
		cancel()
		if waitErr != nil {
			return err // the snapshot failed for another reason, or the unapplied entry is a no-op, which the Machine never sees
		}
	}
	return s.takeOnce(cancelled)
}

// takeOnce asks Raft for a snapshot, and compacts the log.
func (s *Snapshotter) takeOnce(cancelled *atomic.Bool) error {
	s.InProgress.Lock()
	defer s.InProgress.Unlock()
	s.cancelled.Store(cancelled)
	defer s.cancelled.Store(nil)
	began := time.Now()
	if err := s.State.Raft().Snapshot().Error(); err != nil {
		return err
	}
	taken := s.Stores.Snapshots.Newest()
	s.OnTaken(taken.Index, taken.Size, time.Since(began))
	s.awaitArchive()
	s.compact()
	s.space.Notify()
	return nil
}
