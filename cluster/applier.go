package cluster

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

// applierMachine is the state machine to which entries are applied. cluster.Machine documents the methods.
type applierMachine interface {
	Apply(index, term uint64, timestamp int64, seed uint64, items [][]byte, sinks []any) (applied int)
	Advance(index, term uint64)
	Applied() (index, term uint64)
	Clock() int64
	Skip(index, term uint64, name string)
	Snapshot() (write func(io.Writer) error, release func(), err error)
	Restore(io.Reader) error
}

// applier is the Machine as Raft sees it. Raft calls it from one goroutine, and while it starts from another, before the first
// one runs.
//
// The Machine keeps the applied index, because the library has none that can be used: its AppliedIndex says what was sent here,
// its no-ops never arrive here, and Restore is not told an index. The index moves with commands and with changes of the
// membership, and is part of the Machine's snapshots.
type applier struct {
	machine     applierMachine
	tasks       *tasks.Set
	state       *raftstate.State
	stores      *raftstate.Stores
	progress    *raftstate.Progress
	members     *roster.Members
	proposer    *proposal.Proposer
	skipper     *skipping.Skipper
	snapshotter *compaction.Snapshotter
	space       *compaction.SpaceMonitor
	reporter    *reporting.Reporter
	loads       *reporting.Loads
	log         *slog.Logger

	// fatal stops the node, unless the group has stopped already.
	fatal func(error)
	// aborted reports whether a snapshot that is being written must be given up, because the node is exiting.
	aborted func() bool
	// tellCommits lets a leader tell its followers about new commits.
	tellCommits func()
	// onApply is called after each entry that the Machine has applied.
	onApply func(index uint64, timestamp int64)
	// onCommit is cluster.Options.OnCommit. It may be nil.
	onCommit func(took time.Duration, items, bytes int)

	stopped atomic.Bool // after a fatal error nothing is applied any more
	// loadError is the error of the first snapshot that could not be restored.
	loadError error
	items     [][]byte // reused by each entry
	slow      slowEntry
	sinkBuf   []any // reused for the sinks of entries that other nodes have proposed

	// Only the applier writes these. Any goroutine may read them.
	lastClock       atomic.Pointer[proposal.Reading] // the timestamp of the last entry, and when it was applied
	membershipIndex atomic.Uint64                    // of the newest change of the membership since the start
	installed       atomic.Uint64                    // the index of the last snapshot from a leader since the start
}

var (
	_ raft.FSM                = (*applier)(nil)
	_ raft.ConfigurationStore = (*applier)(nil)
)

// stop makes the applier ignore all further entries, because the Machine may be in any state.
func (a *applier) stop() { a.stopped.Store(true) }

// Apply applies a committed entry to the Machine. If this node has proposed the entry, the sessions that wait for it get the
// outcome.
func (a *applier) Apply(l *raft.Log) any {
	defer panics.Catch(a.tasks.OnPanic, nil)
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
	skip, err := a.skipper.ShouldSkip(l)
	if err != nil { // the group stops
		a.stopped.Store(true)
		return nil
	}
	b = a.proposer.Take(head, l.Index)
	if skip {
		a.skip(l, head.Sources, b)
		return nil
	}
	a.items = items
	items, outdated := prepareEntry(a.machine, &head, l.Term, items)
	if outdated && b != nil {
		a.proposer.Fail(b, a.state.NotLeader())
		b = nil
	}
	began := time.Now()
	a.slow.begin(l.Index, began)
	applied := a.machine.Apply(l.Index, l.Term, head.Timestamp, head.Seed, items, a.sinks(b, &head, len(items)))
	a.slow.end()
	a.onApply(l.Index, head.Timestamp)
	now := time.Now()
	a.snapshotter.NoteApplyTime(now.Sub(began))
	clear(a.items)
	a.lastClock.Store(&proposal.Reading{Timestamp: head.Timestamp, At: now})
	a.advance(l.Index, len(l.Data))
	a.proposer.Requests().Applied(head.Sources, l.Index, l.Term, applied)
	if b != nil {
		if report := a.onCommit; report != nil && applied > 0 {
			report(now.Sub(b.Created()), applied, len(l.Data))
		}
		a.proposer.Finish(b, l.Index, l.Term, applied)
	}
	return nil
}

// fromDisk waits until a committed entry is on this node's disk, and returns it with its bytes. It returns nil if the node has to stop.
func (a *applier) fromDisk(l *raft.Log) *raft.Log {
	l, err := a.stores.Log.Fill(l)
	switch {
	case err != nil:
		a.fatal(err)
	case entry.IsUnreadable(l): // storage.Log.GetLog has ended the node
	case seeded.Bug == seeded.EarlyAcknowledgement:
		return l
	case !a.stores.Log.WaitDurable(l.Index): // the disk has failed
		a.fatal(fmt.Errorf("entry %d is committed and not on this disk", l.Index))
	default:
		return l
	}
	return nil
}

// prepareEntry corrects the head of an entry, and returns the items to apply. term is the entry's term in the log.
//
// An entry is outdated if its proposer lost the leadership and was elected again before Raft appended the entry. The items may have
// been proposed again meanwhile, so all nodes apply the entry without them.
func prepareEntry(m applierMachine, head *entry.Head, term uint64, items [][]byte) (_ [][]byte, outdated bool) {
	// The timestamp is too old if the proposer was delayed before it handed the entry to Raft, and other nodes led meanwhile.
	head.Timestamp = max(head.Timestamp, m.Clock())
	if head.Term != 0 && head.Term != term {
		head.Sources = nil
		return nil, true
	}
	return items, false
}

// advanceMachine moves the Machine to a change of the membership. It returns the Machine's term, which never goes back.
func advanceMachine(m applierMachine, index, term uint64) uint64 {
	_, last := m.Applied()
	term = max(term, last)
	m.Advance(index, term)
	return term
}

// skip leaves an entry out for good.
func (a *applier) skip(l *raft.Log, sources []entry.Source, b *proposal.Batch) {
	name := entry.Name(l.Index, l.Data)
	a.log.Warn("an entry of the log is skipped, because a majority of the voters was told to skip it", "entry", name)
	a.machine.Skip(l.Index, l.Term, name)
	a.proposer.Requests().SetUnknown(sources)
	a.advance(l.Index, len(l.Data))
	if b != nil {
		a.proposer.Fail(b, &proposal.UnknownError{Cause: errSkipped})
	}
}

// sinks returns the sinks of an entry with n items: those of the sessions that have proposed items on this node, or whose items were
// forwarded to the leader. The others are nil.
func (a *applier) sinks(b *proposal.Batch, head *entry.Head, n int) []any {
	if b != nil {
		return b.Sinks()
	}
	a.sinkBuf = slices.Grow(a.sinkBuf[:0], n)[:n]
	clear(a.sinkBuf)
	a.proposer.Requests().Sinks(head.Sources, a.sinkBuf)
	return a.sinkBuf
}

// fail ends this node after a panic, because its state may no longer be that of the other nodes. name is empty if the entry
// itself is damaged.
func (a *applier) fail(index uint64, name string, cause any, b *proposal.Batch) {
	a.stopped.Store(true)
	err := fmt.Errorf("entry %d: %v", index, cause)
	a.log.Error("an entry cannot be applied, this node stops", "index", index, "cause", cause,
		"stack", string(debug.Stack()))
	if newer, ok := cause.(interface{ NeedsUpgrade() bool }); name != "" && !(ok && newer.NeedsUpgrade()) {
		a.log.Error(skipping.Advice, "entry", a.skipper.Qualified(name))
	}
	if b != nil {
		a.proposer.Fail(b, &proposal.UnknownError{Cause: err})
	}
	a.proposer.Requests().SetAllUnknown()
	a.fatal(err)
}

// advance publishes that the Machine has applied the entry at index, and wakes the snapshotter if a snapshot is due.
func (a *applier) advance(index uint64, bytes int) {
	a.progress.Advance(index)
	a.tellCommits()
	a.snapshotter.NoteApplied(bytes)
}

// StoreConfiguration handles a committed change of the membership.
func (a *applier) StoreConfiguration(index uint64, members raft.Configuration) {
	if a.stopped.Load() {
		return
	}
	defer func() {
		if cause := recover(); cause != nil {
			a.fail(index, "", cause, nil)
		}
	}()
	term := advanceMachine(a.machine, index, a.stores.Log.Term(index))
	a.membershipIndex.Store(index)
	a.members.SetCommitted(members.Servers)
	a.members.NoteVote(index, members)
	a.proposer.LogAdvanced(index)
	a.proposer.Requests().Applied(nil, index, term, 0)
	a.advance(index, 0)
	a.reporter.MembersApplied(index, members.Servers)
	if a.state.AwaitRaft(a.tasks.Context()) {
		a.members.Applied(members)
	}
}

// Snapshot freezes the Machine's state.
func (a *applier) Snapshot() (_ raft.FSMSnapshot, err error) {
	defer panics.Catch(a.tasks.OnPanic, &err)
	if a.stopped.Load() {
		return nil, errors.New("this node has stopped applying entries")
	}
	write, release, err := a.machine.Snapshot()
	if err != nil {
		return nil, err
	}
	return &machineSnapshot{
		write:     write,
		release:   release,
		paced:     a.pacedUntilCancelled,
		report:    a.loads.Writing,
		fatal:     a.tasks.OnPanic,
		completed: a.snapshotter.NoteFrozen(),
	}, nil
}

// Restore replaces the Machine's state by that of a snapshot. Once Raft runs, an error is fatal: the old state is gone, and the
// new one is not there.
func (a *applier) Restore(source io.ReadCloser) (err error) {
	if a.stopped.Load() {
		return errors.New("this node has stopped applying entries")
	}
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("restoring a snapshot: %v", cause)
			a.log.Error("a snapshot cannot be restored", "cause", cause, "stack", string(debug.Stack()))
		}
		if err != nil && a.loadError == nil {
			a.loadError = err
		}
		if err != nil && a.state.Runs() {
			a.stopped.Store(true)
			a.fatal(fmt.Errorf("restoring a snapshot: %w", err))
		}
	}()
	if a.state.Runs() {
		a.unload()
	}
	about := snapshotMeta(source)
	if err := a.loads.Load(about, source, a.machine.Restore); err != nil {
		// The store compares the checksum only at the end. Unless it notices the damage, the snapshot counts as one of another version.
		_, _ = io.Copy(io.Discard, source)
		return err
	}
	if !a.state.Runs() && a.loadError != nil {
		if err := a.stores.CheckOlderSnapshot(); err != nil {
			return err
		}
	}
	if about != nil {
		a.members.SetCommitted(about.Configuration.Servers)
		a.reporter.MembersApplied(about.ConfigurationIndex, about.Configuration.Servers)
	}
	a.restored()
	return nil
}

// collectFrom is the size of the data, in bytes, from which on unload runs the garbage collector.
const collectFrom = 16 << 20

// unload frees the memory of the Machine's old state. The leader's snapshot has replaced that state on disk already.
func (a *applier) unload() {
	m, ok := a.machine.(interface{ Unload() })
	if !ok {
		return
	}
	large := a.snapshotter.DataSize() >= collectFrom
	m.Unload()
	if large { // by default the next collection would come when the heap has doubled
		debug.FreeOSMemory()
	}
}

// restored publishes that the Machine has the state of a snapshot.
func (a *applier) restored() {
	index, term := a.machine.Applied()
	if a.state.Runs() {
		a.installed.Store(index)
	}
	a.snapshotter.NoteRestored()
	a.lastClock.Store(&proposal.Reading{Timestamp: a.machine.Clock(), At: time.Now()})
	a.proposer.SnapshotRestored(index)
	a.proposer.Requests().Restored(term)
	a.progress.Advance(index)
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

// Persist writes the snapshot. The library closes the sink.
func (s *machineSnapshot) Persist(sink raft.SnapshotSink) (err error) {
	defer panics.Catch(s.fatal, &err)
	defer s.report()()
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
