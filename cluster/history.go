package cluster

import (
	"errors"
	"io/fs"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/archive"
	"github.com/redraftdb/redraft/cluster/internal/compaction"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/undo"
	"github.com/redraftdb/redraft/cluster/storage"
	"github.com/redraftdb/redraft/cluster/storage/snapshots"
)

// This file lets another process read a group's snapshots and applied entries from a data directory, while the node runs.

type (
	// A History is a directory with snapshots and a log of one group: its stores, or the files that the node keeps to undo flushes (see
	// FlushReporter).
	History = undo.History
	// A KeptFlush is the position of a flush in the log of a History.
	KeptFlush = undo.Flush
)

const (
	// HistoryFile is the name of a file that each History has.
	HistoryFile = undo.AppliedFile
	// HistoryDelay is how long an applied entry may take to appear in a History, on a node that is not overloaded.
	HistoryDelay = compaction.SpaceInterval + 400*time.Millisecond
	// HistoryCurrentDelay is the maximum time by which History.Current lags behind the log's time on a node that is not overloaded.
	HistoryCurrentDelay = protocol.StatusInterval + compaction.SpaceInterval + time.Second
)

// ReadHistory describes the History in dir.
func ReadHistory(dir string) (History, error) { return undo.ReadHistory(dir) }

// HistorySnapshots lists the snapshots in a History. The node may remove them at any time.
func HistorySnapshots(h History) ([]snapshots.StateFile, error) { return snapshots.StateFiles(h.Dir) }

// HistoryLog reads the entries of a History. It keeps their files open, so the node may truncate its log meanwhile.
type HistoryLog struct{ log *storage.Reader }

// OpenHistoryLog opens the log of a History. The caller must call Close.
func OpenHistoryLog(h History) (*HistoryLog, error) {
	const attempts = 5
	for i := 1; ; i++ {
		log, err := storage.OpenReader(h.Dir)
		if err == nil {
			return &HistoryLog{log}, nil
		}
		if i == attempts || !errors.Is(err, fs.ErrNotExist) { // ErrNotExist means that the node has just removed a segment
			return nil, err
		}
	}
}

// Read returns the entry at index, which should be between History.First and History.Last, inclusive. Entries outside that range may never
// have been committed.
func (l *HistoryLog) Read(index uint64) (archive.Entry, error) {
	var e raft.Log
	if err := l.log.Read(index, &e); err != nil {
		return archive.Entry{}, err
	}
	return archivedEntry(&e), nil
}

// Close closes the files.
func (l *HistoryLog) Close() { _ = l.log.Close() } // they were only read
