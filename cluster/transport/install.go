package transport

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/panics"
)

var errDiverged = errors.New("a snapshot has replaced a log that differed from the leader's")

// A SnapshotObserver watches the snapshots that are sent and received. The Transport calls a method before it reads any data, and then
// reads from the reader that the method returns. When the snapshot is installed or has failed, the Transport calls the returned function,
// ended, with the result.
type SnapshotObserver interface {
	Sending(to raft.ServerID, request *raft.InstallSnapshotRequest, data io.Reader) (_ io.Reader, ended func(error))
	Receiving(request *raft.InstallSnapshotRequest, data io.Reader) (_ io.Reader, ended func(error))
}

// installer receives the snapshots that a leader sends to this node.
type installer struct {
	*endpoint
	storage       Storage
	leaderSilence func() time.Duration // see elector.leaderSilence
}

// install handles a snapshot that a leader sends:
//
//  1. raft becomes a follower of that leader, if the leader's term is not older than its own.
//  2. A snapshot is refused if the sender's term is older than this node's, or older than the snapshot's last entry. A snapshot whose state
//     the node already has is answered with success, because after an error the leader would resend it forever. None of these reaches
//     raft, whose main loop would wait for all of the data.
//  3. This node takes no snapshot of its own during the installation: Restore would corrupt that snapshot, and raft would mistake it for
//     the newest although it is older.
//  4. raft installs the snapshot. Entries may have arrived since step 2, so the snapshot store checks once more, on raft's main
//     loop, before it changes anything. If the leader falls silent, raft is told that the data has ended; see snapshotReader.
//  5. If the snapshot has replaced entries after its own index, raft still believes that the log ends where it did. Only a restart of the
//     node corrects that.
func (in *installer) install(rpc raft.RPC) {
	request := rpc.Command.(*raft.InstallSnapshotRequest)
	if !in.follow(request) {
		rpc.Respond(nil, errClosed)
		return
	}
	if in.isUseless(request) {
		in.discard(rpc, request)
		return
	}
	source, ended := in.options.Observer.Receiving(request, rpc.Reader)
	data := in.readSnapshot(source, func(silence time.Duration) bool {
		return min(silence, in.leaderSilence()) > maxSilence*in.heartbeat
	})
	result, diverged := in.installByRaft(raft.RPC{Command: request, Reader: data})
	_ = data.Close() // raft may not have read everything
	ended(result.Error)
	<-data.ended // the stream carries other messages once this one is answered, so stop reading it first
	rpc.Respond(result.Response, result.Error)
	if result.Error == nil && diverged { // restart only after a success: without an answer, raft may still be installing
		in.options.Restart(fmt.Errorf("%w from index %d on", errDiverged, request.LastLogIndex))
	}
}

// installByRaft has raft install a snapshot, and returns raft's response. If the node already has the state, the response is a success.
func (in *installer) installByRaft(rpc raft.RPC) (result raft.RPCResponse, diverged bool) {
	defer panics.Catch(in.options.Fatal, &result.Error)
	answer := make(chan raft.RPCResponse, 1)
	rpc.RespChan = answer
	alreadyHad, diverged := in.storage.Install(func() bool {
		if !in.deliver(rpc) {
			result.Error = errClosed
			return false
		}
		select {
		case result = <-answer:
			return true
		case <-in.stop:
			result.Error = errClosed
			return false
		}
	})
	if resp, ok := result.Response.(*raft.InstallSnapshotResponse); ok && alreadyHad {
		resp.Success, result.Error = true, nil
	}
	return result, diverged
}

// isUseless reports whether a snapshot can be discarded without passing it to raft. If in doubt, it returns false.
func (in *installer) isUseless(request *raft.InstallSnapshotRequest) bool {
	if coversLaterEntries(request) {
		return true
	}
	if in.raft() == nil {
		return false
	}
	has, err := in.storage.HasSnapshot(request.LastLogIndex, request.LastLogTerm)
	return (has && err == nil) || in.currentTerm() > request.Term
}

// discard reads a snapshot to its end, and answers with success unless it comes from a deposed leader.
func (in *installer) discard(rpc raft.RPC, request *raft.InstallSnapshotRequest) {
	if _, err := io.Copy(io.Discard, rpc.Reader); err != nil {
		rpc.Respond(nil, fmt.Errorf("reading a snapshot: %w", err))
		return
	}
	if coversLaterEntries(request) {
		rpc.Respond(nil, errDeposed)
		return
	}
	term := in.currentTerm()
	rpc.Respond(&raft.InstallSnapshotResponse{RPCHeader: in.header(), Term: term, Success: term == request.Term}, nil)
}

// isRoutine reports whether a heartbeat would change nothing: it is from this follower's known leader, in the current term.
func (in *installer) isRoutine(heartbeat *raft.AppendEntriesRequest) bool {
	r := in.raft()
	if r == nil || r.CurrentTerm() != heartbeat.Term || r.State() != raft.Follower {
		return false
	}
	addr, id := r.LeaderWithID()
	return id != "" && string(id) == string(heartbeat.ID) && string(addr) == string(heartbeat.Addr)
}

// follow makes raft a follower of the leader that sends a snapshot, by passing it a heartbeat from that leader. Otherwise a candidate would
// remain a candidate during the installation. It returns false if the Transport is closed.
func (in *installer) follow(request *raft.InstallSnapshotRequest) bool {
	heartbeat := &raft.AppendEntriesRequest{RPCHeader: request.RPCHeader, Term: request.Term}
	if in.isRoutine(heartbeat) {
		return true
	}
	answer := make(chan raft.RPCResponse, 1)
	if !in.deliver(raft.RPC{Command: heartbeat, RespChan: answer}) {
		return false
	}
	select {
	case <-answer:
		return true
	case <-in.stop:
		return false
	}
}
