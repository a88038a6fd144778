package transport

import (
	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/panics"
)

// receiver takes the messages of other nodes from the network. It checks entries and answers heartbeats itself, and passes votes to the
// elector and snapshots to the installer.
type receiver struct {
	*endpoint
	network   *raft.NetworkTransport
	storage   Storage
	elector   *elector
	installer *installer

	commits commits
	backlog backlog

	heartbeats chan raft.RPC // copies of heartbeats for raft, at most one
	delayed    chan raft.RPC // messages from receiveLater
}

// run takes messages from the network and gives them to raft.
func (rc *receiver) run() {
	for {
		select {
		case rpc := <-rc.network.Consumer():
			rc.receive(rpc)
		case rpc := <-rc.delayed:
			rc.receive(rpc)
		case rpc := <-rc.heartbeats:
			rc.deliver(rpc)
		case <-rc.commits.news:
			if r := rc.raft(); r != nil {
				if m := rc.commits.message(r.CurrentTerm(), r.CommitIndex(), r.LastIndex()); m != nil {
					rc.deliver(raft.RPC{Command: m, RespChan: make(chan raft.RPCResponse, 1)})
				}
			}
		case <-rc.stop:
			return
		}
	}
}

// receive implements Transport.Receive.
func (rc *receiver) receive(rpc raft.RPC) {
	switch request := rpc.Command.(type) {
	case *raft.TimeoutNowRequest:
		rpc.Respond(nil, errTimeoutNow)
	case *raft.AppendEntriesRequest:
		if err := rc.storage.CheckEntries(request.Entries); err != nil {
			rc.options.Log.Warn("the leader sent a damaged entry; it is refused, and the leader sends it again. If this goes on, look at the "+
				"leader's disk and memory", "leader", rc.options.Name(string(request.ID)), "error", err)
			rpc.Respond(nil, err)
			return
		}
		if hasLaterEntries(request) {
			rpc.Respond(nil, errDeposed)
			return
		}
		if len(request.Entries) > 0 && !rc.backlog.admits(rc.raft()) {
			rc.receiveLater(rpc)
			return
		}
		if guard, ok := rc.storage.(branchGuard); ok {
			if err := guard.CheckBranch(request); err != nil {
				rpc.Respond(nil, err)
				return
			}
		}
		rc.commits.announce(request)
		rc.storage.SkipCommitted(request)
		rc.deliver(rpc)
	case *raft.InstallSnapshotRequest:
		rc.spawn(func() { rc.installer.install(rpc) })
	case *raft.RequestVoteRequest:
		rc.elector.receiveVote(rpc, request.ID, refuseVote)
	case *raft.RequestPreVoteRequest:
		rc.elector.receiveVote(rpc, request.ID, refusePreVote)
	default:
		rc.deliver(rpc)
	}
}

// receiveHeartbeat answers a heartbeat. It runs on the goroutine of the stream on which the heartbeat came.
func (rc *receiver) receiveHeartbeat(rpc raft.RPC) {
	defer panics.Catch(rc.options.Fatal, nil)
	request, ok := rpc.Command.(*raft.AppendEntriesRequest)
	if !ok || !rc.isCurrent(request) {
		if !rc.deliver(rpc) {
			rpc.Respond(nil, errClosed)
		}
		return
	}
	rc.elector.noteLeader()
	copied := *request
	select {
	case rc.heartbeats <- raft.RPC{Command: &copied, RespChan: make(chan raft.RPCResponse, 1)}:
	default: // another copy is still waiting
	}
	rpc.Respond(&raft.AppendEntriesResponse{
		RPCHeader: rc.header(),
		Term:      request.Term,
		LastLog:   rc.raft().LastIndex(),
		Success:   true,
	}, nil)
}

// isCurrent reports whether a heartbeat is from the current term or a later one. Then raft would accept it. A successful answer tells the
// leader only that this node knows of no later term, so the new term need not be on disk first.
func (rc *receiver) isCurrent(heartbeat *raft.AppendEntriesRequest) bool {
	r := rc.raft()
	return r != nil && r.CurrentTerm() <= heartbeat.Term && r.State() != raft.Shutdown
}
