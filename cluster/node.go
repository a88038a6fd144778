package cluster

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/quorum"
	"github.com/redraftdb/redraft/cluster/internal/seeded"
	"github.com/redraftdb/redraft/cluster/internal/timekeeping"
	"github.com/redraftdb/redraft/cluster/internal/undo"
	"github.com/redraftdb/redraft/cluster/join"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/cluster/storage"
	"github.com/redraftdb/redraft/cluster/waitlock"
)

// Node is the part of this process in a cluster: one directory, one port, and its groups. It always has group 0. OpenGroup adds
// data groups. A method that is given the number of a group that is not open fails with an error with NotLeader(), or returns a zero
// value. The methods may be called from any goroutine until Close or Abort.
type Node struct {
	options         Options
	id              string
	addr            string // of the cluster port, for other nodes
	dir             *datadir.Dir
	link            *link.Link
	calls           caller
	log             *slog.Logger
	failed          sync.Once
	joiner          *join.Client
	clocks          *timekeeping.Clocks
	poller          *quorum.Poller
	undo            *undo.Store
	createdFromData bool // by this start, so the Machine has the state of the first snapshot already

	trailing atomic.Int64 // set by KeepLog
	maxLog   atomic.Int64 // set by LimitLog

	seen atomic.Pointer[[]string] // founding.Decision.Seen of the last round of foundOrJoin

	stopping waitlock.Mutex // held during stop; guards stopped
	stopped  bool

	hosted       hostedGroups
	snapshotTurn chan struct{} // holds a value while a group takes a snapshot that was due
}

// Open starts a node. If Options.Dir belongs to a cluster, the node continues there. Otherwise it joins the cluster of
// Options.Join, or creates one; see also Options.FirstWait. It tries to join until it succeeds, ctx ends, or it is refused for good. The
// caller has to call Close or Abort. After an error, nothing of the node is left in the process.
func Open(ctx context.Context, o Options) (*Node, error) {
	n, err := newNode(o)
	if err != nil {
		return nil, err
	}
	if err := n.start(ctx); err != nil {
		if ctx.Err() == nil {
			n.Withdraw(ctx)
		}
		_ = n.stop() // the first error is the cause
		if errors.Is(err, errRecalled) {
			return Open(ctx, o)
		}
		return nil, err
	}
	return n, nil
}

// newNode opens the directory of a node. The caller has to call stop.
func newNode(o Options) (*Node, error) {
	if err := o.setDefaults(); err != nil {
		return nil, err
	}
	dir, err := datadir.Open(datadir.Options{
		Path:      o.Dir,
		Disk:      o.Disk,
		NodeID:    o.NodeID,
		LogStore:  o.LogStore,
		CanRejoin: o.joins(),
		Log:       o.Log,
		OnStep:    o.onRecoveryStep,
	})
	if err != nil {
		return nil, err
	}
	if err := errors.Join(forgetWithdrawn(dir), forgetMembership(dir, &o)); err != nil {
		dir.Close()
		return nil, err
	}
	n := &Node{options: o, dir: dir, id: dir.Identity().NodeID}
	n.trailing.Store(trailingDefault)
	n.maxLog.Store(o.MaxLogBytes)
	n.log = o.Log
	n.snapshotTurn = make(chan struct{}, 1)
	n.hosted.init()
	n.clocks = timekeeping.NewClocks(timekeeping.Config{
		NodeID:    n.raftID(),
		Dir:       dir,
		Log:       n.log,
		WallClock: o.WallClock,
		IsSpread:  o.IsSpread,
		Groups:    n.hosted.clockGroups,
		DialAgain: func(to string) { n.link.DialAgain(to) }, // the port is opened later
	})
	n.undo = n.openUndo()
	root := n.rootBase()
	n.joiner = root.newJoiner(n.findMember(), time.Now())
	n.poller = &quorum.Poller{Call: n.callNode, NameOf: n.nameOf, Joiner: n.joiner, OnPanic: n.fatal}
	return n, nil
}

// rootBase returns the base of group 0, whose directory and options are those of the node.
func (n *Node) rootBase() groupBase {
	return groupBase{node: n, options: &n.options, dir: n.dir, joiner: n.joiner, log: n.log, createdFromData: n.createdFromData}
}

// start opens the cluster port, makes sure that this node is a member, recovers from a loss of data if there was one, and starts
// group 0.
func (n *Node) start(ctx context.Context) (err error) {
	defer panics.Catch(n.fatal, &err)
	if err := n.refuseDiverged(); err != nil {
		return err
	}
	data, err := n.chooseFirstData()
	if err != nil {
		return err
	}
	if err := n.openPort(ctx, data); err != nil {
		return err
	}
	if data == nil {
		if err := n.refuseCopy(ctx); err != nil {
			return err
		}
		if err := n.ensureMembership(ctx); err != nil {
			return err
		}
		if err := n.detectEarlyCopy(ctx); err != nil {
			return err
		}
		if err := n.joiner.Recover(ctx); err != nil {
			return err
		}
	}
	if err := n.saveLeaseDuration(); err != nil {
		return err
	}
	if err := n.dir.TidyGroups(n.log); err != nil {
		return err
	}
	if report := n.options.OnCluster; report != nil {
		report(n.ClusterID())
	}
	return n.runGroup(n.rootBase())
}

// openPort opens the cluster port, and calls prepareStores.
func (n *Node) openPort(ctx context.Context, data *FirstData) error {
	if n.mustListenFirst(data) {
		if err := n.beginCluster(ctx, data); err != nil {
			return err
		}
		return n.bind()
	}
	if err := n.bind(); err != nil {
		return err
	}
	return n.prepareStores(ctx, data)
}

// prepareStores creates a cluster from data or from what is left in the directory, if this start is to do that.
func (n *Node) prepareStores(ctx context.Context, data *FirstData) error {
	root := n.rootBase()
	if err := root.saveSkipEntries(); err != nil {
		return err
	}
	if err := n.forceNewCluster(); err != nil || data == nil {
		return err
	}
	return n.createFromData(ctx, data)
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

// storageOptions returns the options of stores that do not belong to a running group.
func (n *Node) storageOptions() storage.Options {
	return storage.Options{
		Kind:                    n.dir.Identity().LogStore,
		Disk:                    n.options.Disk,
		Log:                     n.log,
		Fatal:                   n.fatal,
		SegmentBytes:            n.firstSegment,
		WrapFiles:               n.options.wrapFiles,
		BugIgnoreLogDamage:      seeded.Bug == seeded.DamagedLog,
		BugIgnoreSnapshotDamage: seeded.Bug == seeded.DamagedSnapshot,
		BugKeepUnconnectedLog:   seeded.Bug == seeded.CrashInstalling,
	}
}

// saveLeaseDuration records the longest lease that this node may grant in node.json, before it grants one. After a start, the
// node has forgotten its grants, and votes for nobody for as long as a lease of that duration may last (package lease).
//
// If node.json records longer leases, they may not be over yet. Then the record stays; group.registrationStep lowers it later.
func (n *Node) saveLeaseDuration() error {
	own := n.options.LeaseTimeout.Milliseconds()
	if n.dir.Identity().LeaseMS >= own {
		return nil
	}
	return n.dir.Save(func(id *datadir.Identity) { id.LeaseMS = own })
}

// startupVoteDelay returns how long a lease may last that this node has granted before its start.
func (n *Node) startupVoteDelay() time.Duration {
	return time.Duration(n.dir.Identity().LeaseMS) * time.Millisecond
}

// portOptions returns the options of the cluster port that do not depend on the node's cluster.
func (n *Node) portOptions() link.Options {
	return link.Options{
		Listen:    n.options.Listen,
		Advertise: n.advertise(),
		NodeID:    n.id,
		Secret:    n.options.Secret,
		TLS:       n.options.TLS,
		WrapConn:  n.options.WrapConn,
		Log:       n.log,
		Fatal:     n.fatal,
		Network:   n.options.Network,

		ListenNetwork:  n.options.ListenNetwork,
		FallbackSecret: n.options.FallbackSecret,
	}
}

// bind opens the cluster port.
func (n *Node) bind() error {
	o := n.portOptions()
	o.ClusterID, o.ExpectedID = n.ClusterID, n.expectedID
	o.Handle = n.handleCall
	o.HandleSession = n.options.HandleSession
	o.AdmitSession = n.admitsSession
	o.Priority = func(kind byte) bool {
		return kind != protocol.CallForward && kind != protocol.CallRequest && kind != protocol.CallMember && kind != protocol.CallAskSlow
	}
	var err error
	n.link, err = link.Listen(o)
	if err != nil {
		return err
	}
	n.calls = n.link
	n.setAddr(n.link.Addr())
	return nil
}

// setAddr records the address of the cluster port when that is opened for the first time.
func (n *Node) setAddr(addr string) {
	if n.addr != "" {
		return
	}
	n.addr = addr
	if n.options.OnBound != nil {
		n.options.OnBound(addr)
	}
}

// advertise returns the address for other nodes, or an empty string for the one that will be bound. A node that listens on all
// addresses, without Options.Advertise, gives the loopback address.
func (n *Node) advertise() string {
	if n.options.Advertise != "" {
		return n.options.Advertise
	}
	host, port, err := net.SplitHostPort(n.options.Listen)
	if err != nil || port == "0" {
		return ""
	}
	if ip := net.ParseIP(host); host == "" || (ip != nil && ip.IsUnspecified()) {
		return net.JoinHostPort("127.0.0.1", port)
	}
	return ""
}

// expectedID returns the id of the member at addr, or an empty string.
func (n *Node) expectedID(addr string) string {
	g, err := n.group(0)
	if err != nil {
		return ""
	}
	if at, id := g.state.Leader(); at == addr {
		return id
	}
	for _, s := range g.members.All() {
		if g.members.Address(s) == addr {
			return string(s.ID)
		}
	}
	return ""
}

// groups returns the groups whose Raft runs, group 0 first. The slice must not be changed.
func (n *Node) groups() []*group { return n.hosted.all() }

// group returns the group with a number.
func (n *Node) group(number int) (*group, error) {
	for _, g := range n.groups() {
		if g.number == number {
			return g, nil
		}
	}
	return nil, protocol.ErrNoGroup
}

func (n *Node) raftID() raft.ServerID { return raft.ServerID(n.id) }

// fatal ends this node's part in the cluster for good. It may take a while until it is closed, but it stops leading at once:
// it sends nothing to followers any more, and holds no lease. Only the first call reports its error.
func (n *Node) fatal(err error) {
	n.hosted.silence()
	if p, ok := errors.AsType[*panics.Error](err); ok {
		for _, g := range n.groups() {
			g.applier.Stop() // the Machine may be in any state
		}
		n.log.Error("an invariant is broken, this node stops", "cause", p.Cause, "stack", p.Stack)
	}
	n.failed.Do(func() {
		n.log.Error("this node cannot go on", "error", err)
		n.options.Fatal(err)
	})
}

// ID returns this node's id.
func (n *Node) ID() string { return n.id }

// ClusterID returns the id of this node's cluster.
func (n *Node) ClusterID() string { return n.dir.Identity().ClusterID }

// Addr returns the address of the cluster port for other nodes.
func (n *Node) Addr() string { return n.addr }

// Propose adds items to the log of a group, as part of one entry. It returns the index of the entry when that has been applied on
// this node. sinks[i] is handed to Machine.Apply with item i; sinks may be shorter than items.
//
// The items must not be changed until Propose returns, and never if it returns an error with Unknown(). No sink is used after
// Propose has returned. After every other error, the items were not applied and never will be.
func (n *Node) Propose(ctx context.Context, number int, items [][]byte, sinks []any) (uint64, error) {
	g, err := n.group(number)
	if err != nil {
		return 0, err
	}
	return g.proposer.Propose(ctx, items, sinks)
}

// WaitLinearizable returns when this node's state covers everything that was acknowledged anywhere in the cluster before the call,
// so that a read of it is linearizable. A strict wait relies on no clock, and takes longer. Any node may call it. While there is no
// leader, it waits for one.
func (n *Node) WaitLinearizable(ctx context.Context, number int, strict bool) error {
	return n.retryRead(ctx, number, func(g *group) error { return g.reads.Linearizable(ctx, strict) })
}

// WaitApplied returns when the entry at index has been applied on this node.
func (n *Node) WaitApplied(ctx context.Context, number int, index uint64) error {
	g, err := n.group(number)
	if err != nil {
		return err
	}
	return g.progress.Wait(ctx, index)
}

// WaitFresh returns when this node's state is at most d old. While there is no leader, it waits for one if it needs to ask it.
func (n *Node) WaitFresh(ctx context.Context, number int, d time.Duration) error {
	return n.retryRead(ctx, number, func(g *group) error { return g.reads.Fresh(ctx, d) })
}

// Leads reports whether this node leads the group, as far as it knows, and has applied an entry of its term. It costs next to
// nothing. It is no proof that another node does not lead already, so no read may rely on it.
func (n *Node) Leads(number int) bool {
	g, err := n.group(number)
	return err == nil && g.state.LeadsAndIsReady()
}

// ClockLag returns by how many ms the Machine's clock is behind the present time in the log. It lags because only entries set it.
// The leader knows the present time. Other nodes estimate it from the last entry, or from the leader's last report if that is newer.
func (n *Node) ClockLag(number int) int64 {
	g, err := n.group(number)
	if err != nil {
		return 0
	}
	return g.clockLag()
}
