package cluster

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

// maxStatusAge is how old the status of a member may be for the leader to base a decision on it.
const maxStatusAge = 5 * protocol.StatusInterval

// peers requests the status of the other members, and has the last one of each.
type peers struct {
	peersConfig

	polling sync.Map // has the IDs of the members to which poll has a request on its way

	mu       sync.Mutex
	statuses map[string]peerStatus
	pending  map[string]bool  // requestAll has a request on its way
	failed   map[string]error // why the last request got no answer
}

// peersConfig has what a peers needs. All fields are required.
type peersConfig struct {
	self            protocol.Self
	tasks           *tasks.Set
	state           *raftstate.State
	members         *membership
	progress        *raftstate.Progress
	leaderTime      *raftstate.LeaderTime
	admission       *diskspace.Admission
	positions       *rollback.Detector
	call            protocol.CallFunc
	electionTimeout time.Duration

	// lastAnswer returns when a member last answered one of Raft's messages.
	lastAnswer func(raft.ServerID) time.Time
	// recall is called on the leader of group 0 when a node with another ID answers at a member's address; see package recall.
	recall func(context.Context, raft.Server)
}

// peerStatus is a status and what was true when it was requested.
type peerStatus struct {
	protocol.NodeStatus
	requestedAt   time.Time
	proposedBytes int64 // how many bytes this node had proposed; see diskspace.Voter
	ahead         int64 // Peer.Ahead while the status is recent
}

// aheadAfter returns Peer.Ahead for a status of some age. applied is the last index that this node has applied now. If a recent status
// were compared with that, a member would seem to lag by all entries since the request.
func (s peerStatus) aheadAfter(age time.Duration, applied uint64) int64 {
	if age <= 3*protocol.StatusInterval {
		return s.ahead
	}
	return entriesAhead(s.Applied, applied, applied)
}

// entriesAhead returns by how many entries a member was certainly ahead of this node (positive) or behind it (negative). applied is the index
// that the member has reported. before and after are this node's applied index when it sent the request, and when it got the answer.
func entriesAhead(applied, before, after uint64) int64 {
	return int64(applied) - int64(min(max(applied, before), after))
}

// newPeers returns a peers that knows no status yet.
func newPeers(c peersConfig) *peers {
	return &peers{peersConfig: c, statuses: map[string]peerStatus{}, pending: map[string]bool{}, failed: map[string]error{}}
}

// request asks another member for its status, and records the answer.
func (p *peers) request(ctx context.Context, peer raft.Server) (protocol.NodeStatus, error) {
	requestedAt := time.Now()
	proposed := p.admission.ProposedBytes()
	applied := p.progress.Index()
	b, err := p.call(ctx, p.members.locate(peer), protocol.CallStatus, p.leaderTime.Tell(p.state.Leadership(), applied))
	var s protocol.NodeStatus
	if err == nil {
		s, err = protocol.DecodeMemberStatus(b)
	}
	if err == nil || !errors.Is(ctx.Err(), context.Canceled) { // a caller that has enough other answers cancels the request
		p.setFailure(string(peer.ID), err)
	}
	if err == nil {
		p.record(string(peer.ID), peerStatus{NodeStatus: s, requestedAt: requestedAt, proposedBytes: proposed,
			ahead: entriesAhead(s.Applied, applied, p.progress.Index())})
	}
	return s, err
}

// requestAll requests the status of the other members and exchanges positions with them, if this node leads or knows no
// leader. It does not wait for the answers. At most one request to each member is on its way.
func (p *peers) requestAll() {
	leads := p.state.Leadership() != nil
	if _, id := p.state.Leader(); !leads && id != "" {
		return
	}
	for _, peer := range p.members.all() {
		if peer.ID == p.self.RaftID() || !p.beginRequest(string(peer.ID)) {
			continue
		}
		p.tasks.SpawnChild(func() {
			defer p.endRequest(string(peer.ID))
			ctx, cancel := context.WithTimeout(p.tasks.Context(), protocol.StatusInterval)
			defer cancel()
			s, err := p.request(ctx, peer)
			if leads && p.self.Group == 0 && errors.Is(err, link.ErrWrongNode) {
				p.recall(ctx, peer)
			}
			if err == nil && !leads {
				p.members.checkStatus(s)
			}
			if err == nil {
				p.positions.Exchange(ctx, string(peer.ID), p.members.locate(peer))
			}
		})
	}
}

// ask requests the status of the members that this node has not asked in the last second. It returns when all have answered, or ctx
// ends.
func (p *peers) ask(ctx context.Context) {
	var requests sync.WaitGroup
	for _, peer := range p.members.all() {
		last, ok := p.last(string(peer.ID))
		isRecent := ok && time.Since(last.requestedAt) < protocol.StatusInterval
		if peer.ID == p.self.RaftID() || isRecent {
			continue
		}
		requests.Go(panics.Guard(p.tasks.OnPanic, func() { _, _ = p.request(ctx, peer) })) // without an answer, the last one stays
	}
	requests.Wait()
}

// askForEntry requests the status of the members that have not reported the entry at index yet. It does not wait for the answers. A member
// that has not answered the last request is left to requestAll and ask.
func (p *peers) askForEntry(index uint64) {
	p.poll(func(id raft.ServerID) bool {
		last, _ := p.last(string(id))
		return last.LastIndex < index && p.failure(string(id)) == nil
	})
}

// poll requests the status of the wanted members, and does not wait for the answers.
func (p *peers) poll(wanted func(raft.ServerID) bool) {
	for _, peer := range p.members.all() {
		id := string(peer.ID)
		if peer.ID == p.self.RaftID() || !wanted(peer.ID) {
			continue
		}
		_, busy := p.polling.LoadOrStore(id, true)
		if busy {
			continue
		}
		p.tasks.Spawn(func() {
			defer p.polling.Delete(id)
			ctx, cancel := context.WithTimeout(p.tasks.Context(), protocol.StatusInterval)
			defer cancel()
			_, _ = p.request(ctx, peer) // records the answer, or the error
		})
	}
}

// follows reports whether this node leads, and a member has answered one of Raft's messages since the election.
func (p *peers) follows(id raft.ServerID) bool {
	l := p.state.Leadership()
	return l != nil && !p.lastAnswer(id).Before(l.ElectedAt())
}

// record keeps a status, unless a newer one is known.
func (p *peers) record(id string, s peerStatus) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if old, ok := p.statuses[id]; !ok || old.requestedAt.Before(s.requestedAt) {
		p.statuses[id] = s
	}
}

// last returns the newest status of a member; ok is false if none is known.
func (p *peers) last(id string) (s peerStatus, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s, ok = p.statuses[id]
	return s, ok
}

// setFailure records the error of the last request to a member, or nil.
func (p *peers) setFailure(id string, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.failed[id] = err
}

// failure returns the error of the last request to a member, or nil.
func (p *peers) failure(id string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.failed[id]
}

// rejecting returns the addresses of the members that did not recognize this node when it last asked them.
func (p *peers) rejecting() []string {
	var addrs []string
	for _, member := range p.members.all() {
		if errors.Is(p.failure(string(member.ID)), protocol.ErrFenced) {
			addrs = append(addrs, p.members.address(member))
		}
	}
	return addrs
}

// beginRequest reports whether requestAll may ask a member for its status. If so, endRequest has to follow.
func (p *peers) beginRequest(id string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.pending[id] {
		return false
	}
	p.pending[id] = true
	return true
}

func (p *peers) endRequest(id string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.pending, id)
}

// isRunning reports whether a member runs Raft at its address. A node that is joining or in recovery does not.
func (p *peers) isRunning(ctx context.Context, member raft.Server) bool {
	if member.ID == p.self.RaftID() {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, p.electionTimeout)
	defer cancel()
	_, err := p.request(ctx, member)
	return err == nil
}
