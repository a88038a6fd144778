package cluster

import (
	"fmt"
	"math"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/event"
	"github.com/redraftdb/redraft/cluster/internal/guarded"
	"github.com/redraftdb/redraft/cluster/internal/seeded"
	"github.com/redraftdb/redraft/cluster/liblog"
	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/cluster/storage"
	"github.com/redraftdb/redraft/cluster/storage/snapshots"
	"github.com/redraftdb/redraft/cluster/transport"
)

// idlePause is the minimum time that hashicorp/raft waits before it sends a follower a message without entries. The maximum is twice that.
// Package transport tells followers of new commits sooner, and sends these messages itself once the leader is idle.
const idlePause = 50 * time.Millisecond

// maxAppendEntries is the maximum number of entries in one AppendEntries message.
const maxAppendEntries = 128

// openGroup opens the stores of a group and starts Raft with them.
func openGroup(base groupBase) (*group, error) {
	g := newGroup(base)
	if err := g.open(); err != nil {
		g.tasks.Cancel()
		if g.transport != nil {
			_ = g.transport.Close()
		}
		_ = g.stores.Close()
		return nil, err
	}
	return g, nil
}

func (g *group) open() (err error) {
	defer panics.Catch(g.node.fatal, &err)
	dir := g.dir.Stores()
	if err := g.options.Disk.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	raftLogger := liblog.New(g.log, "raft")
	g.stores.Stable, err = storage.OpenStableOn(g.options.Disk, dir, g.fatal)
	if err != nil {
		return err
	}
	g.stores.Snapshots, err = snapshots.Open(dir, g.snapshotOptions())
	if err != nil {
		return err
	}
	g.stores.Log, err = storage.OpenLog(dir, g.logOptions())
	if err != nil {
		return err
	}
	config := g.config(raftLogger)
	if err := g.checkState(config, g.dir.Identity()); err != nil {
		return err
	}
	if err := g.claimant.Begin(); err != nil {
		return err
	}
	g.openTransport(raftLogger)
	g.wireToTransport()
	if g.createdFromData {
		config.NoSnapshotRestoreOnStart = true
		g.applier.Restored()
		g.reporter.SetFirstMembers([]raft.Server{{ID: g.node.raftID(), Address: raft.ServerAddress(g.node.addr)}})
	}
	if err := g.startRaft(config); err != nil {
		return fmt.Errorf("starting raft: %w", err)
	}
	g.election = &electionTimer{raft: g.state.Raft(), transport: g.transport, timeout: g.options.HeartbeatTimeout, log: g.log}
	if g.members.IsOnlyVoter() {
		return g.election.checkLeaderNow() // there can be no other leader to wait for
	}
	return nil
}

// logOptions returns the options of the group's log. The snapshots have to be open.
func (g *group) logOptions() storage.Options {
	o := g.storageOptions()
	o.Fatal = g.fatal
	o.Leads = g.state.LeadsOthers
	o.NewestSnapshot = g.stores.Snapshots.Newest
	o.Stored = g.options.OnLogWrite
	o.SegmentBytes = g.space.SegmentBytes
	o.Grown = g.space.Notify
	o.WrapLog = g.options.wrapLog
	return o
}

func (g *group) snapshotOptions() snapshots.Options {
	return snapshots.Options{
		Disk:          g.options.Disk,
		Log:           g.log,
		Verify:        g.loads.Verify,
		OnNewest:      g.snapshotCompleted,
		Replace:       g.snapshotter.Request,
		HasSpace:      g.space.AllowsSnapshot,
		SpaceShort:    g.space.IsShort,
		BugUseDamaged: seeded.Bug == seeded.DamagedSnapshot,
		BugKeepFailed: seeded.Bug == seeded.FullDisks,
	}
}

// snapshotCompleted is called with the file of the newest snapshot, before older snapshots and entries are removed.
func (g *group) snapshotCompleted(path string) {
	g.undo.snapshotCompleted()
	if report := g.options.OnSnapshot; report != nil {
		report(path)
	}
}

// startRaft starts Raft, which loads the newest snapshot at once, and replays the log when it knows a leader.
func (g *group) startRaft(config *raft.Config) error {
	lastIndex, err := g.stores.Log.LastIndex()
	if err != nil {
		return err
	}
	snapshotIndex := g.stores.Snapshots.Newest().Index
	g.reporter.SetStartIndex(max(lastIndex, snapshotIndex, g.joiner.Confirmed()))
	r, err := g.newRaft(config)
	if err != nil {
		return err
	}
	g.state.SetRaft(r)
	g.tasks.Spawn(func() { g.loads.Replay(snapshotIndex, lastIndex) })
	return nil
}

// newRaft starts Raft with the stores. If an entry is missing between the snapshot and the end of the log, hashicorp/raft panics, and
// newRaft returns the panic as an error.
func (g *group) newRaft(config *raft.Config) (r *raft.Raft, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("the log does not continue the newest snapshot that can be read: %v", cause)
		}
	}()
	logs := notifyingLog{Log: g.stores.Log, transport: g.transport, dir: g.dir, withheld: g.withholdsLog}
	start := func() (*raft.Raft, error) {
		fatal := g.node.fatal
		return raft.NewRaft(config, g.applier,
			&guarded.Log{Store: logs, Fatal: fatal, Failed: g.node.hosted.isSilenced},
			&guarded.Stable{Store: g.stores.Stable, Fatal: fatal},
			guarded.Snapshots{Store: g.stores.Snapshots, Fatal: fatal},
			g.transport)
	}
	r, err = start()
	if err != nil && g.stores.CanStartFromLog() {
		r, err = start()
	}
	if cause := g.applier.LoadError; err != nil && cause != nil {
		err = fmt.Errorf("%w: %w; if another version of this program can load the snapshot, start that one", err, cause)
	}
	return r, err
}

// config returns the configuration for hashicorp/raft. It keeps Raft from taking snapshots by itself; the snapshotter decides when to take
// them.
func (g *group) config(logger hclog.Logger) *raft.Config {
	o := g.options
	c := raft.DefaultConfig()
	c.LocalID = g.node.raftID()
	c.HeartbeatTimeout = o.HeartbeatTimeout
	c.ElectionTimeout = o.ElectionTimeout
	c.LeaderLeaseTimeout = o.HeartbeatTimeout - time.Millisecond
	c.CommitTimeout = max(o.CommitTimeout, idlePause)
	c.MaxAppendEntries = maxAppendEntries
	c.ShutdownOnRemove = false
	c.SnapshotInterval = 24 * time.Hour
	c.SnapshotThreshold = math.MaxUint64
	c.TrailingLogs = math.MaxUint64 // the snapshotter compacts the log
	c.NotifyCh = g.leadershipNotices
	c.Logger = logger
	c.NoLegacyTelemetry = true
	return c
}

// checkState compares the stores with node.json. If this node has created a cluster, it writes the first entry of the log.
func (g *group) checkState(config *raft.Config, id datadir.Identity) error {
	if id.Bootstrapping {
		if err := g.stores.UndoUnfinishedBootstrap(); err != nil {
			return err
		}
	}
	hasState, err := raft.HasExistingState(g.stores.Log, g.stores.Stable, g.stores.Snapshots)
	if err != nil {
		return err
	}
	switch {
	case id.Bootstrapping:
		if !hasState {
			self := raft.Server{ID: g.node.raftID(), Address: raft.ServerAddress(g.node.addr)}
			err = raft.BootstrapCluster(config, g.stores.Log, g.stores.Stable, g.stores.Snapshots, &transport.Transport{},
				raft.Configuration{Servers: []raft.Server{self}})
			if err != nil {
				return fmt.Errorf("creating a cluster: %w", err)
			}
		}
		return g.dir.Save(func(id *datadir.Identity) { id.Bootstrapping = false })
	case !hasState && !id.Joining:
		return fmt.Errorf("directory %s is of node %s of cluster %s, but its log is gone; "+
			"to let the node join anew, remove the directory and this id from the cluster",
			g.dir.Path(), id.NodeID, id.ClusterID)
	case g.self.Group == 0 && g.hasEarlierEntries():
		g.log.Info(g.options.ClientAddr+" (this node) has started again", event.Outage.Attr())
	}
	return nil
}

// hasEarlierEntries reports whether the stores hold entries from an earlier run of this node.
func (g *group) hasEarlierEntries() bool {
	last, _ := g.stores.Log.LastIndex() // startRaft reports an error
	return !g.createdFromData && max(last, g.stores.Snapshots.Newest().Index) > 0
}

// runGroup starts Raft for a group of which this node is a member.
func (n *Node) runGroup(base groupBase) error {
	g, err := openGroup(base)
	if err != nil {
		return err
	}
	g.openArchive()
	n.hosted.add(g)
	g.start()
	return nil
}
