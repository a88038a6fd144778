package cluster

import (
	"context"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/archive"
	"github.com/redraftdb/redraft/cluster/internal/raftstate"
)

// appliedLog implements archive.Log.
type appliedLog struct {
	machine          Machine
	stores           *raftstate.Stores
	progress         *raftstate.Progress
	installed        func() uint64 // the index of the last snapshot received from a leader since this node started, or 0
	clockLag         func() int64  // see Node.ClockLag
	waitLinearizable func(context.Context) error
}

// Range returns the indexes of the first and last applied entries in the log. It excludes the entries that a snapshot from the leader
// covers, because Raft empties the log only after the Machine has loaded that snapshot. Until then the log may have entries with these
// indexes that were never committed.
func (l *appliedLog) Range() (first, last uint64) {
	last = l.progress.Index() // read before l.installed, because the applier updates them in the opposite order
	first, err := l.stores.Log.FirstIndex()
	if err != nil || first == 0 {
		first = last + 1
	}
	return max(first, l.installed()+1), last
}

func (l *appliedLog) Read(index uint64) (archive.Entry, error) {
	var e raft.Log
	if err := l.stores.Log.ReadCommitted(index, &e); err != nil {
		return archive.Entry{}, err
	}
	return archivedEntry(&e), nil
}

func archivedEntry(e *raft.Log) archive.Entry {
	archived := archive.Entry{Index: e.Index, Term: e.Term, Kind: archive.NoOp}
	switch e.Type {
	case raft.LogCommand:
		archived.Kind = archive.Command
		archived.Data = e.Data
	case raft.LogConfiguration:
		archived.Kind = archive.Membership
	}
	return archived
}

func (l *appliedLog) Skipped() []string { return l.machine.Skipped() }

// Confirm returns the group's present time in ms since the epoch, and an index that covers everything acknowledged before that time.
func (l *appliedLog) Confirm(ctx context.Context) (index uint64, timestamp int64, err error) {
	timestamp = l.machine.Clock() // before the lag, so that an entry in between makes the sum too early rather than too late
	timestamp += l.clockLag()
	err = l.waitLinearizable(ctx)
	return l.progress.Index(), timestamp, err
}
