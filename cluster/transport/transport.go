// Package transport wraps the network transport of hashicorp/raft.
//
// A Transport stands between raft and the library's raft.NetworkTransport, in both directions. The library alone could lose
// acknowledged writes when messages come late or twice, and a cluster would be without a leader for longer than need be when a
// node pauses or has a slow disk. docs/internals/consensus.md has the rules that this package follows.
//
// Outgoing messages:
//
//   - AppendEntries has a limit in bytes, since every message has the same deadline.
//   - AppendEntries does not announce a commit beyond its own entries. The receiver in the library takes min(commit index, last
//     entry of its log), and would commit whatever else its log ends with. Nor does it announce the commit of entries that are
//     not on this node's disk.
//   - Followers are told soon that an entry is committed (TellCommits).
//   - A follower that the majority does not need gets several entries in one message (pauseIfSpare).
//   - An idle leader sends each follower one message every 100 ms (sleepWhileIdle), and few heartbeats (delayHeartbeat).
//   - A node that could not be reached gets entries again as soon as it can be reached (waitForPeer).
//   - When a follower's log differs, the leader finds the point where it does in few messages (backtrack).
//   - TimeoutNow has no term in the library, so a late one could depose a leader that has nothing to do with it. It is sent as a
//     call with its term (HandleTimeoutNow).
//   - A vote is requested only when this node's lease grant to another leader has ended. A pre-vote that was refused is requested
//     again.
//   - After Silence, nothing is sent any more. A node that cannot go on, for example because of its disk, does so, so that the
//     others elect another leader.
//
// Incoming messages:
//
//   - A heartbeat, also the first of a term, is answered at once, without raft's main loop. So a follower that is busy with its disk or a
//     snapshot does not make its leader step down. The library's own fast path is not used: it changes raft's state outside of
//     the main loop.
//   - Entries wait while the state machine is far behind, so that raft's main loop stays free for votes (receiveLater).
//   - Entries with a wrong checksum are refused, and the leader sends them again.
//   - A vote request does not reach raft while this node is bound by a lease grant. If the leader has been silent for long, raft
//     does not refuse the vote because of it (ignoreSilentLeader). Nor does it refuse the vote because this node does not know yet
//     that the candidate has one (ignoreMembership).
//   - A commit index that came with the answer to a call is passed on to raft (Learn).
//   - Entries of a leader whose log has branched off from this node's are refused (branchGuard).
//   - What this node has, and knows to be committed, is neither compared nor replaced (Storage.SkipCommitted).
//   - A snapshot is installed only if the node does not have its state (install).
package transport

import (
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/lease"
	"github.com/redraftdb/redraft/cluster/panics"
)

const (
	// messageTimeout is the deadline of a message. One that carries a snapshot has this time for each quarter of a MiB.
	messageTimeout = 10 * time.Second
	// maxIdleStreams is the number of idle streams to a node that are kept.
	maxIdleStreams = 3
	// maxAppendBytes is the limit for the entries of one message. A larger entry is sent alone.
	maxAppendBytes = 4 << 20
	// reachPause is the time between two attempts to reach a node.
	reachPause = 50 * time.Millisecond
	// pollInterval is how often a wait for a term, or for the end of a lease grant, checks whether it is over.
	pollInterval = 5 * time.Millisecond
)

// ErrTermOver is returned by HandleTimeoutNow if the term has changed.
var ErrTermOver = errors.New("the term in which leadership was to be transferred is over")

var (
	errSilenced   = errors.New("this node cannot go on, and sends nothing any more")
	errTimeoutNow = errors.New("a leadership transfer needs its term, and is sent as a call")
	errNoVote     = errors.New("no vote is requested: the other node does not answer, or this one has lost something")
	errBacklog    = errors.New("this node has yet to apply earlier entries")
	errClosed     = errors.New("the transport is closed")
)

// Options configure a Transport. All fields but Confirmed, Fatal and Fill are required.
type Options struct {
	Streams          raft.StreamLayer
	ID               raft.ServerID      // of this node
	Addr             raft.ServerAddress // of this node
	HeartbeatTimeout time.Duration
	CommitDelay      time.Duration // after which followers are told of a commit
	// Raft returns nil until raft runs.
	Raft    func() *raft.Raft
	Storage Storage
	Voter   *lease.Voter
	// ConfirmedTerm and ConfirmedIndex are those of a committed entry that this node may lack, or 0. A candidate without it gets no vote.
	ConfirmedTerm, ConfirmedIndex uint64
	// Confirmed, if not nil, returns these two instead. It is for a node that may learn of a later entry while it runs.
	Confirmed func() (term, index uint64)

	// Fill returns an entry with its bytes, which raft's log may have left out. nil: it leaves nothing out.
	Fill func(*raft.Log) (*raft.Log, error)
	// Locate returns where to find a member whose address in the membership is target. It may have moved.
	Locate func(id raft.ServerID, target raft.ServerAddress) raft.ServerAddress
	// SendTimeoutNow asks the node at an address that Locate has returned to stand for election in a term: it calls HandleTimeoutNow there.
	SendTimeoutNow func(at raft.ServerAddress, term uint64) error
	// Reach returns nil if the node at an address that Locate has returned answers.
	Reach func(at raft.ServerAddress) error
	// IsStarting reports whether a message or Reach has failed because the other node runs, and has not started its Raft yet.
	IsStarting func(error) bool
	// ExchangePositions reports whether a vote may pass between this node and another. Since the start, both must have told each
	// other how far the members were, see package rollback. It does that if need be, and may wait for the other node.
	ExchangePositions func(raft.ServerID, raft.ServerAddress) bool
	// PositionsExchanged reports whether that was done, so that ExchangePositions does not wait.
	PositionsExchanged func(id string) bool
	// Restart is called when this node has to start again, with the reason.
	Restart func(error)
	// Fatal gets a panic of a goroutine of the Transport, or of a method that raft calls. nil: the panic goes on.
	Fatal func(error)

	// Observer is told about each snapshot that is sent or received. It must not be nil.
	Observer SnapshotObserver
	// Name returns what the log calls the node with an id.
	Name       func(id string) string
	Log        *slog.Logger
	LibraryLog hclog.Logger
}

// Storage is the part of the node's log and snapshots that a Transport uses.
type Storage interface {
	// FirstIndex returns the index of the first entry in the log.
	FirstIndex() uint64
	// DurableIndex returns the last index that is on this node's disk, as an entry or in the newest snapshot.
	DurableIndex() uint64
	// CheckEntries returns an error if an entry has a wrong checksum.
	CheckEntries([]*raft.Log) error
	// SkipCommitted changes a message so that it begins behind the entries that this node knows to be committed, if raft could
	// not compare its beginning with the log.
	SkipCommitted(*raft.AppendEntriesRequest)
	// HasSnapshot reports whether the node has the state after the entry at index, which has that term. An error means that this
	// is unknown.
	HasSnapshot(index, term uint64) (bool, error)
	// Install calls install, which lets raft install a snapshot and reports whether raft has answered. No other snapshot is made
	// in the meantime. If raft has answered, Install reports whether raft has refused the snapshot because the node has its state
	// already, and whether the snapshot has replaced a log that reached beyond it.
	Install(install func() (answered bool)) (had, diverged bool)
}

// branchGuard is a Storage that notices a leader whose log has branched off; see package cluster/internal/branch.
type branchGuard interface {
	// AddMark adds to an outgoing message what CheckBranch needs.
	AddMark(*raft.AppendEntriesRequest)
	// CheckBranch returns an error if raft must not get an incoming message.
	CheckBranch(*raft.AppendEntriesRequest) error
}

// Transport implements raft.Transport. See the package comment.
type Transport struct {
	*raft.NetworkTransport
	answerTimes
	options   Options
	raft      func() *raft.Raft
	storage   Storage
	voter     *lease.Voter
	heartbeat time.Duration // the heartbeat timeout

	began time.Time
	// Times in ns since began: when the leader was last heard outside of raft's main loop, and when another node last stood for
	// election that has, or will get, this node's vote.
	leaderHeard, candidateSeen atomic.Int64

	pipelines pipelines
	teller    commitTeller
	commits   commits
	backlog   backlog
	busyAt    atomic.Int64 // when noteBusy was last called, in ns since began
	silenced  atomic.Bool
	sending   atomic.Int32 // snapshots that are being sent

	consumer   chan raft.RPC // messages for raft
	heartbeats chan raft.RPC // copies of heartbeats for raft, at most one
	delayed    chan raft.RPC // messages from receiveLater
	stop       chan struct{} // closed by Close
	closeOnce  sync.Once
	goroutines sync.WaitGroup
}

var (
	_ raft.Transport   = (*Transport)(nil)
	_ raft.WithPreVote = (*Transport)(nil)
	_ raft.WithClose   = (*Transport)(nil)
)

// New starts a Transport. The caller must call Close.
func New(o Options) *Transport {
	t := &Transport{
		NetworkTransport: raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
			Stream:          o.Streams,
			MaxPool:         maxIdleStreams,
			MaxRPCsInFlight: distantWindow + 1, // never reached; see pipeline.awaitRoom
			Timeout:         messageTimeout,
			Logger:          o.LibraryLog.Named("transport"),
		}),
		options:   o,
		raft:      o.Raft,
		storage:   o.Storage,
		voter:     o.Voter,
		heartbeat: o.HeartbeatTimeout,
		began:     time.Now(),

		consumer:   make(chan raft.RPC),
		heartbeats: make(chan raft.RPC, 1),
		delayed:    make(chan raft.RPC),
		teller:     commitTeller{delay: o.CommitDelay},
		commits:    commits{news: make(chan struct{}, 1)},
		stop:       make(chan struct{}),
	}
	t.NetworkTransport.SetHeartbeatHandler(t.receiveHeartbeat)
	t.goroutines.Go(panics.Guard(t.options.Fatal, t.run))
	return t
}

// LocalAddr returns the address at which other nodes reach this one.
func (t *Transport) LocalAddr() raft.ServerAddress { return t.options.Addr }

// Consumer returns the channel from which raft takes incoming messages.
func (t *Transport) Consumer() <-chan raft.RPC { return t.consumer }

// SetHeartbeatHandler does nothing: raft's own fast path for heartbeats is not used.
func (t *Transport) SetHeartbeatHandler(func(raft.RPC)) {}

// Close stops the Transport and closes its connections.
func (t *Transport) Close() error {
	t.closeOnce.Do(func() { close(t.stop) })
	t.pipelines.closeAll()
	err := t.NetworkTransport.Close()
	t.CloseStreams()
	t.goroutines.Wait()
	return err
}

// Silence has the Transport send nothing any more, for good.
func (t *Transport) Silence() { t.silenced.Store(true) }

// Silenced reports whether Silence was called.
func (t *Transport) Silenced() bool { return t.silenced.Load() }

// Sending reports whether a snapshot is being sent to another node.
func (t *Transport) Sending() bool { return t.sending.Load() > 0 }

// run takes messages from the network and gives them to raft.
func (t *Transport) run() {
	for {
		select {
		case rpc := <-t.NetworkTransport.Consumer():
			t.Receive(rpc)
		case rpc := <-t.delayed:
			t.Receive(rpc)
		case rpc := <-t.heartbeats:
			t.Deliver(rpc)
		case <-t.commits.news:
			if r := t.raft(); r != nil {
				if m := t.commits.message(r.CurrentTerm(), r.CommitIndex(), r.LastIndex()); m != nil {
					t.Deliver(raft.RPC{Command: m, RespChan: make(chan raft.RPCResponse, 1)})
				}
			}
		case <-t.stop:
			return
		}
	}
}

// Receive handles a message of another node. The Transport calls it for each message that arrives, except for most heartbeats.
func (t *Transport) Receive(rpc raft.RPC) {
	switch request := rpc.Command.(type) {
	case *raft.TimeoutNowRequest:
		rpc.Respond(nil, errTimeoutNow)
	case *raft.AppendEntriesRequest:
		if err := t.storage.CheckEntries(request.Entries); err != nil {
			t.options.Log.Warn("the leader sent a damaged entry; it is refused, and the leader sends it again. If this goes on, look at the "+
				"leader's disk and memory", "leader", t.options.Name(string(request.ID)), "error", err)
			rpc.Respond(nil, err)
			return
		}
		if len(request.Entries) > 0 && !t.backlog.admits(t.raft()) {
			t.receiveLater(rpc)
			return
		}
		if guard, ok := t.storage.(branchGuard); ok {
			if err := guard.CheckBranch(request); err != nil {
				rpc.Respond(nil, err)
				return
			}
		}
		t.commits.announce(request)
		t.storage.SkipCommitted(request)
		t.Deliver(rpc)
	case *raft.InstallSnapshotRequest:
		t.goroutines.Go(panics.Guard(t.options.Fatal, func() { t.install(rpc) }))
	case *raft.RequestVoteRequest:
		t.receiveVote(rpc, request.ID, refuseVote)
	case *raft.RequestPreVoteRequest:
		t.receiveVote(rpc, request.ID, refusePreVote)
	default:
		t.Deliver(rpc)
	}
}

// Deliver gives a message to raft's main loop without looking at it. It returns false if the Transport is closed.
func (t *Transport) Deliver(rpc raft.RPC) bool {
	select {
	case t.consumer <- rpc:
		return true
	case <-t.stop:
		return false
	}
}

// receiveHeartbeat answers a heartbeat. It runs on the goroutine of the stream on which the heartbeat came.
func (t *Transport) receiveHeartbeat(rpc raft.RPC) {
	defer panics.Catch(t.options.Fatal, nil)
	request, ok := rpc.Command.(*raft.AppendEntriesRequest)
	if !ok || !t.isCurrent(request) {
		if !t.Deliver(rpc) {
			rpc.Respond(nil, errClosed)
		}
		return
	}
	t.noteLeader()
	copied := *request
	select {
	case t.heartbeats <- raft.RPC{Command: &copied, RespChan: make(chan raft.RPCResponse, 1)}:
	default: // another copy is still waiting
	}
	rpc.Respond(&raft.AppendEntriesResponse{
		RPCHeader: t.header(),
		Term:      request.Term,
		LastLog:   t.raft().LastIndex(),
		Success:   true,
	}, nil)
}

// isCurrent reports whether a heartbeat is from the current term or a later one. Then raft would accept it. The answer tells the leader
// only that this node knows no later term, so the new term need not be on disk first.
func (t *Transport) isCurrent(heartbeat *raft.AppendEntriesRequest) bool {
	r := t.raft()
	return r != nil && r.CurrentTerm() <= heartbeat.Term && r.State() != raft.Shutdown
}

// header returns the header of messages of this node.
func (t *Transport) header() raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(t.options.ID), Addr: []byte(t.options.Addr)}
}

// AppendEntries sends entries or a heartbeat.
func (t *Transport) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest,
	resp *raft.AppendEntriesResponse) (err error) {
	defer panics.Catch(t.options.Fatal, &err)
	if isHeartbeat(args) && !t.delayHeartbeat(id, args.Term) {
		return nil // the library ignores the answer
	}
	if err := t.prepare(args); err != nil {
		return err
	}
	if guard, ok := t.storage.(branchGuard); ok && !isHeartbeat(args) {
		guard.AddMark(args) // a pipeline needs no marks, because it follows a message that was accepted here
	}
	send := func() error {
		*resp = raft.AppendEntriesResponse{}
		return t.NetworkTransport.AppendEntries(id, t.options.Locate(id, target), args, resp)
	}
	err = send()
	switch { // the library would log a failure as an error, and wait before it tries again
	case err == nil:
	case !isHeartbeat(args):
		if t.waitForPeer(id, target, args.Term) {
			err = send()
		}
	case t.options.IsStarting(err):
		// A heartbeat waits only while that start lasts. If the node is emptied next, heartbeats tell it that it has a leader.
		t.pollPeer(id, target, args.Term, func() bool {
			err = t.options.Reach(t.options.Locate(id, target))
			if !t.options.IsStarting(err) {
				err = send()
			}
			return !t.options.IsStarting(err)
		})
	}
	if err == nil {
		t.answered.Store(id, time.Now())
		if resp.Success && !isHeartbeat(args) {
			t.accepted.Store(id, time.Now())
		}
		backtrack(args, resp, t.storage.FirstIndex())
	}
	return err
}

// leadsIn reports whether this node is the leader of a term.
func (t *Transport) leadsIn(term uint64) bool {
	r := t.raft()
	return r.State() == raft.Leader && r.CurrentTerm() == term
}

// isHeartbeat reports whether a message is a heartbeat that raft sends beside its replication.
func isHeartbeat(args *raft.AppendEntriesRequest) bool {
	return args.PrevLogEntry == 0 && args.LeaderCommitIndex == 0 && len(args.Entries) == 0
}

// waitForPeer is called after a message could not be sent to a node. It returns true as soon as the node can be reached, and gives up
// like pollPeer. After each failure raft doubles its pause, up to ten seconds, in which a node that has returned gets nothing. With this
// wait, an outage is only one failure.
func (t *Transport) waitForPeer(id raft.ServerID, target raft.ServerAddress, term uint64) bool {
	return t.pollPeer(id, target, term, func() bool { return t.options.Reach(t.options.Locate(id, target)) == nil })
}

// pollPeer calls done until it returns true. It gives up, and returns false, when this node does not lead any more, or the other is no
// longer a member at that address.
func (t *Transport) pollPeer(id raft.ServerID, target raft.ServerAddress, term uint64, done func() bool) bool {
	r := t.raft()
	for t.leadsIn(term) && !t.Silenced() {
		member := slices.ContainsFunc(r.GetConfiguration().Configuration().Servers, func(s raft.Server) bool {
			return s.ID == id && s.Address == target
		})
		if !member {
			return false
		}
		if done() {
			return true
		}
		select {
		case <-time.After(reachPause):
		case <-t.stop:
			return false
		}
	}
	return false
}
