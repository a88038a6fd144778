package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/cluster/proposal"
	"github.com/redraftdb/redraft/cluster/waitlock"
)

// trailingDefault is how many bytes of the log stay behind a snapshot, for followers that lag, unless KeepLog sets another
// number.
const trailingDefault = 64 << 20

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
	// electionPoll is how often proposeEmpty checks whether the notice of this node's election has arrived.
	electionPoll = 5 * time.Millisecond
)

// snapshotter takes snapshots when enough was applied since the last one, and compacts the log after each. The library's own
// trigger is off, because it counts entries instead of bytes.
//
// No new snapshot is taken while one is being sent to a follower. The log would be compacted behind the new one, so the follower
// would need that one next, and so on, for as long as installing a snapshot takes longer than the time between two snapshots.
// Only a log that grows far beyond its limit overrides this.
type snapshotter struct {
	group *group
	wake  chan struct{}
	// requested says that a snapshot has to be taken even if little was applied.
	requested atomic.Bool
	// inProgress is held while a snapshot is taken, and while one from the leader is installed.
	inProgress waitlock.Mutex

	mu      sync.Mutex // guards history
	history snapshotHistory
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

func newSnapshotter(g *group) *snapshotter {
	return &snapshotter{group: g, wake: make(chan struct{}, 1)}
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
		case <-s.group.tasks.Done():
			return
		}
		err := s.takeIfDue()
		if err == nil || s.group.tasks.Stopping() {
			delay = minSnapshotRetryDelay
			continue
		}
		s.group.log.Warn("no snapshot could be taken, and the log goes on growing", "error", err)
		s.awaitRetry(delay)
		delay = min(2*delay, maxSnapshotRetryDelay)
		s.notify()
	}
}

// awaitRetry waits for the delay after a failure. It returns early if space gets short meanwhile, because the log could fill the
// disk in the rest of the time. If space is short already, it waits all the same: that may be why the snapshot has failed.
func (s *snapshotter) awaitRetry(delay time.Duration) {
	g := s.group
	wasShort := g.space.snapshotPays()
	elapsed := time.After(delay)
	for wasShort || !g.space.snapshotPays() {
		select {
		case <-s.wake:
		case <-elapsed:
			return
		case <-g.tasks.Done():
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
	g := s.group
	select {
	case g.node.snapshotTurn <- struct{}{}:
	case <-g.tasks.Done():
		return g.tasks.Context().Err()
	}
	defer func() { <-g.node.snapshotTurn }()
	if !s.due() {
		return nil
	}
	return s.take(g.tasks.Context())
}

// due reports whether enough was applied, and no snapshot that is being sent forbids another one.
func (s *snapshotter) due() bool {
	if s.requested.Load() {
		return true
	}
	g, o := s.group, s.group.options
	entries := g.applier.sinceSnapshot.entries.Load()
	bytes := g.applier.sinceSnapshot.bytes.Load()
	replay := time.Duration(g.applier.sinceSnapshot.nanos.Load())
	pays := g.space.snapshotPays()
	if entries < o.SnapshotEntries && bytes < s.snapshotBytes() && replay < replayLimit && !pays {
		return false
	}
	return !g.transport.Sending() || bytes >= urgentFactor*s.snapshotBytes() || pays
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
	if err := s.group.proposeEmpty(ctx); err != nil {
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
	g := s.group
	for range maxChanges {
		before := g.progress.Index()
		err := s.takeOnce(cancelled)
		if err == nil || cancelled.Load() || g.state.Raft().CommitIndex() <= before {
			return err
		}
		soon, cancel := context.WithTimeout(ctx, time.Second)
		applied := g.progress.Wait(soon, before+1)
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
	s.group.applier.snapshotCancelled.Store(cancelled)
	defer s.group.applier.snapshotCancelled.Store(nil)
	began := time.Now()
	if err := s.group.state.Raft().Snapshot().Error(); err != nil {
		return err
	}
	taken := s.group.stores.Snapshots.Newest()
	s.group.loads.logSnapshot("this node has taken a snapshot", taken.Index, taken.Size, time.Since(began))
	s.awaitArchive()
	s.compact()
	s.group.space.notify()
	return nil
}

// proposeEmpty puts an empty entry in the log, through the leader, and waits until something has been applied here.
func (g *group) proposeEmpty(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, proposal.Timeout)
	defer cancel()
	from := g.progress.Index()
	addr, id := g.state.Leader()
	for id == g.node.id && g.state.Leadership() == nil && ctx.Err() == nil { // it has just been elected
		time.Sleep(electionPoll)
		addr, id = g.state.Leader()
	}
	if g.state.Leadership() != nil {
		_, err := g.proposer.Propose(ctx, nil, nil)
		return err
	}
	if addr == "" {
		return g.state.NotLeader()
	}
	if _, err := g.call(ctx, link.To(id, addr), protocol.CallProposeEmpty, nil); err != nil {
		return err
	}
	return g.progress.Wait(ctx, from+1)
}
