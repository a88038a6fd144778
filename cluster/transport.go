package cluster

import (
	"errors"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/committed"
	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/internal/branch"
	"github.com/redraftdb/redraft/cluster/internal/seeded"
	"github.com/redraftdb/redraft/cluster/lease"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/cluster/storage"
	"github.com/redraftdb/redraft/cluster/transport"
)

// notifyingLog is the log as Raft uses it. New entries wake the transport of an idle leader.
type notifyingLog struct {
	*storage.Log
	transport *transport.Transport
	dir       *datadir.Dir // its identity records the confirmed entry
	withheld  func() bool  // see group.withholdsLog
}

// GetLog implements raft.LogStore. For a large entry it may return a stub without the data. The transport and the applier load the data
// with storage.Log.Fill.
//
// Raft sends a snapshot only if it cannot find an entry. So if the log is withheld from new members, its first entry is reported as
// missing, as if it had been compacted. A leader's Raft reads entries that it has applied only to send them.
func (l notifyingLog) GetLog(index uint64, e *raft.Log) error {
	if index == 1 && l.withheld() {
		return raft.ErrLogNotFound
	}
	return l.GetLogOrStub(index, e)
}

// withholdsLog reports whether this node leads, and a new member should get its snapshot instead of the log.
func (g *group) withholdsLog() bool {
	return g.snapshotter.NewMemberPrefersSnapshot() && g.state.LeadsOthers()
}

var errLacksConfirmed = errors.New("a node cannot lead before it has the entry with which this one has joined")

// StoreLogs implements raft.LogStore. It rejects an entry that contradicts Identity.Confirmed, the entry with which a leader last confirmed
// this node; see step 6 of package join. That happens if this node has elected itself in an old membership: the first entry of its term is
// rejected, and the error makes it a follower again.
func (l notifyingLog) StoreLogs(entries []*raft.Log) error {
	confirmed := l.dir.Identity().Confirmed
	if len(entries) > 0 && entries[0].Index <= confirmed.Index && entries[0].Term > confirmed.Term {
		return errLacksConfirmed
	}
	defer l.transport.EntriesAppended()
	return l.Log.StoreLogs(entries)
}

// guardedStorage is the stores as the transport uses them.
type guardedStorage struct {
	*committed.Storage
	*branch.Guard
}

// openTransport starts the transport of a group whose stores are open.
func (g *group) openTransport(libraryLog hclog.Logger) {
	g.voter = lease.NewVoter(g.options.LeaseClock, g.options.LeaseTimeout, g.node.startupVoteDelay(), g.log)
	g.committed = committed.New(committed.Options{
		Log:                g.stores.Log,
		Snapshots:          g.stores.Snapshots,
		CommitIndex:        g.state.CommitIndex,
		SnapshotLock:       &g.snapshotter.InProgress,
		BugInstallLate:     seeded.Bug == seeded.LateSnapshot,
		BugIgnoreChecksums: seeded.Bug == seeded.DamagedLog,
	})
	g.branch = g.newBranchGuard()
	g.transport = transport.New(transport.Options{
		Streams:          g.node.link.GuardedStreams(g.number, g.admitsStream),
		ID:               g.node.raftID(),
		Addr:             raft.ServerAddress(g.node.addr),
		HeartbeatTimeout: g.options.HeartbeatTimeout,
		CommitDelay:      g.options.CommitTimeout,
		Raft:             g.state.Raft,
		Storage:          guardedStorage{g.committed, g.branch},
		Fill:             g.stores.Log.Fill,
		Voter:            g.voter,
		Confirmed: func() (term, index uint64) {
			entry := g.dir.Identity().Confirmed
			return entry.Term, entry.Index
		},
		Locate: func(id raft.ServerID, target raft.ServerAddress) raft.ServerAddress {
			return raft.ServerAddress(g.members.Locate(raft.Server{ID: id, Address: target}))
		},
		SendTimeoutNow:     g.sendTimeoutNow,
		Reach:              g.ping,
		IsStarting:         func(err error) bool { return errors.Is(err, link.ErrGroup) || errors.Is(err, link.ErrRemote) },
		ExchangePositions:  g.mayVoteWith,
		PositionsExchanged: g.positions.Exchanged,
		Restart:            func(cause error) { g.fatal(&restartNeeded{cause: cause, immediately: true}) },
		Fatal:              g.node.fatal,
		Observer:           g.loads,
		Name:               g.names.OfID,
		Log:                g.log,
		LibraryLog:         libraryLog,
	})
}
