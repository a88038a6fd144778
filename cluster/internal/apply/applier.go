package apply

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"runtime/debug"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/entry"
	"github.com/redraftdb/redraft/cluster/internal/compaction"
	"github.com/redraftdb/redraft/cluster/internal/guarded"
	"github.com/redraftdb/redraft/cluster/internal/raftstate"
	"github.com/redraftdb/redraft/cluster/internal/reporting"
	"github.com/redraftdb/redraft/cluster/internal/roster"
	"github.com/redraftdb/redraft/cluster/internal/seeded"
	"github.com/redraftdb/redraft/cluster/internal/skipping"
	"github.com/redraftdb/redraft/cluster/internal/tasks"
	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/cluster/proposal"
	"github.com/redraftdb/redraft/cluster/storage/snapshots"
)

var errSkipped = errors.New("the entry was left out, as the operators wanted")

// Machine is the state machine to which entries are applied. cluster.Machine documents the methods.
type Machine interface {
	ApplyAt(index, term uint64, timestamp int64, times []int64, seed uint64, items [][]byte, sinks []any) (applied int)
	Advance(index, term uint64)
	Applied() (index, term uint64)
	Clock() int64
	Skip(index, term uint64, name string)
	Snapshot() (write func(io.Writer) error, release func(), err error)
	Restore(io.Reader) error
}

// Applier adapts the Machine to raft.FSM. Raft never calls it concurrently. The first calls come from the goroutine that starts Raft, and
// later calls from Raft's FSM goroutine.
//
// The Machine keeps the applied index, because the Raft library has no usable index: its AppliedIndex covers entries that are only queued
// for the Applier, its no-ops never reach the Applier, and Restore is not given an index. The applied index advances with commands and with
// changes of the membership, and is part of the Machine's snapshots.
type Applier struct {
	Machine     Machine
	Tasks       *tasks.Set
	State       *raftstate.State
	Stores      *raftstate.Stores
	Progress    *raftstate.Progress
	Members     *roster.Members
	Proposer    *proposal.Proposer
	Skipper     *skipping.Skipper
	Snapshotter *compaction.Snapshotter
	Space       *compaction.SpaceMonitor
	Reporter    *reporting.Reporter
	Loads       *reporting.Loads
	Log         *slog.Logger

	// Fatal stops the node, unless the group has stopped already.
	Fatal func(error)
	// Aborted reports whether a snapshot that is being written must be given up, because the node is exiting.
	Aborted func() bool
	// TellCommits lets a leader tell its followers about new commits.
	TellCommits func()
	// OnApply is called after each entry that the Machine has applied.
	OnApply func(index uint64, timestamp int64)
	// OnCommit is cluster.Options.OnCommit. It may be nil.
	OnCommit func(took time.Duration, items, bytes int)

	// Only the applier writes these. Any goroutine may read them.
	LastClock       atomic.Pointer[proposal.Reading] // the timestamp of the last entry, and when it was applied
	MembershipIndex atomic.Uint64                    // the index of the newest membership change since the node started
	Installed       atomic.Uint64                    // the index of the last snapshot that a leader has sent since the node started
	// LoadError is the error of the first snapshot that could not be restored. Read it only after raft.NewRaft has failed.
	LoadError error

	stopped atomic.Bool // after a fatal error nothing more is applied
	slow    slowEntry
	items   [][]byte // reused by each entry
	times   []int64  // likewise
	sinkBuf []any    // reused for the sinks of entries that other nodes have proposed
}

var (
	_ raft.FSM                = (*Applier)(nil)
	_ raft.ConfigurationStore = (*Applier)(nil)
)

// Stop makes the applier ignore all further entries, because the Machine may be in any state.
func (a *Applier) Stop() { a.stopped.Store(true) }

// Apply applies a committed entry to the Machine. If this node has proposed the entry, the sessions that wait for it get the
// outcome.
func (a *Applier) Apply(l *raft.Log) any {
	defer panics.Catch(a.Tasks.OnPanic, nil)
	if a.stopped.Load() {
		return nil
	}
	l = a.fromDisk(l)
	if l == nil {
		a.stopped.Store(true)
		return nil
	}
	var b *proposal.Batch
	intact := false // the entry's checksum is right
	defer func() {
		if cause := recover(); cause != nil {
			name := ""
			if intact {
				name = entry.Name(l.Index, l.Data)
			}
			a.fail(l.Index, name, cause, b)
		}
	}()
	head, items, err := entry.Decode(l.Data, a.items[:0])
	if err != nil {
		panic(err)
	}
	intact = true
	skip, err := a.Skipper.ShouldSkip(l)
	if err != nil { // the group is stopping
		a.stopped.Store(true)
		return nil
	}
	b = a.Proposer.Take(head, l.Index)
	if skip {
		a.skip(l, head.Sources, b)
		return nil
	}
	a.items = items
	a.times = head.AppendTimes(a.times[:0])
	items, outdated := PrepareEntry(a.Machine, &head, l.Term, items)
	if outdated && b != nil {
		a.Proposer.Fail(b, a.State.NotLeader())
		b = nil
	}
	began := time.Now()
	a.slow.begin(l.Index, began)
	applied := a.Machine.ApplyAt(l.Index, l.Term, head.Timestamp, a.times, head.Seed, items, a.sinks(b, &head, len(items)))
	a.slow.end()
	a.OnApply(l.Index, head.Timestamp)
	now := time.Now()
	a.Snapshotter.NoteApplyTime(now.Sub(began))
	a.releaseBuffers()
	a.LastClock.Store(&proposal.Reading{Timestamp: head.Timestamp, At: now})
	a.advance(l.Index, len(l.Data))
	a.Proposer.Requests().Applied(head.Sources, l.Index, l.Term, applied)
	if b != nil {
		if report := a.OnCommit; report != nil && applied > 0 {
			report(now.Sub(b.Created()), applied, len(l.Data))
		}
		a.Proposer.Finish(b, l.Index, l.Term, applied)
	}
	return nil
}

// fromDisk waits until a committed entry is on this node's disk, and returns it with its bytes. It returns nil if the node has to stop.
func (a *Applier) fromDisk(l *raft.Log) *raft.Log {
	l, err := a.Stores.Log.Fill(l)
	switch {
	case err != nil:
		a.Fatal(err)
	case entry.IsUnreadable(l): // storage.Log.GetLog has stopped the node
	case seeded.Bug == seeded.EarlyAcknowledgement:
		return l
	case !a.Stores.Log.WaitDurable(l.Index): // the disk has failed
		a.Fatal(fmt.Errorf("entry %d is committed and not on this disk", l.Index))
	default:
		return l
	}
	return nil
}

// releaseBuffers forgets the entry that was just applied. Buffers that an unusually long entry has grown are not kept.
func (a *Applier) releaseBuffers() {
	const keptItems = 4096
	clear(a.items)
	if cap(a.items) > keptItems {
		a.items = nil
		a.times = nil
	}
}

// PrepareEntry corrects the head of an entry so that its timestamp is not before the Machine's clock, and returns the items to apply. term
// is the entry's term in the log.
//
// An entry is outdated if its proposer lost the leadership and was elected again before Raft appended the entry. The items may have
// been proposed again meanwhile, so all nodes apply the entry without them.
func PrepareEntry(m Machine, head *entry.Head, term uint64, items [][]byte) (_ [][]byte, outdated bool) {
	// The timestamp is too old if the proposer was delayed before it handed the entry to Raft, and other nodes led meanwhile.
	head.Timestamp = max(head.Timestamp, m.Clock())
	if head.Term != 0 && head.Term != term {
		head.Sources = nil
		return nil, true
	}
	return items, false
}

// AdvanceMachine advances the Machine past a membership change. It returns the Machine's term, which never goes back.
func AdvanceMachine(m Machine, index, term uint64) uint64 {
	_, appliedTerm := m.Applied()
	term = max(term, appliedTerm)
	m.Advance(index, term)
	return term
}

// skip permanently skips an entry instead of applying it.
func (a *Applier) skip(l *raft.Log, sources []entry.Source, b *proposal.Batch) {
	name := entry.Name(l.Index, l.Data)
	a.Log.Warn("an entry of the log is skipped, because a majority of the voters was told to skip it", "entry", name)
	a.Machine.Skip(l.Index, l.Term, name)
	a.Proposer.Requests().SetUnknown(sources)
	a.advance(l.Index, len(l.Data))
	if b != nil {
		a.Proposer.Fail(b, &proposal.UnknownError{Cause: errSkipped})
	}
}

// sinks returns one sink, which receives the reply, for each of an entry's n items. An item has a sink if it comes from a session on this
// node, whether this node proposed the item or forwarded it to the leader. The other sinks are nil.
func (a *Applier) sinks(b *proposal.Batch, head *entry.Head, n int) []any {
	if b != nil {
		return b.Sinks()
	}
	a.sinkBuf = slices.Grow(a.sinkBuf[:0], n)[:n]
	clear(a.sinkBuf)
	a.Proposer.Requests().Sinks(head.Sources, a.sinkBuf)
	return a.sinkBuf
}

// fail stops this node after a panic, because its state may no longer match the other nodes'. name is the result of entry.Name. It is empty
// if the entry is damaged or is a membership change.
func (a *Applier) fail(index uint64, name string, cause any, b *proposal.Batch) {
	a.stopped.Store(true)
	err := fmt.Errorf("entry %d: %v", index, cause)
	a.Log.Error("an entry cannot be applied, this node stops", "index", index, "cause", cause,
		"stack", string(debug.Stack()))
	upgrade, ok := cause.(interface{ NeedsUpgrade() bool })
	if name != "" && !(ok && upgrade.NeedsUpgrade()) { // skipping is not the remedy for damage or for an outdated version
		a.Log.Error(skipping.Advice, "entry", a.Skipper.Qualified(name))
	}
	if b != nil {
		a.Proposer.Fail(b, &proposal.UnknownError{Cause: err})
	}
	a.Proposer.Requests().SetAllUnknown()
	a.Fatal(err)
}

// advance publishes that the Machine has applied the entry at index, and wakes the snapshotter if a snapshot is due.
func (a *Applier) advance(index uint64, bytes int) {
	a.Progress.Advance(index)
	a.TellCommits()
	a.Snapshotter.NoteApplied(bytes)
}

// StoreConfiguration handles a committed change of the membership.
func (a *Applier) StoreConfiguration(index uint64, members raft.Configuration) {
	if a.stopped.Load() {
		return
	}
	defer func() {
		if cause := recover(); cause != nil {
			a.fail(index, "", cause, nil)
		}
	}()
	term := AdvanceMachine(a.Machine, index, a.Stores.Log.Term(index))
	a.MembershipIndex.Store(index)
	a.Members.SetCommitted(members.Servers)
	a.Members.NoteVote(index, members)
	a.Proposer.LogAdvanced(index)
	a.Proposer.Requests().Applied(nil, index, term, 0)
	a.advance(index, 0)
	a.Reporter.MembersApplied(index, members.Servers)
	if a.State.AwaitRaft(a.Tasks.Context()) {
		a.Members.Applied(members)
	}
}

// Snapshot freezes the Machine's state.
func (a *Applier) Snapshot() (_ raft.FSMSnapshot, err error) {
	defer panics.Catch(a.Tasks.OnPanic, &err)
	if a.stopped.Load() {
		return nil, errors.New("this node has stopped applying entries")
	}
	write, release, err := a.Machine.Snapshot()
	if err != nil {
		return nil, err
	}
	return &machineSnapshot{
		write:     write,
		release:   release,
		paced:     a.pacedUntilCancelled,
		report:    a.Loads.Writing,
		fatal:     a.Tasks.OnPanic,
		completed: a.Snapshotter.NoteFrozen(),
	}, nil
}

// Restore replaces the Machine's state with a snapshot. Once Raft is running, an error is fatal: the old state is gone, and the new state
// has not been loaded.
func (a *Applier) Restore(source io.ReadCloser) (err error) {
	if a.stopped.Load() {
		return errors.New("this node has stopped applying entries")
	}
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("restoring a snapshot: %v", cause)
			a.Log.Error("a snapshot cannot be restored", "cause", cause, "stack", string(debug.Stack()))
		}
		if err != nil && a.LoadError == nil {
			a.LoadError = err
		}
		if err != nil && a.State.Runs() {
			a.stopped.Store(true)
			a.Fatal(fmt.Errorf("restoring a snapshot: %w", err))
		}
	}()
	if a.State.Runs() {
		a.unload()
	}
	meta := snapshotMeta(source)
	if err := a.Loads.Load(meta, source, a.Machine.Restore); err != nil {
		// Read the rest, because the snapshot store verifies the checksum only at the end of the snapshot. Otherwise a damaged snapshot would
		// be mistaken for a snapshot from another version.
		_, _ = io.Copy(io.Discard, source)
		return err
	}
	if !a.State.Runs() && a.LoadError != nil {
		if err := a.Stores.CheckOlderSnapshot(); err != nil {
			return err
		}
	}
	if meta != nil {
		a.Members.SetCommitted(meta.Configuration.Servers)
		a.Reporter.MembersApplied(meta.ConfigurationIndex, meta.Configuration.Servers)
	}
	a.Restored()
	return nil
}

// minSizeForGC is the smallest data size, in bytes, for which unload runs the garbage collector.
const minSizeForGC = 16 << 20

// unload frees the memory of the Machine's old state, if the Machine is a cluster.Unloader. The leader's snapshot has replaced that state
// on disk already.
func (a *Applier) unload() {
	m, ok := a.Machine.(interface{ Unload() })
	if !ok {
		return
	}
	large := a.Snapshotter.DataSize() >= minSizeForGC
	m.Unload()
	if large { // by default the next collection would come when the heap has doubled
		debug.FreeOSMemory()
	}
}

// Restored publishes that the Machine has the state of a snapshot.
func (a *Applier) Restored() {
	index, term := a.Machine.Applied()
	if a.State.Runs() {
		a.Installed.Store(index)
	}
	a.Snapshotter.NoteRestored()
	a.LastClock.Store(&proposal.Reading{Timestamp: a.Machine.Clock(), At: time.Now()})
	a.Proposer.SnapshotRestored(index)
	a.Proposer.Requests().Restored(term)
	a.Progress.Advance(index)
}

// machineSnapshot is a snapshot of the Machine. It can be written while entries are applied.
type machineSnapshot struct {
	write     func(io.Writer) error
	release   func()
	paced     func(io.Writer) io.Writer
	report    func() (stop func())
	fatal     func(error)
	completed func() // called when the snapshot is on disk
}

// Persist writes the snapshot. Raft closes the sink.
func (s *machineSnapshot) Persist(sink raft.SnapshotSink) (err error) {
	defer panics.Catch(s.fatal, &err)
	stopReport := s.report()
	defer stopReport()
	if err := s.write(s.paced(sink)); err != nil {
		return err
	}
	if outer, ok := sink.(guarded.Sink); ok {
		sink = outer.SnapshotSink
	}
	if sink, ok := sink.(*snapshots.Sink); ok {
		sink.OnComplete(s.completed)
	}
	return nil
}

// Release lets the Machine reuse the memory that the snapshot held.
func (s *machineSnapshot) Release() {
	defer panics.Catch(s.fatal, nil)
	s.release()
}

// snapshotMeta describes the snapshot that Raft has opened as source. It returns nil if source is not from package snapshots.
func snapshotMeta(source io.ReadCloser) *raft.SnapshotMeta {
	if wrapper, ok := source.(raft.ReadCloserWrapper); ok {
		source = wrapper.WrappedReadCloser()
	}
	if described, ok := source.(interface{ Meta() *raft.SnapshotMeta }); ok {
		return described.Meta()
	}
	return nil
}
