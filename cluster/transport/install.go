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

// errRefused is the result of a snapshot to which the other node has answered with Success false.
var errRefused = errors.New("the other node knows a newer leader")

// A SnapshotObserver watches the snapshots that are sent and received. The Transport calls a method before it reads any data, and then
// reads from the reader that the method returns. When the snapshot is installed or has failed, it calls ended with the result.
type SnapshotObserver interface {
	Sending(to raft.ServerID, request *raft.InstallSnapshotRequest, data io.Reader) (_ io.Reader, ended func(error))
	Receiving(request *raft.InstallSnapshotRequest, data io.Reader) (_ io.Reader, ended func(error))
}

// InstallSnapshot sends a snapshot.
func (t *Transport) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest,
	resp *raft.InstallSnapshotResponse, data io.Reader) (err error) {
	defer panics.Catch(t.options.Fatal, &err)
	data, ended := t.options.Observer.Sending(id, args, data)
	err = t.sendSnapshot(id, target, args, resp, data)
	if err == nil && !resp.Success {
		ended(errRefused)
	} else {
		ended(err)
	}
	if err != nil {
		t.waitForPeer(id, target, args.Term)
	}
	return err
}

// sendSnapshot is the transfer itself. It returns a panic as an error, so that the observer learns of the end.
func (t *Transport) sendSnapshot(id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest,
	resp *raft.InstallSnapshotResponse, data io.Reader) (err error) {
	defer panics.Catch(t.options.Fatal, &err)
	t.sending.Add(1)
	defer t.sending.Add(-1)
	return t.NetworkTransport.InstallSnapshot(id, t.options.Locate(id, target), args, resp, data)
}

// install handles a snapshot that a leader sends:
//
//  1. raft becomes a follower of that leader, if the leader's term is not older than its own.
//  2. A snapshot of an older term is refused. One whose state the node has is answered with success: a leader that gets an error
//     sends it again for ever. Neither reaches raft, whose main loop would wait for all of the data.
//  3. No other snapshot is made here in the meantime: Restore would spoil it, and the library would take the older for the
//     newest.
//  4. raft installs the snapshot. Entries may have arrived since step 2, so the snapshot store checks once more, on raft's main
//     loop, before it changes anything. If the leader falls silent, raft is told that the data have ended, see snapshotReader.
//  5. If the snapshot has replaced entries behind its own index, raft still believes that the log ends where it did. Only a
//     restart of the node corrects that.
func (t *Transport) install(rpc raft.RPC) {
	request := rpc.Command.(*raft.InstallSnapshotRequest)
	if !t.follow(request) {
		rpc.Respond(nil, errClosed)
		return
	}
	if t.isUseless(request) {
		t.discard(rpc, request)
		return
	}
	from, ended := t.options.Observer.Receiving(request, rpc.Reader)
	data := t.readSnapshot(from, func(silence time.Duration) bool {
		return min(silence, t.leaderSilence()) > maxSilence*t.heartbeat
	})
	a, diverged := t.installByRaft(raft.RPC{Command: request, Reader: data})
	_ = data.Close() // raft may not have read everything
	ended(a.Error)
	<-data.ended // after the answer to this message, others are read from the stream
	rpc.Respond(a.Response, a.Error)
	if a.Error == nil && diverged { // without an answer, raft may still be installing
		t.options.Restart(fmt.Errorf("%w from index %d on", errDiverged, request.LastLogIndex))
	}
}

// installByRaft has raft install a snapshot and returns its answer. That is success if the node has the state already.
func (t *Transport) installByRaft(rpc raft.RPC) (a raft.RPCResponse, diverged bool) {
	defer panics.Catch(t.options.Fatal, &a.Error)
	answer := make(chan raft.RPCResponse, 1)
	rpc.RespChan = answer
	had, diverged := t.storage.Install(func() bool {
		if !t.Deliver(rpc) {
			a.Error = errClosed
			return false
		}
		select {
		case a = <-answer:
			return true
		case <-t.stop:
			a.Error = errClosed
			return false
		}
	})
	if resp, ok := a.Response.(*raft.InstallSnapshotResponse); ok && had {
		resp.Success, a.Error = true, nil
	}
	return a, diverged
}

// isUseless reports whether raft need not see a snapshot. If in doubt, raft has to.
func (t *Transport) isUseless(request *raft.InstallSnapshotRequest) bool {
	if t.raft() == nil {
		return false
	}
	has, err := t.storage.HasSnapshot(request.LastLogIndex, request.LastLogTerm)
	return has && err == nil || t.currentTerm() > request.Term
}

// discard reads a snapshot to its end, and answers with success if its leader's term is still the current one.
func (t *Transport) discard(rpc raft.RPC, request *raft.InstallSnapshotRequest) {
	if _, err := io.Copy(io.Discard, rpc.Reader); err != nil {
		rpc.Respond(nil, fmt.Errorf("reading a snapshot: %w", err))
		return
	}
	term := t.currentTerm()
	rpc.Respond(&raft.InstallSnapshotResponse{RPCHeader: t.header(), Term: term, Success: term == request.Term}, nil)
}

// isRoutine reports whether a heartbeat has no news: it is from the leader that this follower knows, in the current term.
func (t *Transport) isRoutine(heartbeat *raft.AppendEntriesRequest) bool {
	r := t.raft()
	if r == nil || r.CurrentTerm() != heartbeat.Term || r.State() != raft.Follower {
		return false
	}
	addr, id := r.LeaderWithID()
	return id != "" && string(id) == string(heartbeat.ID) && string(addr) == string(heartbeat.Addr)
}

// follow makes raft a follower of the leader that sends a snapshot, by a heartbeat of that leader. Otherwise a candidate would
// stay one during the installation. It returns false if the Transport is closed.
func (t *Transport) follow(request *raft.InstallSnapshotRequest) bool {
	heartbeat := &raft.AppendEntriesRequest{RPCHeader: request.RPCHeader, Term: request.Term, Leader: request.Leader}
	if t.isRoutine(heartbeat) {
		return true
	}
	answer := make(chan raft.RPCResponse, 1)
	if !t.Deliver(raft.RPC{Command: heartbeat, RespChan: answer}) {
		return false
	}
	select {
	case <-answer:
		return true
	case <-t.stop:
		return false
	}
}
