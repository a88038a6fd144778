package transport

import (
	"errors"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/panics"
)

// sender is the leader's side of replication. It sends entries, heartbeats and snapshots to the followers, and records their answers.
type sender struct {
	*endpoint
	answerTimes
	network *raft.NetworkTransport
	storage Storage

	pipelines pipelines
	teller    commitTeller
	busyAt    atomic.Int64 // when noteBusy was last called, in ns since began
	sending   atomic.Int32 // snapshots that are being sent
}

// appendEntries implements Transport.AppendEntries.
func (s *sender) appendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest,
	resp *raft.AppendEntriesResponse) (err error) {
	defer panics.Catch(s.options.Fatal, &err)
	if isHeartbeat(args) && !s.delayHeartbeat(id, args.Term) {
		return nil // this node has stopped leading or is closing, so raft ignores the empty response
	}
	if err := s.prepare(args); err != nil {
		return err
	}
	if guard, ok := s.storage.(branchGuard); ok && !isHeartbeat(args) {
		guard.AddMark(args) // a pipeline needs no marks: it opens only after the follower has accepted a message sent this way
	}
	send := func() error {
		*resp = raft.AppendEntriesResponse{}
		return s.network.AppendEntries(id, s.options.Locate(id, target), args, resp)
	}
	err = send()
	switch { // retry here, because raft would log a failure as an error, and back off
	case err == nil:
	case !isHeartbeat(args):
		if s.waitForPeer(id, target, args.Term) {
			err = send()
		}
	case s.options.IsStarting(err):
		// A heartbeat waits only while the follower is starting. If the follower's data is then wiped, heartbeats tell it that it has a
		// leader.
		s.pollPeer(id, target, args.Term, func() bool {
			err = s.options.Reach(s.options.Locate(id, target))
			if !s.options.IsStarting(err) {
				err = send()
			}
			return !s.options.IsStarting(err)
		})
	}
	if err == nil {
		s.answered.Store(id, time.Now())
		if resp.Success && !isHeartbeat(args) {
			s.accepted.Store(id, time.Now())
		}
		backtrack(args, resp, s.storage.FirstIndex())
	}
	return err
}

// isHeartbeat reports whether a message is a heartbeat that raft sends separately from replication.
func isHeartbeat(args *raft.AppendEntriesRequest) bool {
	return args.PrevLogEntry == 0 && args.LeaderCommitIndex == 0 && len(args.Entries) == 0
}

// waitForPeer is called after a message could not be sent to a node. It returns true as soon as the node can be reached, and gives up like
// pollPeer. After each failure raft doubles its backoff, up to ten seconds, and a node that comes back meanwhile gets nothing. With this
// wait, a whole outage counts as one failure.
func (s *sender) waitForPeer(id raft.ServerID, target raft.ServerAddress, term uint64) bool {
	return s.pollPeer(id, target, term, func() bool { return s.options.Reach(s.options.Locate(id, target)) == nil })
}

// pollPeer calls done repeatedly until done returns true. It gives up, and returns false, when this node no longer leads, or the peer is no
// longer a member at that address.
func (s *sender) pollPeer(id raft.ServerID, target raft.ServerAddress, term uint64, done func() bool) bool {
	r := s.raft()
	for s.leadsIn(term) && !s.silenced.Load() {
		member := slices.ContainsFunc(r.GetConfiguration().Configuration().Servers, func(m raft.Server) bool {
			return m.ID == id && m.Address == target
		})
		if !member {
			return false
		}
		if done() {
			return true
		}
		select {
		case <-time.After(reachPause):
		case <-s.stop:
			return false
		}
	}
	return false
}

// errRefused is the result of a snapshot to which the other node has answered with Success false.
var errRefused = errors.New("the other node knows a newer leader")

// installSnapshot implements Transport.InstallSnapshot.
func (s *sender) installSnapshot(id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest,
	resp *raft.InstallSnapshotResponse, data io.Reader) (err error) {
	defer panics.Catch(s.options.Fatal, &err)
	if err := s.checkTerm(args.Term); err != nil {
		return err
	}
	data, ended := s.options.Observer.Sending(id, args, data)
	err = s.sendSnapshot(id, target, args, resp, data)
	if err == nil && !resp.Success {
		ended(errRefused)
	} else {
		ended(err)
	}
	if err != nil {
		s.waitForPeer(id, target, args.Term)
	}
	return err
}

// sendSnapshot performs the transfer. It converts a panic to an error, so that the observer is always told that the transfer ended.
func (s *sender) sendSnapshot(id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest,
	resp *raft.InstallSnapshotResponse, data io.Reader) (err error) {
	defer panics.Catch(s.options.Fatal, &err)
	s.sending.Add(1)
	defer s.sending.Add(-1)
	return s.network.InstallSnapshot(id, s.options.Locate(id, target), args, resp, data)
}
