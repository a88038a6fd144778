package reporting

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/event"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/raftstate"
	"github.com/redraftdb/redraft/cluster/internal/roster"
	"github.com/redraftdb/redraft/cluster/internal/tasks"
	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/snapshot/meter"
)

// Loads reports the progress of long-running work: writing, loading, sending and receiving a snapshot, and replaying the log after a
// start. It reports to the logger, and to Options.OnLoad and Options.OnReceive.
type Loads struct {
	Self     protocol.Self
	Tasks    *tasks.Set
	State    *raftstate.State
	Stores   *raftstate.Stores
	Progress *raftstate.Progress
	Names    *roster.Names
	Log      *slog.Logger

	// These are the functions of cluster.Options with the same names. SavedKeys and VerifySnapshot may be nil.
	OnLoad, OnReceive func(*meter.Meter) (ended func())
	SavedKeys         func() (done, total int64)
	VerifySnapshot    func(io.Reader) error
	// AppliedSinceSnapshot returns how much of the log has been applied since the last snapshot.
	AppliedSinceSnapshot func() (entries uint64, bytes int64)

	failures sync.Map // the IDs of the nodes whose last snapshot transfer failed; only the first failure in a row is logged
}

// Writing logs the progress of the snapshot that the Machine is writing, until stop is called.
func (l *Loads) Writing() (stop func()) {
	saved := l.SavedKeys
	if saved == nil {
		return func() {}
	}
	return meter.New(0, "keys").Report(func(r meter.Reading) {
		defer panics.Catch(l.Tasks.OnPanic, nil)
		r.Done, r.Total = saved()
		l.Log.Info("writing a snapshot", "progress", r.String())
	})
}

// Load calls restore with the data of a snapshot, and reports its progress. meta is nil if the snapshot has no metadata.
func (l *Loads) Load(meta *raft.SnapshotMeta, data io.Reader, restore func(io.Reader) error) error {
	if meta == nil {
		return restore(data)
	}
	m := meter.New(meta.Size, meter.Bytes)
	defer l.OnLoad(m)()
	defer m.Log(l.Log, "loading a snapshot")()
	if err := restore(m.Reader(data)); err != nil {
		if !l.State.Runs() { // once Raft runs, the error is fatal instead
			l.Log.Warn("a snapshot cannot be loaded; this node tries an older one, or its log", "snapshot", meta.ID, "error", err)
		}
		return err
	}
	text := "this node has loaded its snapshot"
	if l.State.Runs() {
		text = "this node has installed the leader's snapshot"
	}
	l.logSnapshot(text, meta.Index, meta.Size, m.At(time.Now()).Elapsed)
	return nil
}

// Taken logs that this node has taken a snapshot.
func (l *Loads) Taken(index uint64, size int64, took time.Duration) {
	l.logSnapshot("this node has taken a snapshot", index, size, took)
}

// logSnapshot logs an event about a snapshot that ends with the entry at index, and has size bytes.
func (l *Loads) logSnapshot(text string, index uint64, size int64, took time.Duration) {
	l.Log.Info(fmt.Sprintf("%s (%s, up to entry %d%s)", text, meter.Size(size), index, event.Of(l.Self.Group)),
		event.Snapshot.Attr(), "took", took.Round(time.Millisecond))
}

// Verify calls Options.VerifySnapshot, and logs its progress.
func (l *Loads) Verify(data io.Reader) error {
	if l.VerifySnapshot == nil {
		return nil
	}
	m := meter.New(l.Stores.Snapshots.Written(), meter.Bytes)
	defer m.Log(l.Log, "checking the leader's snapshot")()
	return l.VerifySnapshot(m.Reader(data))
}

// Sending implements transport.SnapshotObserver.
func (l *Loads) Sending(to raft.ServerID, request *raft.InstallSnapshotRequest, data io.Reader) (io.Reader, func(error)) {
	name := l.Names.OfID(string(to))
	m := meter.New(request.Size, meter.Bytes)
	stop := m.Log(l.Log, "sending a snapshot to "+name)
	return m.Reader(data), func(err error) {
		stop()
		r := m.At(time.Now())
		if err != nil && r.Done == 0 { // the member cannot be reached, which Outages logs
			return
		}
		l.noteResult(to, err, "a snapshot could not be sent to "+name+"; this node tries again")
		if err == nil {
			l.logSnapshot("this node has sent a snapshot to "+name, request.LastLogIndex, request.Size, r.Elapsed)
		}
	}
}

// Receiving implements transport.SnapshotObserver.
func (l *Loads) Receiving(request *raft.InstallSnapshotRequest, data io.Reader) (io.Reader, func(error)) {
	m := meter.New(request.Size, meter.Bytes)
	ended := l.OnReceive(m)
	stop := m.Log(l.Log, "receiving the leader's snapshot")
	return m.Reader(data), func(err error) {
		stop()
		ended()
		l.noteResult(raft.ServerID(request.ID), err, "the leader's snapshot could not be installed; the leader sends it again")
	}
}

// noteResult logs a warning if the transfer of a snapshot to or from a node has failed, unless the previous transfer failed too.
func (l *Loads) noteResult(peer raft.ServerID, err error, warning string) {
	if err == nil {
		l.failures.Delete(peer)
		return
	}
	_, failedBefore := l.failures.Swap(peer, true)
	if !failedBefore && !l.Tasks.Stopping() {
		l.Log.Warn(warning, "error", err)
	}
}

// ReplayPoll is how often Replay measures the applier's progress. A shorter replay is not reported.
const ReplayPoll = 100 * time.Millisecond

// Replay reports the progress of replaying the log. snapshotIndex is the last index of the snapshot, and lastIndex is the last index of the
// log, both at the time when the node started. Raft applies the entries between them when a leader has said that they are committed. Replay
// returns after that, or when the group stops.
func (l *Loads) Replay(snapshotIndex, lastIndex uint64) {
	if snapshotIndex >= lastIndex || l.Progress.Wait(l.Tasks.Context(), snapshotIndex+1) != nil {
		return
	}
	m := meter.New(0, meter.Bytes)
	var counted int64 // the applier's byte counter at the last poll; each snapshot lowers it
	poll := func() (inProgress bool) {
		end := min(lastIndex, l.State.Raft().CommitIndex())
		ctx, cancel := context.WithTimeout(l.Tasks.Context(), ReplayPoll)
		defer cancel()
		err := l.Progress.Wait(ctx, end)
		_, bytes := l.AppliedSinceSnapshot()
		m.Add(max(0, bytes-counted))
		counted = bytes
		m.Extrapolate(l.Progress.Index()-snapshotIndex, end-snapshotIndex)
		return errors.Is(err, context.DeadlineExceeded)
	}
	if !poll() {
		return
	}
	defer l.OnLoad(m)()
	defer m.Log(l.Log, "replaying the log")()
	for poll() {
	}
}
