package raftstate

import (
	"context"
	"encoding/json"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/join"
	"github.com/redraftdb/redraft/cluster/proposal"
)

// A State is the Raft of a group, and what this node knows about the group's leader. It exists before Raft has started, so components
// can be given it early. Its methods may be called from any goroutine.
type State struct {
	id string // of this node

	raft  atomic.Pointer[raft.Raft] // nil until Raft runs
	ready chan struct{}             // closed when raft is set
	down  chan struct{}             // closed when Raft has shut down

	leadership atomic.Pointer[proposal.Leadership] // nil while this node does not lead

	mu            sync.Mutex    // guards leaderChanged
	leaderChanged chan struct{} // nil while nobody waits
}

// New returns the State of a group on the node with the given ID.
func New(id string) *State {
	return &State{id: id, ready: make(chan struct{}), down: make(chan struct{})}
}

// Raft returns the group's Raft, or nil if it has not started yet.
func (s *State) Raft() *raft.Raft { return s.raft.Load() }

// SetRaft is called when Raft has started.
func (s *State) SetRaft(r *raft.Raft) {
	s.raft.Store(r)
	close(s.ready)
}

// SetDown is called when Raft has shut down. It wakes the goroutines that wait for a future; see AbandonOnShutdown.
func (s *State) SetDown() { close(s.down) }

// AwaitRaft waits until SetRaft has been called, and returns false if ctx ends first. The applier needs it, because Raft begins to apply
// entries a moment before NewRaft returns.
func (s *State) AwaitRaft(ctx context.Context) bool {
	select {
	case <-s.ready:
		return true
	case <-ctx.Done():
		return false
	}
}

// Runs reports whether Raft has started.
func (s *State) Runs() bool { return s.Raft() != nil }

// Leader returns the cluster address and the id of the leader. They are empty if no leader is known.
func (s *State) Leader() (addr, id string) {
	r := s.Raft()
	if r == nil {
		return "", ""
	}
	raftAddr, raftID := r.LeaderWithID()
	return string(raftAddr), string(raftID)
}

// CurrentTerm returns Raft's term, or 0 before Raft runs.
func (s *State) CurrentTerm() uint64 {
	if r := s.Raft(); r != nil {
		return r.CurrentTerm()
	}
	return 0
}

// CommitIndex returns Raft's commit index, or 0 before Raft runs.
func (s *State) CommitIndex() uint64 {
	if r := s.Raft(); r != nil {
		return r.CommitIndex()
	}
	return 0
}

// LeadsIn reports whether Raft considers this node the leader in the given term. Raft must have started.
func (s *State) LeadsIn(term uint64) bool {
	r := s.Raft()
	return r.State() == raft.Leader && r.CurrentTerm() == term
}

// LeadsOthers reports whether this node leads a group of several members.
func (s *State) LeadsOthers() bool {
	r := s.Raft()
	return r != nil && r.State() == raft.Leader && len(r.GetConfiguration().Configuration().Servers) > 1
}

// SinceLeaderContact returns how long ago this node heard from the leader: 0 on the leader itself, and -1 for never. Raft must have
// started.
func (s *State) SinceLeaderContact() time.Duration {
	r := s.Raft()
	if r.State() == raft.Leader {
		return 0
	}
	last := r.LastContact()
	if last.IsZero() {
		return -1
	}
	return time.Since(last)
}

// Leadership returns this node's current leadership, or nil if it does not lead. A non-nil result does not make a read safe, because a
// newer leader may exist.
func (s *State) Leadership() *proposal.Leadership { return s.leadership.Load() }

// LeadsAndIsReady reports whether this node leads, and has applied an entry of its term.
func (s *State) LeadsAndIsReady() bool {
	leadership := s.Leadership()
	return leadership != nil && leadership.Term() != 0
}

// BeginLeadership records that this node leads. Only the goroutine that receives Raft's leadership notifications may call it.
func (s *State) BeginLeadership(leadership *proposal.Leadership) { s.leadership.Store(leadership) }

// EndLeadership stops this node's leadership, if it has one. Only the goroutine that receives Raft's leadership notifications may call it.
func (s *State) EndLeadership() {
	old := s.leadership.Swap(nil)
	if old != nil {
		old.End()
	}
}

// LeaderChanged returns a channel that is closed when this node next learns that there is a new leader, or no leader.
func (s *State) LeaderChanged() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.leaderChanged == nil {
		s.leaderChanged = make(chan struct{})
	}
	return s.leaderChanged
}

// NotifyLeaderChanged closes the channel that LeaderChanged has returned.
func (s *State) NotifyLeaderChanged() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.leaderChanged != nil {
		close(s.leaderChanged)
		s.leaderChanged = nil
	}
}

// NotLeader returns the error with which this node rejects an operation that only the leader can perform.
func (s *State) NotLeader() error {
	addr, id := s.Leader()
	if id == s.id {
		return &protocol.NotLeaderError{} // this node is about to lead, or was just deposed
	}
	return &protocol.NotLeaderError{ID: id, Addr: addr}
}

// NotLeaderReply returns the answer to a call that only the leader can handle: protocol.ReplyNotLeader, followed by the known leader.
func (s *State) NotLeaderReply() []byte {
	addr, id := s.Leader()
	b, _ := json.Marshal(join.Leader{ID: id, Addr: addr}) // cannot fail
	return append([]byte{protocol.ReplyNotLeader}, b...)
}
