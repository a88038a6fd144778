package roster

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/diskspace"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/raftstate"
	"github.com/redraftdb/redraft/cluster/internal/tasks"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/cluster/rollback"
)

// MaxStatusAge is the age beyond which the leader does not base decisions on a member's status.
const MaxStatusAge = 5 * protocol.StatusInterval

// Peers requests the status of the other members, and keeps the last answer of each.
type Peers struct {
	PeersConfig
	Attendance AttendanceRelay

	polling sync.Map // has the IDs of the members to which Poll has a request in flight

	mu       sync.Mutex
	statuses map[string]PeerStatus
	pending  map[string]bool  // the members to which RequestAll has a request in flight
	failed   map[string]error // by member: why the last request failed, or nil
}

// PeersConfig has what Peers needs. All fields are required.
type PeersConfig struct {
	Self            protocol.Self
	Tasks           *tasks.Set
	State           *raftstate.State
	Members         *Members
	Progress        *raftstate.Progress
	LeaderTime      *raftstate.LeaderTime
	Admission       *diskspace.Admission
	Positions       *rollback.Detector
	Call            protocol.CallFunc
	ElectionTimeout time.Duration

	// LastAnswer returns when a member last answered one of Raft's messages.
	LastAnswer func(raft.ServerID) time.Time
	// Recall is called in group 0 when another node or another cluster answers at a member's address; see package recall.
	Recall func(context.Context, raft.Server)
}

// PeerStatus is a member's status, together with this node's own state at the time of the request.
type PeerStatus struct {
	protocol.NodeStatus
	RequestedAt   time.Time
	ProposedBytes int64 // how many bytes this node had proposed; see diskspace.Voter
	ahead         int64 // the value of cluster.Peer.Ahead while the status is recent
}

// AheadAfter returns cluster.Peer.Ahead for a status of the given age. applied is the last index that this node has applied now. A recent
// status is not compared with that index, because the member would seem to lag by all the entries applied since the request.
func (s PeerStatus) AheadAfter(age time.Duration, applied uint64) int64 {
	if age <= 3*protocol.StatusInterval {
		return s.ahead
	}
	return entriesAhead(s.Applied, applied, applied)
}

// entriesAhead returns how many entries a member was certainly ahead of this node (positive) or behind it (negative). peerApplied is the
// index that the member has reported. ownBefore and ownAfter are this node's applied index when it sent the request and when it got the
// answer.
func entriesAhead(peerApplied, ownBefore, ownAfter uint64) int64 {
	return int64(peerApplied) - int64(min(max(peerApplied, ownBefore), ownAfter))
}

// NewPeers returns a Peers that knows no status yet.
func NewPeers(c PeersConfig) *Peers {
	return &Peers{PeersConfig: c, statuses: map[string]PeerStatus{}, pending: map[string]bool{}, failed: map[string]error{}}
}

// Request asks another member for its status, and records the answer.
func (p *Peers) Request(ctx context.Context, peer raft.Server) (protocol.NodeStatus, error) {
	requestedAt := time.Now()
	proposed := p.Admission.ProposedBytes()
	applied := p.Progress.Index()
	body := p.Attendance.appendTo(p.LeaderTime.Tell(p.State.Leadership(), applied))
	b, err := p.Call(ctx, p.Members.Locate(peer), protocol.CallStatus, body)
	var s protocol.NodeStatus
	if err == nil {
		s, err = protocol.DecodeMemberStatus(b)
	}
	if err == nil || !errors.Is(ctx.Err(), context.Canceled) { // cancellation is not a failure: the caller had enough other answers
		p.setFailure(string(peer.ID), err)
	}
	if err == nil {
		p.record(string(peer.ID), PeerStatus{NodeStatus: s, RequestedAt: requestedAt, ProposedBytes: proposed,
			ahead: entriesAhead(s.Applied, applied, p.Progress.Index())})
	}
	return s, err
}

// RequestAll requests the status of the other members and exchanges log positions with them (package rollback), if this node leads or knows
// no leader. It does not wait for the answers. At most one request to each member is in flight.
func (p *Peers) RequestAll() {
	leads := p.State.Leadership() != nil
	if _, id := p.State.Leader(); !leads && id != "" {
		return
	}
	for _, peer := range p.Members.All() {
		if peer.ID == p.Self.RaftID() || !p.beginRequest(string(peer.ID)) {
			continue
		}
		p.Tasks.SpawnChild(func() {
			defer p.endRequest(string(peer.ID))
			ctx, cancel := context.WithTimeout(p.Tasks.Context(), protocol.StatusInterval)
			defer cancel()
			s, err := p.Request(ctx, peer)
			isStranger := errors.Is(err, link.ErrWrongNode) || errors.Is(err, link.ErrCluster)
			if isStranger && p.Self.Group == 0 {
				p.Recall(ctx, peer)
			}
			if err == nil && !leads {
				p.Members.checkStatus(s)
			}
			if err == nil {
				p.Positions.Exchange(ctx, string(peer.ID), p.Members.Locate(peer))
			}
		})
	}
}

// Ask requests the status of the other members, except those that have answered a request sent within the last second. It returns when all
// have answered, or ctx ends.
func (p *Peers) Ask(ctx context.Context) {
	var requests sync.WaitGroup
	for _, peer := range p.Members.All() {
		last, ok := p.Last(string(peer.ID))
		isRecent := ok && time.Since(last.RequestedAt) < protocol.StatusInterval
		if peer.ID == p.Self.RaftID() || isRecent {
			continue
		}
		requests.Go(panics.Guard(p.Tasks.OnPanic, func() { _, _ = p.Request(ctx, peer) })) // without an answer, the previous status is kept
	}
	requests.Wait()
}

// AskForEntry requests the status of the members that have not reported the entry at index yet. It does not wait for the answers. A member
// that has not answered the last request is left to RequestAll and Ask.
func (p *Peers) AskForEntry(index uint64) {
	p.Poll(func(id raft.ServerID) bool {
		last, _ := p.Last(string(id))
		return last.LastIndex < index && p.Failure(string(id)) == nil
	})
}

// Poll requests the status of the other members for which isWanted returns true. It does not wait for the answers.
func (p *Peers) Poll(isWanted func(raft.ServerID) bool) {
	for _, peer := range p.Members.All() {
		id := string(peer.ID)
		if peer.ID == p.Self.RaftID() || !isWanted(peer.ID) {
			continue
		}
		_, busy := p.polling.LoadOrStore(id, true)
		if busy {
			continue
		}
		p.Tasks.Spawn(func() {
			defer p.polling.Delete(id)
			ctx, cancel := context.WithTimeout(p.Tasks.Context(), protocol.StatusInterval)
			defer cancel()
			_, _ = p.Request(ctx, peer) // records the answer, or the error
		})
	}
}

// Follows reports whether this node leads, and a member has answered one of Raft's messages since the election.
func (p *Peers) Follows(id raft.ServerID) bool {
	l := p.State.Leadership()
	return l != nil && !p.LastAnswer(id).Before(l.ElectedAt())
}

// record keeps a status, unless a newer one is known.
func (p *Peers) record(id string, s PeerStatus) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if old, ok := p.statuses[id]; !ok || old.RequestedAt.Before(s.RequestedAt) {
		p.statuses[id] = s
	}
}

// Last returns the newest status of a member; ok is false if none is known.
func (p *Peers) Last(id string) (s PeerStatus, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s, ok = p.statuses[id]
	return s, ok
}

// setFailure records the error of the last request to a member, or nil.
func (p *Peers) setFailure(id string, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.failed[id] = err
}

// Failure returns the error of the last request to a member, or nil.
func (p *Peers) Failure(id string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.failed[id]
}

// Rejecting returns the addresses of the members that did not recognize this node when it last asked them.
func (p *Peers) Rejecting() []string {
	var addrs []string
	for _, member := range p.Members.All() {
		if errors.Is(p.Failure(string(member.ID)), protocol.ErrFenced) {
			addrs = append(addrs, p.Members.Address(member))
		}
	}
	return addrs
}

// beginRequest reports whether RequestAll may ask a member for its status. If so, the caller must call endRequest afterwards.
func (p *Peers) beginRequest(id string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.pending[id] {
		return false
	}
	p.pending[id] = true
	return true
}

func (p *Peers) endRequest(id string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.pending, id)
}

// IsRunning reports whether a member runs Raft at its address. A node that is joining or in recovery does not.
func (p *Peers) IsRunning(ctx context.Context, member raft.Server) bool {
	if member.ID == p.Self.RaftID() {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, p.ElectionTimeout)
	defer cancel()
	_, err := p.Request(ctx, member)
	return err == nil
}
