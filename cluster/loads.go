package cluster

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

// loadReporter reports the progress of long work: writing, loading, sending and receiving a snapshot, and replaying the log after a
// start. It reports in the log, and to Options.OnLoad and Options.OnReceive.
type loadReporter struct {
	self     protocol.Self
	tasks    *tasks.Set
	state    *raftstate.State
	stores   *raftstate.Stores
	progress *raftstate.Progress
	names    *roster.Names
	log      *slog.Logger

	// These are the functions of cluster.Options with the same names. savedKeys and verifySnapshot may be nil.
	onLoad, onReceive func(*meter.Meter) (ended func())
	savedKeys         func() (done, total int64)
	verifySnapshot    func(io.Reader) error
	// appliedSinceSnapshot returns how much of the log has been applied since the last snapshot.
	appliedSinceSnapshot func() (entries uint64, bytes int64)

	failures sync.Map // the ids of the nodes with which the last snapshot transfer has failed; only the first failure is logged
}

// writing reports how far the Machine is with the snapshot that it writes, until stop is called.
func (l *loadReporter) writing() (stop func()) {
	saved := l.savedKeys
	if saved == nil {
		return func() {}
	}
	return meter.New(0, "keys").Report(func(r meter.Reading) {
		defer panics.Catch(l.tasks.OnPanic, nil)
		r.Done, r.Total = saved()
		l.log.Info("writing a snapshot", "progress", r.String())
	})
}

// load calls restore with the data of a snapshot, and reports how far it is. about is nil if nothing is known about the snapshot.
func (l *loadReporter) load(about *raft.SnapshotMeta, data io.Reader, restore func(io.Reader) error) error {
	if about == nil {
		return restore(data)
	}
	m := meter.New(about.Size, meter.Bytes)
	defer l.onLoad(m)()
	defer m.Log(l.log, "loading a snapshot")()
	if err := restore(m.Reader(data)); err != nil {
		if !l.state.Runs() { // otherwise the error is fatal
			l.log.Warn("a snapshot cannot be loaded; this node tries an older one, or its log", "snapshot", about.ID, "error", err)
		}
		return err
	}
	text := "this node has loaded its snapshot"
	if l.state.Runs() {
		text = "this node has installed the leader's snapshot"
	}
	l.logSnapshot(text, about.Index, about.Size, m.At(time.Now()).Elapsed)
	return nil
}

// taken logs that this node has taken a snapshot.
func (l *loadReporter) taken(index uint64, size int64, took time.Duration) {
	l.logSnapshot("this node has taken a snapshot", index, size, took)
}

// logSnapshot logs an event about a snapshot that ends with the entry at index, and has size bytes.
func (l *loadReporter) logSnapshot(text string, index uint64, size int64, took time.Duration) {
	l.log.Info(fmt.Sprintf("%s (%s, up to entry %d%s)", text, meter.Size(size), index, event.Of(l.self.Group)),
		event.Snapshot.Attr(), "took", took.Round(time.Millisecond))
}

// verify calls Options.VerifySnapshot, and logs its progress.
func (l *loadReporter) verify(data io.Reader) error {
	if l.verifySnapshot == nil {
		return nil
	}
	m := meter.New(l.stores.Snapshots.Written(), meter.Bytes)
	defer m.Log(l.log, "checking the leader's snapshot")()
	return l.verifySnapshot(m.Reader(data))
}

// Sending implements transport.SnapshotObserver.
func (l *loadReporter) Sending(to raft.ServerID, request *raft.InstallSnapshotRequest, data io.Reader) (io.Reader, func(error)) {
	name := l.names.OfID(string(to))
	m := meter.New(request.Size, meter.Bytes)
	stop := m.Log(l.log, "sending a snapshot to "+name)
	return m.Reader(data), func(err error) {
		stop()
		r := m.At(time.Now())
		if err != nil && r.Done == 0 { // the member cannot be reached, which outages.go logs
			return
		}
		l.noteResult(to, err, "a snapshot could not be sent to "+name+"; this node tries again")
		if err == nil {
			l.logSnapshot("this node has sent a snapshot to "+name, request.LastLogIndex, request.Size, r.Elapsed)
		}
	}
}

// Receiving implements transport.SnapshotObserver.
func (l *loadReporter) Receiving(request *raft.InstallSnapshotRequest, data io.Reader) (io.Reader, func(error)) {
	m := meter.New(request.Size, meter.Bytes)
	ended := l.onReceive(m)
	stop := m.Log(l.log, "receiving the leader's snapshot")
	return m.Reader(data), func(err error) {
		stop()
		ended()
		l.noteResult(raft.ServerID(request.ID), err, "the leader's snapshot could not be installed; the leader sends it again")
	}
}

// noteResult logs a warning if the transfer of a snapshot to or from a node has failed, unless the one before it has failed too.
func (l *loadReporter) noteResult(other raft.ServerID, err error, warning string) {
	if err == nil {
		l.failures.Delete(other)
		return
	}
	_, again := l.failures.Swap(other, true)
	if !again && !l.tasks.Stopping() {
		l.log.Warn(warning, "error", err)
	}
}

// replayPoll is how often replay measures how far the applier is. A shorter replay is not reported.
const replayPoll = 100 * time.Millisecond

// replay reports the progress of replaying the log. from is the last index of the snapshot, and last that of the log, both at the start.
// Raft applies the entries between them when a leader has said that they are committed. replay returns after that, or when the group stops.
func (l *loadReporter) replay(from, last uint64) {
	if from >= last || l.progress.Wait(l.tasks.Context(), from+1) != nil {
		return
	}
	m := meter.New(0, meter.Bytes)
	var counted int64 // what the applier's counter of bytes was at the last poll; each snapshot lowers it
	poll := func() (goesOn bool) {
		end := min(last, l.state.Raft().CommitIndex())
		ctx, cancel := context.WithTimeout(l.tasks.Context(), replayPoll)
		defer cancel()
		err := l.progress.Wait(ctx, end)
		_, bytes := l.appliedSinceSnapshot()
		m.Add(max(0, bytes-counted))
		counted = bytes
		m.Extrapolate(l.progress.Index()-from, end-from)
		return errors.Is(err, context.DeadlineExceeded)
	}
	if !poll() {
		return
	}
	defer l.onLoad(m)()
	defer m.Log(l.log, "replaying the log")()
	for poll() {
	}
}
