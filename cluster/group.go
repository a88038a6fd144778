package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/committed"
	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/diskspace"
	"github.com/redraftdb/redraft/cluster/internal/apply"
	"github.com/redraftdb/redraft/cluster/internal/branch"
	"github.com/redraftdb/redraft/cluster/internal/claims"
	"github.com/redraftdb/redraft/cluster/internal/compaction"
	"github.com/redraftdb/redraft/cluster/internal/enrollment"
	"github.com/redraftdb/redraft/cluster/internal/fence"
	"github.com/redraftdb/redraft/cluster/internal/forwarding"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/raftstate"
	"github.com/redraftdb/redraft/cluster/internal/reads"
	"github.com/redraftdb/redraft/cluster/internal/reconfig"
	"github.com/redraftdb/redraft/cluster/internal/reporting"
	"github.com/redraftdb/redraft/cluster/internal/roster"
	"github.com/redraftdb/redraft/cluster/internal/skipping"
	"github.com/redraftdb/redraft/cluster/internal/tasks"
	"github.com/redraftdb/redraft/cluster/internal/timekeeping"
	"github.com/redraftdb/redraft/cluster/join"
	"github.com/redraftdb/redraft/cluster/lease"
	"github.com/redraftdb/redraft/cluster/proposal"
	"github.com/redraftdb/redraft/cluster/rollback"
	"github.com/redraftdb/redraft/cluster/transport"
)

// groupBase is what a group has on this node before its Raft runs.
type groupBase struct {
	node   *Node
	number int
	// options are those of the node for group 0. A data group has a copy with its own Machine; see Node.groupOptions.
	options *Options
	dir     *datadir.Dir // with the group's stores, and the identity that this node has in the group
	joiner  *join.Client
	log     *slog.Logger

	createdFromData bool // by this start, so the Machine has the state of the first snapshot already

	// Of a data group only; see GroupOptions.
	memberIDs func() []string
	admits    func(id string) error
}

// group is one Raft log with its Machine on this node.
//
// Each field is one concern, with its own lock where it needs one. docs/internals/threads.md lists the goroutines.
type group struct {
	groupBase
	machine Machine
	closed  atomic.Bool // Raft has stopped, and the stores are closed or about to be

	self   protocol.Self
	tasks  *tasks.Set
	state  *raftstate.State
	stores *raftstate.Stores

	// What surrounds Raft. They are nil until open is called.
	transport *transport.Transport
	voter     *lease.Voter
	election  *electionTimer

	leadershipNotices chan bool // from Raft: whether this node leads
	leaderTime        *raftstate.LeaderTime
	clock             *timekeeping.Group

	// The other nodes.
	members      *roster.Members
	changes      *reconfig.Changer
	requests     *enrollment.Requests
	registration *enrollment.Registration
	replacer     *enrollment.Replacer // nil without Options.Discovery
	peers        *roster.Peers
	positions    *rollback.Detector

	// Which process counts as each member.
	gate     *fence.Gate
	claimant *claims.Claimant
	judge    *claims.Judge
	search   *claims.Search

	// Writes and reads.
	proposer *proposal.Proposer
	applier  *apply.Applier
	skipper  *skipping.Skipper
	progress *raftstate.Progress
	reads    *reads.Reads
	route    *forwarding.Route
	lease    *lease.Holder

	// What the operator is told.
	names        *roster.Names
	reporter     *reporting.Reporter
	loads        *reporting.Loads
	clockMonitor *timekeeping.Monitor // nil in a data group

	// The disk.
	admission   *diskspace.Admission
	appliedLog  *appliedLog
	snapshotter *compaction.Snapshotter
	space       *compaction.SpaceMonitor
	undo        *groupUndo
	committed   *committed.Storage // the stores as other nodes' messages see them
	branch      *branch.Guard
}

// start starts the group's goroutines.
func (g *group) start() {
	g.members.Started()
	g.tasks.Spawn(g.reporter.Run)
	g.tasks.Spawn(g.watchLeadership)
	g.tasks.Spawn(g.watchLeader)
	g.tasks.Spawn(g.proposer.Run)
	g.tasks.Spawn(g.snapshotter.Run)
	g.tasks.Spawn(g.space.Run)
	g.tasks.Spawn(func() { g.undo.Run(g.tasks.Context()) })
	g.tasks.Spawn(g.newHousekeeping().run)
	if !g.options.leaseClockStops {
		g.tasks.Spawn(func() { g.lease.Run(g.tasks.Context()) })
	}
	g.tasks.Spawn(func() { g.election.run(g.tasks.Context()) })
	g.tasks.Spawn(g.registration.Run)
	g.tasks.Spawn(g.search.Run)
	if g.replacer != nil {
		g.tasks.Spawn(g.replacer.Run)
	}
}

// watchLeadership begins and ends leaderships according to Raft's notices. Raft blocks until a notice is taken, so
// watchLeadership never waits for Raft.
//
// A node that lacks the entry with which it has joined begins no leadership: Raft steps down at once (notifyingLog.StoreLogs).
func (g *group) watchLeadership() {
	for {
		select {
		case leads := <-g.leadershipNotices:
			g.state.EndLeadership()
			if leads && g.state.Raft().LastIndex() >= g.dir.Identity().Confirmed.Index {
				g.admission.Reset() // of an earlier leadership
				g.state.BeginLeadership(proposal.BeginLeadership(g.node.clocks))
				g.lease.Wake()
				g.space.Notify()
			}
			g.proposer.Notify()
		case <-g.tasks.Done():
			g.state.EndLeadership()
			return
		}
	}
}

// fatal ends this node, unless the group has stopped. A call that was in flight when its group was dropped may fail in any way.
func (g *group) fatal(err error) {
	switch {
	case g.closed.Load():
	case g.number == 0:
		g.node.fatal(err)
	default:
		g.node.fatal(fmt.Errorf("group %d: %w", g.number, err))
	}
}

// clockLag returns Node.ClockLag.
func (g *group) clockLag() int64 {
	if l := g.state.Leadership(); l != nil {
		if now := l.Now(); now != 0 {
			return max(0, now-g.machine.Clock())
		}
	}
	last := g.applier.LastClock.Load()
	if told := g.leaderTime.Last(); told != nil && (last == nil || told.Timestamp > last.Timestamp) {
		return max(0, told.Now()-g.machine.Clock())
	}
	if last != nil {
		return time.Since(last.At).Milliseconds()
	}
	return 0
}

// transferBeforeStop transfers the leadership to another voter, if this node leads and there is another voter.
func (g *group) transferBeforeStop(ctx context.Context) {
	if g.state.Raft().State() != raft.Leader || len(g.members.Voters()) < 2 || g.transport.Silenced() || ctx.Err() != nil {
		return
	}
	if err := g.changes.Transfer(ctx, ""); err != nil {
		g.log.Warn("the leadership could not be transferred before this node stops", "error", err)
	}
}

// stop stops Raft and the group's goroutines, and closes the stores.
func (g *group) stop() error {
	g.proposer.Close()
	g.changes.Close()
	g.drain(time.Second)
	g.tasks.End()
	down := g.state.Raft().Shutdown()
	_ = g.transport.Close() // otherwise Raft could wait for answers that never come
	err := down.Error()
	g.closed.Store(true)
	g.proposer.Abort()
	g.proposer.Requests().SetAllUnknown()
	g.state.SetDown()
	g.tasks.Wait()
	g.snapshotter.InProgress.Lock() // callers of TakeSnapshot and BetweenSnapshots may still write to the directory
	defer g.snapshotter.InProgress.Unlock()
	if !g.transport.Silenced() { // otherwise the disk may hang
		g.undo.close()
	}
	return errors.Join(err, g.stores.Close())
}

// drain waits until no proposal, change or transfer is in flight, but not longer than d. Raft may never answer for them once it stops.
// A node that sends nothing any more does not wait.
func (g *group) drain(d time.Duration) {
	deadline := time.Now().Add(d)
	inFlight := func() bool { return g.proposer.HasInFlight() || g.changes.HasInFlight() }
	for inFlight() && !g.transport.Silenced() && time.Now().Before(deadline) {
		time.Sleep(time.Millisecond)
	}
}

// isAborted reports whether the group has stopped, or is stopping after Abort or a fatal error.
func (g *group) isAborted() bool {
	return g.closed.Load() || g.tasks.Stopping() && g.node.hosted.isSilenced()
}

// tellCommits lets a leader tell its followers about new commits. A group that only replays salvaged entries has no transport.
func (g *group) tellCommits() {
	if g.transport != nil {
		g.transport.TellCommits()
	}
}
