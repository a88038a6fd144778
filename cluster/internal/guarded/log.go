package guarded

import (
	"errors"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/panics"
)

var errReadOnly = errors.New("this node cannot go on, and does not change its log any more")

// Log is a raft.LogStore without gaps. All exported fields are required.
type Log struct {
	Store raft.LogStore
	// Fatal stops the node, and Failed reports whether the node has been stopped by any fatal error.
	Fatal  func(error)
	Failed func() bool

	readOnly atomic.Bool // set once GetLog has returned a stand-in for an unreadable entry
}

// IsMonotonic implements raft.MonotonicLogStore.
func (l *Log) IsMonotonic() bool { return true }

// GetLog implements raft.LogStore. The log of a node that has failed may lack entries that hashicorp/raft expects to find. For such an
// entry, GetLog returns a stand-in: a command with no data, which is neither applied nor sent (entry.IsUnreadable). Raft may mistake the
// stand-in for a conflict with the leader's log, and try to delete good entries. So the log is read-only from then on.
func (l *Log) GetLog(index uint64, e *raft.Log) error {
	if err := l.read(index, e); err == nil || !l.Failed() {
		return err
	}
	l.readOnly.Store(true)
	*e = raft.Log{Index: index, Type: raft.LogCommand}
	return nil
}

func (l *Log) read(index uint64, e *raft.Log) (err error) {
	defer panics.Catch(l.Fatal, &err)
	return l.Store.GetLog(index, e)
}

// StoreLog implements raft.LogStore.
func (l *Log) StoreLog(e *raft.Log) error { return l.StoreLogs([]*raft.Log{e}) }

// StoreLogs implements raft.LogStore.
func (l *Log) StoreLogs(entries []*raft.Log) (err error) {
	defer panics.Catch(l.Fatal, &err)
	if l.readOnly.Load() {
		return errReadOnly
	}
	return l.Store.StoreLogs(entries)
}

// DeleteRange implements raft.LogStore.
func (l *Log) DeleteRange(first, last uint64) (err error) {
	defer panics.Catch(l.Fatal, &err)
	if l.readOnly.Load() {
		return errReadOnly
	}
	return l.Store.DeleteRange(first, last)
}

// FirstIndex implements raft.LogStore.
func (l *Log) FirstIndex() (index uint64, err error) {
	defer panics.Catch(l.Fatal, &err)
	return l.Store.FirstIndex()
}

// LastIndex implements raft.LogStore.
func (l *Log) LastIndex() (index uint64, err error) {
	defer panics.Catch(l.Fatal, &err)
	return l.Store.LastIndex()
}
