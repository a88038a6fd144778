package cluster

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
	// replayLimit is how long the Machine may have taken for the entries since the last snapshot before another one is taken. A
	// node that starts has to apply them again.
	replayLimit = 30 * time.Second
	// The snapshotter waits for minSnapshotRetryDelay after a failure, and twice as long after each further one, up to
	// maxSnapshotRetryDelay.
	minSnapshotRetryDelay = 100 * time.Millisecond
	maxSnapshotRetryDelay = 10 * time.Second
	// urgentFactor is by how many times the log has to exceed snapshotBytes for a snapshot to be taken although one is being
	// sent.
	urgentFactor = 4
)

// snapshotter takes snapshots when enough was applied since the last one, and compacts the log after each. The library's own
// trigger is off, because it counts entries instead of bytes.
//
// No new snapshot is taken while one is being sent to a follower. The log would be compacted behind the new one, so the follower
// would need that one next, and so on, for as long as installing a snapshot takes longer than the time between two snapshots.
// Only a log that grows far beyond its limit overrides this.
type snapshotter struct {
	snapshotterConfig

	space         *spaceMonitor
	wake          chan struct{}
	sinceSnapshot replayCost
	cancelled     atomic.Pointer[atomic.Bool] // of the snapshot that is being taken, or nil
	// requested says that a snapshot has to be taken even if little was applied.
	requested atomic.Bool
	// inProgress is held while a snapshot is taken, and while one from the leader is installed.
	inProgress waitlock.Mutex

	mu      sync.Mutex // guards history
	history snapshotHistory
}

// snapshotterConfig has what a snapshotter needs. All fields are required unless their comment says otherwise.
type snapshotterConfig struct {
	tasks    *tasks.Set
	state    *raftstate.State
	stores   *raftstate.Stores
	progress *raftstate.Progress
	log      *slog.Logger

	// maxEntries and maxBytes say how much may be applied before the next snapshot is due.
	maxEntries uint64
	maxBytes   int64
	// logLimit returns the limit for this group's log in bytes, or 0 for no limit.
	logLimit func() int64
	// keepLog returns how many bytes of the log should stay behind a snapshot.
	keepLog func() int64
	// turn is shared by the groups of a node, and has room for one value. It holds a value while a group takes a snapshot that was due.
	turn chan struct{}

	// dataBytes returns about how large a snapshot would be now. It may be nil.
	dataBytes func() int64
	// uploadedBytes returns the size of the unfinished uploads in the Machine. It may be nil.
	uploadedBytes func() int64
	// archive returns the group's archive, or nil if it has none.
	archive func() archiveCopier
	// sending reports whether a snapshot is being sent to a follower.
	sending func() bool

	// proposeEmpty has the leader append an empty entry, and waits until this node has applied something.
	proposeEmpty func(context.Context) error
	// onTaken is called after each snapshot, with its last index and its size.
	onTaken func(index uint64, size int64, took time.Duration)
	// onCompact is called before the entries up to last are removed from the log.
	onCompact func(last uint64)
}

// snapshotHistory describes the attempts to take a snapshot since the start of the node.
type snapshotHistory struct {
	running int       // attempts under way, or waiting for one that is
	began   time.Time // when the attempt under way began
	count   uint64    // successful attempts
	tried   bool      // an attempt has ended; failed and took are about the last one
	failed  bool
	took    time.Duration

	failures uint64 // attempts that have failed since the last successful one
}

// newSnapshotter returns the snapshotter and the spaceMonitor of a group, which work together. It measures the disk once.
func newSnapshotter(c snapshotterConfig, space spaceConfig) (*snapshotter, *spaceMonitor) {
	s := &snapshotter{snapshotterConfig: c, wake: make(chan struct{}, 1)}
	s.space = &spaceMonitor{spaceConfig: space, snapshotter: s, wake: make(chan struct{}, 1)}
	s.space.measure()
	return s, s.space
}

// cancelFlag returns the flag that cancels the snapshot being taken, or nil if none is being taken; see takeUnless.
func (s *snapshotter) cancelFlag() *atomic.Bool { return s.cancelled.Load() }

// attempts describes the attempts to take a snapshot since the node started.
func (s *snapshotter) attempts() snapshotHistory {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.history
}

// notify makes run check whether a snapshot is due.
func (s *snapshotter) notify() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// request has a snapshot taken, however little was applied since the last one.
func (s *snapshotter) request() {
	s.requested.Store(true)
	s.notify()
}

// notifyIfDue wakes run if a snapshot is due, for example one that was put off.
func (s *snapshotter) notifyIfDue() {
	if s.due() {
		s.notify()
	}
}

// run takes snapshots until the group stops.
func (s *snapshotter) run() {
	delay := minSnapshotRetryDelay
	for {
		select {
		case <-s.wake:
		case <-s.tasks.Done():
			return
		}
		err := s.takeIfDue()
		if err == nil || s.tasks.Stopping() {
			delay = minSnapshotRetryDelay
			continue
		}
		s.log.Warn("no snapshot could be taken, and the log goes on growing", "error", err)
		s.awaitRetry(delay)
		delay = min(2*delay, maxSnapshotRetryDelay)
		s.notify()
	}
}

// awaitRetry waits for the delay after a failure. It returns early if space gets short meanwhile, because the log could fill the
// disk in the rest of the time. If space is short already, it waits all the same: that may be why the snapshot has failed.
func (s *snapshotter) awaitRetry(delay time.Duration) {
	wasShort := s.space.snapshotPays()
	elapsed := time.After(delay)
	for wasShort || !s.space.snapshotPays() {
		select {
		case <-s.wake:
		case <-elapsed:
			return
		case <-s.tasks.Done():
			return
		}
	}
}

// takeIfDue takes a snapshot if one is due. The groups of a node take turns, because each snapshot costs memory, processor time and
// disk space.
func (s *snapshotter) takeIfDue() error {
	if !s.due() {
		return nil
	}
	select {
	case s.turn <- struct{}{}:
	case <-s.tasks.Done():
		return s.tasks.Context().Err()
	}
	defer func() { <-s.turn }()
	if !s.due() {
		return nil
	}
	return s.take(s.tasks.Context())
}

// due reports whether enough was applied, and no snapshot that is being sent forbids another one.
func (s *snapshotter) due() bool {
	if s.requested.Load() {
		return true
	}
	entries := s.sinceSnapshot.entries.Load()
	bytes := s.sinceSnapshot.bytes.Load()
	replay := time.Duration(s.sinceSnapshot.nanos.Load())
	pays := s.space.snapshotPays()
	if entries < s.maxEntries && bytes < s.snapshotBytes() && replay < replayLimit && !pays {
		return false
	}
	return !s.sending() || bytes >= urgentFactor*s.snapshotBytes() || pays
}

// take takes a snapshot now, and records the attempt.
func (s *snapshotter) take(ctx context.Context) error { return s.takeUnless(ctx, new(atomic.Bool)) }

// takeUnless is take, but gives the snapshot up once cancelled is set. That does not count as a failure.
func (s *snapshotter) takeUnless(ctx context.Context, cancelled *atomic.Bool) error {
	began := time.Now()
	s.updateHistory(func(h *snapshotHistory) {
		h.running++
		if h.running == 1 {
			h.began = began
		}
	})
	err := s.attempt(ctx, cancelled)
	s.updateHistory(func(h *snapshotHistory) {
		h.running--
		if err != nil && cancelled.Load() {
			return
		}
		h.tried = true
		h.failed = err != nil
		h.took = time.Since(began)
		h.failures++
		if err == nil {
			s.requested.Store(false)
			h.count++
			h.failures = 0
		}
	})
	return err
}

func (s *snapshotter) updateHistory(change func(*snapshotHistory)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.history)
}

// attempt takes a snapshot. The library refuses to if it has applied nothing since its start; then an empty entry is proposed
// first.
func (s *snapshotter) attempt(ctx context.Context, cancelled *atomic.Bool) error {
	err := s.takeDuringChanges(ctx, cancelled)
	if !errors.Is(err, raft.ErrNothingNewToSnapshot) {
		return err
	}
	if err := s.proposeEmpty(ctx); err != nil {
		return fmt.Errorf("nothing was written since this node started, and no empty entry could be proposed: %w", err)
	}
	return s.takeDuringChanges(ctx, cancelled)
}

// maxChanges is how many changes of the membership, one after the other, takeDuringChanges waits for.
const maxChanges = 5

// takeDuringChanges takes a snapshot even while the membership changes. The library takes none from the commit of a change until
// the Machine has seen it, and its error does not tell this reason from others. So after an error with entries that are committed
// and not applied, it waits for the next one to be applied, and tries again.
func (s *snapshotter) takeDuringChanges(ctx context.Context, cancelled *atomic.Bool) error {
	for range maxChanges {
		before := s.progress.Index()
		err := s.takeOnce(cancelled)
		if err == nil || cancelled.Load() || s.state.Raft().CommitIndex() <= before {
			return err
		}
		soon, cancel := context.WithTimeout(ctx, time.Second)
		applied := s.progress.Wait(soon, before+1)
		cancel()
		if applied != nil {
			return err // there was another reason, or the entry is a no-op
		}
	}
	return s.takeOnce(cancelled)
}

// takeOnce asks the library for a snapshot, and compacts the log.
func (s *snapshotter) takeOnce(cancelled *atomic.Bool) error {
	s.inProgress.Lock()
	defer s.inProgress.Unlock()
	s.cancelled.Store(cancelled)
	defer s.cancelled.Store(nil)
	began := time.Now()
	if err := s.state.Raft().Snapshot().Error(); err != nil {
		return err
	}
	taken := s.stores.Snapshots.Newest()
	s.onTaken(taken.Index, taken.Size, time.Since(began))
	s.awaitArchive()
	s.compact()
	s.space.notify()
	return nil
}
