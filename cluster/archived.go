package cluster

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/archive"
	"github.com/redraftdb/redraft/cluster/entry"
)

// This file has what backups and the archive need: the newest snapshot, the entries that were applied, and a way to apply
// them again.

// OpenSnapshot opens a snapshot with everything that this node has applied before the call, and returns its size in bytes. It
// takes one if the newest is too old. The reader holds only a file, and stays valid when newer snapshots are taken. If the file is
// damaged, it returns an error instead of the last bytes.
func (n *Node) OpenSnapshot(ctx context.Context, number int) (io.ReadCloser, int64, error) {
	g, err := n.group(number)
	if err != nil {
		return nil, 0, err
	}
	applied := g.progress.Index()
	if g.stores.Snapshots.Newest().Index < applied {
		// An error does not matter if the leader has sent a snapshot meanwhile.
		if err := g.snapshotter.take(ctx); err != nil && g.stores.Snapshots.Newest().Index < applied {
			return nil, 0, fmt.Errorf("taking a snapshot: %w", err)
		}
	}
	return g.stores.Snapshots.OpenNewest(applied)
}

// AppliedLog returns the entries of a group that this node has applied, as far as its log still has them.
func (n *Node) AppliedLog(number int) (archive.Log, error) {
	g, err := n.group(number)
	if err != nil {
		return nil, err
	}
	return appliedLog{g}, nil
}

// appliedLog implements archive.Log.
type appliedLog struct{ group *group }

// Range leaves out the entries that a snapshot from the leader covers. Raft empties the log only after the Machine has loaded
// that snapshot. Until then the log may have entries with these indexes that were never committed.
func (l appliedLog) Range() (first, last uint64) {
	g := l.group
	last = g.progress.Index() // before installed, which the applier sets first
	first, err := g.stores.Log.FirstIndex()
	if err != nil || first == 0 {
		first = last + 1
	}
	return max(first, g.applier.installed.Load()+1), last
}

func (l appliedLog) Read(index uint64) (archive.Entry, error) {
	var e raft.Log
	if err := l.group.stores.Log.ReadCommitted(index, &e); err != nil {
		return archive.Entry{}, err
	}
	return archivedEntry(&e), nil
}

func archivedEntry(e *raft.Log) archive.Entry {
	archived := archive.Entry{Index: e.Index, Term: e.Term, Kind: archive.NoOp}
	switch e.Type {
	case raft.LogCommand:
		archived.Kind, archived.Data = archive.Command, e.Data
	case raft.LogConfiguration:
		archived.Kind = archive.Membership
	}
	return archived
}

func (l appliedLog) Skipped() []string { return l.group.machine.Skipped() }

// Confirm returns the group's present time in ms since the epoch, and an index that covers all that was acknowledged until then.
func (l appliedLog) Confirm(ctx context.Context) (index uint64, timestamp int64, err error) {
	g := l.group
	timestamp = g.machine.Clock() + g.clockLag()
	err = g.node.WaitLinearizable(ctx, g.number, false)
	return g.progress.Index(), timestamp, err
}

// Archive is what the log needs to know of an archive. Its methods may be called from any goroutine.
type Archive interface {
	// Archived returns the index of the last entry that the archive no longer needs from the log. It must not wait.
	Archived() uint64
	// Flush copies the applied entries now. It returns when they are in the archive, when that has failed, or when ctx ends.
	Flush(ctx context.Context)
}

// GroupArchive is the Archive of a data group.
type GroupArchive interface {
	Archive
	// Close is called before the node gives up its copy of the group. It returns when the last entries are copied, or when ctx ends.
	Close(ctx context.Context)
}

// openArchive gives a data group its archive, before its goroutines start.
func (g *group) openArchive() {
	if open := g.options.OpenArchive; open != nil && g.number != 0 {
		g.options.Archive = open(g.number, appliedLog{g})
	}
}

// closeArchive undoes openArchive.
func (g *group) closeArchive() {
	const timeout = 5 * time.Second
	if a, ok := g.options.Archive.(GroupArchive); ok {
		ctx, cancel := context.WithTimeout(g.tasks.Context(), timeout)
		defer cancel()
		a.Close(ctx)
	}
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
	g := s.group
	if a := g.options.Archive; a != nil && a.Archived() < g.stores.Snapshots.Newest().Index {
		ctx, cancel := context.WithTimeout(g.tasks.Context(), archiveWait)
		defer cancel()
		a.Flush(ctx)
	}
}

// keepForArchive returns the first entry that stays in the log. from is the first one that would stay without an archive. Entries that are
// not archived yet stay too, up to the smallest of three limits: maxArchiveBacklog, a quarter of the spare space, and the limit of the log.
func (s *snapshotter) keepForArchive(from, snapshot uint64) (uint64, error) {
	g := s.group
	if g.options.Archive == nil {
		return from, nil
	}
	needed := g.options.Archive.Archived() + 1
	if needed >= from || g.space.isShort() {
		return from, nil
	}
	bytes := s.trailingBytes() + min(maxArchiveBacklog, g.space.usage.Load().Spare()/4)
	if limit := g.node.logLimit(); limit > 0 {
		bytes = min(bytes, limit/logShares*logShare)
	}
	oldest, err := g.stores.Log.FirstToKeep(bytes, snapshot)
	return min(from, max(needed, oldest)), err
}

// ApplyArchived applies an entry of an archive to a Machine that belongs to no node, in the same way as the nodes did. skipped
// names the entries that they have skipped. If the entry is a command with a timestamp after until, in ms since the epoch, nothing
// is applied, and late is set. After an error the Machine must not be used.
func ApplyArchived(m Machine, e archive.Entry, skipped []string, until int64) (late bool, err error) {
	switch e.Kind {
	case archive.NoOp:
		return false, nil
	case archive.Membership:
		advanceMachine(m, e.Index, e.Term)
		return false, nil
	}
	head, items, err := entry.Decode(e.Data, nil)
	if err != nil {
		return false, fmt.Errorf("entry %d: %w", e.Index, err)
	}
	name := entry.Name(e.Index, e.Data)
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("entry %s cannot be applied: %v", name, cause)
		}
	}()
	items, _ = prepareEntry(m, &head, e.Term, items)
	switch {
	case head.Timestamp > until:
		return true, nil
	case slices.Contains(skipped, name):
		m.Skip(e.Index, e.Term, name)
	default:
		m.Apply(e.Index, e.Term, head.Timestamp, head.Seed, items, make([]any, len(items)))
	}
	return false, nil
}
