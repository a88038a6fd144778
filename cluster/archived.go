package cluster

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/redraftdb/redraft/cluster/archive"
	"github.com/redraftdb/redraft/cluster/entry"
	"github.com/redraftdb/redraft/cluster/internal/apply"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
)

// This file provides what backups and the archive need: the newest snapshot, the applied entries, and a way to replay those entries.

// OpenSnapshot opens a snapshot of the given group with everything that this node has applied before the call, and returns its size in
// bytes. It takes a new snapshot if the newest one is too old. The reader holds an open file but no lock, and stays valid when newer
// snapshots are taken. If the file is damaged, the final Read returns an error instead of the last bytes.
func (n *Node) OpenSnapshot(ctx context.Context, groupNumber int) (io.ReadCloser, int64, error) {
	g, err := n.group(groupNumber)
	if err != nil {
		return nil, 0, err
	}
	applied := g.progress.Index()
	if g.stores.Snapshots.Newest().Index < applied {
		// An error does not matter if the leader has sent a snapshot meanwhile.
		if err := g.snapshotter.Take(ctx); err != nil && g.stores.Snapshots.Newest().Index < applied {
			return nil, 0, fmt.Errorf("taking a snapshot: %w", err)
		}
	}
	return g.openNewestSnapshot(applied)
}

// openNewestSnapshot opens the newest snapshot, which must reach up to index. It does so on one of the group's goroutines, so that the
// group cannot be dropped meanwhile: the store would mistake the deleted files for damage.
func (g *group) openNewestSnapshot(index uint64) (file io.ReadCloser, size int64, err error) {
	err = protocol.ErrNoGroup
	done := make(chan struct{})
	open := func() {
		defer close(done)
		file, size, err = g.stores.Snapshots.OpenNewest(index)
	}
	if g.tasks.Spawn(open) {
		<-done
	}
	return file, size, err
}

// AppliedLog returns the entries of a group that this node has applied and that are still in its log.
func (n *Node) AppliedLog(groupNumber int) (archive.Log, error) {
	g, err := n.group(groupNumber)
	if err != nil {
		return nil, err
	}
	return g.appliedLog, nil
}

// openArchive opens the archive of a data group. It is called before the group's goroutines start.
func (g *group) openArchive() {
	if open := g.options.OpenArchive; open != nil && g.number != 0 {
		g.options.Archive = open(g.number, g.appliedLog)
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

// ApplyArchived applies an entry of an archive to a Machine that belongs to no node, in the same way as the nodes did. skipped
// lists the names of the entries that the nodes skipped. If the entry is a command whose timestamp is later than maxTimestamp (in ms since
// the epoch), ApplyArchived applies nothing and sets tooLate. After an error the Machine must not be used.
func ApplyArchived(m Machine, e archive.Entry, skipped []string, maxTimestamp int64) (tooLate bool, err error) {
	switch e.Kind {
	case archive.NoOp:
		return false, nil
	case archive.Membership:
		apply.AdvanceMachine(m, e.Index, e.Term)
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
	times := head.AppendTimes(nil)
	items, _ = apply.PrepareEntry(m, &head, e.Term, items)
	switch {
	case head.Timestamp > maxTimestamp:
		return true, nil
	case slices.Contains(skipped, name):
		m.Skip(e.Index, e.Term, name)
	default:
		m.ApplyAt(e.Index, e.Term, head.Timestamp, times, head.Seed, items, make([]any, len(items)))
	}
	return false, nil
}
