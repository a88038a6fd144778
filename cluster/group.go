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
	"github.com/redraftdb/redraft/cluster/internal/branch"
	"github.com/redraftdb/redraft/cluster/internal/fence"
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

	goroutines
	stores
	library

	// What surrounds Raft. They are nil until open is called.
	transport *transport.Transport
	voter     *lease.Voter
	election  *electionTimer

	leadership        atomic.Pointer[proposal.Leadership] // nil while this node does not lead
	leadershipNotices chan bool                           // from Raft: whether this node leads
	notices           leaderNotices                       // when this node learns of another leader
	leaderTime        leaderTime

	// The other nodes.
	members    *membership
	changes    *memberChanges
	newMembers newMembers
	replacer   *replacer // nil without Options.Discovery
	peers      *peers
	positions  *rollback.Detector

	// Which process counts as each member.
	gate     fence.Gate
	claimant *claimant
	claims   *claims
	search   *memberSearch
	locks    *memberLocks

	// Writes and reads.
	proposer *proposal.Proposer
	applier  *applier
	skipper  *entrySkipper
	progress *progress
	reads    *reads
	lease    *lease.Holder

	// What the operator is told.
	names        *names
	reporter     *reporter
	loads        *loadReporter
	clockMonitor *clockMonitor // nil in a data group

	// The disk.
	snapshotter *snapshotter
	space       *spaceMonitor
	undo        *groupUndo
	committed   *committed.Storage // the stores as other nodes' messages see them
	branch      *branch.Guard
}

// newGroup returns a group without its stores, its transport and Raft.
func newGroup(base groupBase) *group {
	machine := base.options.Machine
	g := &group{
		groupBase:         base,
		machine:           machine,
		progress:          newProgress(),
		leadershipNotices: make(chan bool, 16),
	}
	g.goroutines.init(g.node.fatal)
	g.progress.stopped = g.ctx.Done()
	g.ready, g.down = make(chan struct{}), make(chan struct{})
	g.members = &membership{library: &g.library, dir: g.dir, number: g.number, self: g.node.raftID(), log: g.log,
		gate: &g.gate, rejoins: g.options.Discovery != nil}
	g.changes = &memberChanges{group: g}
	g.replacer = newReplacer(g)
	g.peers = newPeers(g)
	g.claimant = &claimant{group: g}
	g.claims = newClaims(g)
	g.search = &memberSearch{group: g}
	g.locks = &memberLocks{group: g}
	g.names = &names{group: g}
	g.reporter = newReporter(g)
	g.loads = &loadReporter{group: g}
	g.clockMonitor = newClockMonitor(g)
	g.positions = newDetector(g)
	g.space = newSpaceMonitor(g)
	g.proposer = newProposer(g)
	g.reads = newReads(g)
	g.lease = newLeaseHolder(g)
	g.snapshotter = newSnapshotter(g)
	g.undo = newGroupUndo(g)
	g.skipper = &entrySkipper{group: g}
	g.applier = &applier{group: g, machine: machine, slow: slowEntry{group: g}}
	return g
}

// start starts the group's goroutines.
func (g *group) start() {
	g.members.started()
	g.spawn(g.reporter.run)
	g.spawn(g.watchLeadership)
	g.spawn(g.watchLeader)
	g.spawn(g.proposer.Run)
	g.spawn(g.snapshotter.run)
	g.spawn(g.space.run)
	g.spawn(func() { g.undo.Run(g.ctx) })
	g.spawn(newHousekeeping(g).run)
	if !g.options.leaseClockStops {
		g.spawn(func() { g.lease.Run(g.ctx) })
	}
	g.spawn(func() { g.election.run(g.ctx) })
	g.spawn(registration{g}.run)
	g.spawn(g.search.run)
	if g.replacer != nil {
		g.spawn(g.replacer.run)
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
			if old := g.leadership.Swap(nil); old != nil {
				old.End()
			}
			if leads && g.raft.LastIndex() >= g.dir.Identity().Confirmed.Index {
				g.space.admission.Reset() // of an earlier leadership
				g.leadership.Store(proposal.BeginLeadership(g.node.clocks))
				g.lease.Wake()
				g.space.notify()
			}
			g.proposer.Notify()
		case <-g.ctx.Done():
			if old := g.leadership.Swap(nil); old != nil {
				old.End()
			}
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

// notLeader returns the error for something that only the leader can do.
func (g *group) notLeader() error {
	addr, id := g.leader()
	if id == g.node.id {
		return &notLeader{} // this node is about to lead, or was just deposed
	}
	return &notLeader{id: id, addr: addr}
}

// clockLag returns Node.ClockLag.
func (g *group) clockLag() int64 {
	if l := g.leadership.Load(); l != nil {
		if now := l.Now(); now != 0 {
			return max(0, now-g.machine.Clock())
		}
	}
	last := g.applier.lastClock.Load()
	if told := g.leaderTime.last(); told != nil && (last == nil || told.Timestamp > last.Timestamp) {
		return max(0, told.Now()-g.machine.Clock())
	}
	if last != nil {
		return time.Since(last.At).Milliseconds()
	}
	return 0
}

// transferBeforeStop transfers the leadership to another voter, if this node leads and there is another voter.
func (g *group) transferBeforeStop(ctx context.Context) {
	if g.raft.State() != raft.Leader || len(g.members.voters()) < 2 || g.transport.Silenced() || ctx.Err() != nil {
		return
	}
	if err := g.changes.transfer(ctx, ""); err != nil {
		g.log.Warn("the leadership could not be transferred before this node stops", "error", err)
	}
}

// stop stops Raft and the group's goroutines, and closes the stores.
func (g *group) stop() error {
	g.proposer.Close()
	g.changes.closed.Store(true)
	g.drain(time.Second)
	g.goroutines.end()
	down := g.raft.Shutdown()
	_ = g.transport.Close() // otherwise Raft could wait for answers that never come
	err := down.Error()
	g.closed.Store(true)
	g.proposer.Abort()
	g.proposer.Requests().SetAllUnknown()
	close(g.down)
	g.goroutines.wait()
	g.snapshotter.inProgress.Lock() // callers of TakeSnapshot and BetweenSnapshots may still write to the directory
	defer g.snapshotter.inProgress.Unlock()
	g.undo.close()
	return errors.Join(err, g.stores.close())
}

// drain waits until no proposal, change or transfer is in flight, but not longer than d. Raft may never answer for them once it stops.
// A node that sends nothing any more does not wait.
func (g *group) drain(d time.Duration) {
	deadline := time.Now().Add(d)
	inFlight := func() bool { return g.proposer.HasInFlight() || g.changes.inFlight.Load() > 0 }
	for inFlight() && !g.transport.Silenced() && time.Now().Before(deadline) {
		time.Sleep(time.Millisecond)
	}
}
