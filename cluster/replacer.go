package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/raftstate"
	"github.com/redraftdb/redraft/cluster/internal/reconfig"
	"github.com/redraftdb/redraft/cluster/internal/roster"
	"github.com/redraftdb/redraft/cluster/internal/tasks"
	"github.com/redraftdb/redraft/cluster/join"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/cluster/periodic"
	"github.com/redraftdb/redraft/cluster/proposal"
	"github.com/redraftdb/redraft/cluster/replacement"
)

// candidateTimeout is how long a member counts as a candidate after it has asked for its vote.
const candidateTimeout = 3 * time.Second

// replacer lets new nodes take the place of members that are gone, while this node leads. Package replacement has the rules. Without
// Options.Discovery the replacer is nil, and the operator replaces members. mayPromote and prepareJoin may be called on a nil replacer.
type replacer struct {
	replacerConfig

	kept string // the last member that Options.MayRemove has kept; only run uses it

	mu      sync.Mutex
	silence map[raft.ServerID]time.Duration // of the members that did not answer in the last round; only replaced, never changed
	asked   map[raft.ServerID]time.Time     // when a candidate last asked for its vote
}

// replacerConfig has what a replacer needs. All fields are required.
type replacerConfig struct {
	self    protocol.Self
	tasks   *tasks.Set
	state   *raftstate.State
	members *roster.Members
	peers   *roster.Peers
	names   *roster.Names
	changes *reconfig.Changer
	link    *link.Link
	call    protocol.CallFunc
	log     *slog.Logger

	policy replacement.Policy

	// These are the functions of cluster.Options with the same names.
	mayRemove func(id string) error
	isStandby func(id string) bool
	// rejoinIfRemoved asks the leader whether this node was removed. If so, it restarts the node, which then joins again.
	rejoinIfRemoved func()
	// correctAddress announces this node's address if the membership has a placeholder for it.
	correctAddress func()
}

// newReplacer returns a replacer. It does nothing until run is called.
func newReplacer(c replacerConfig) *replacer {
	return &replacer{replacerConfig: c, asked: map[raft.ServerID]time.Time{}}
}

// run returns when the group stops. Each second, a leader measures the silence of the members, and removes those that are gone. A node
// without a leader asks whether it was removed itself. A node with a leader corrects its address in the membership (rejoin.go).
func (r *replacer) run() {
	var measuredBy *proposal.Leadership
	for leaderless := 0; ; {
		select {
		case <-time.After(periodic.UntilNextRun(protocol.StatusInterval)):
		case <-r.tasks.Done():
			return
		}
		if leadership := r.state.Leadership(); leadership != measuredBy {
			measuredBy = leadership
			r.setSilence(nil)
		}
		leaderless++
		if _, leader := r.state.Leader(); leader != "" && !r.members.WasRemoved() {
			leaderless = 0
		}
		switch {
		case measuredBy != nil:
			r.removeGone()
		case leaderless >= 2: // an election alone is no reason to ask
			r.rejoinIfRemoved()
		}
		if leaderless == 0 {
			r.correctAddress()
		}
	}
}

func (r *replacer) setSilence(silence map[raft.ServerID]time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.silence = silence
}

// removeGone makes one round of requests, and removes a member if the rules say so. A round counts as protocol.StatusInterval however long it
// takes, so that a pause of the leader does not count as silence of the others.
func (r *replacer) removeGone() {
	suspects := slices.DeleteFunc(slices.Clone(r.members.All()), func(s raft.Server) bool { return r.peers.Failure(string(s.ID)) == nil })
	silence := map[raft.ServerID]time.Duration{}
	for _, s := range r.silent(r.tasks.Context(), suspects) {
		silence[s.ID] = r.silence[s.ID] + protocol.StatusInterval // only this goroutine sets r.silence
	}
	r.setSilence(silence)
	gone, ok := r.policy.Remove(r.assess())
	if !ok {
		return
	}
	member, _ := r.members.Find(gone.ID)
	name := r.names.Of(member)
	if !r.state.LeadsAndIsReady() { // MayRemove needs the state of this term
		return
	}
	if err := r.mayRemove(gone.ID); err != nil {
		if r.kept != gone.ID {
			r.log.Warn(name+" does not answer, and cannot be replaced yet: start it again if you can", "reason", err)
		}
		r.kept = gone.ID
		return
	}
	ctx, cancel := context.WithTimeout(r.tasks.Context(), proposal.Timeout)
	defer cancel()
	if err := r.changes.Remove(ctx, gone.ID); err != nil {
		r.log.Debug("a member that is gone could not be removed yet", "node", name, "error", err)
		return
	}
	r.log.Info("this node has removed "+name+", because it does not answer and other nodes have taken its place", "silent", gone.Silence)
}

// silent asks members for their status, and returns those of which no process answers. A refusal is an answer: the node is loading
// its data, or recovers.
func (r *replacer) silent(ctx context.Context, members []raft.Server) []raft.Server {
	ctx, cancel := context.WithTimeout(ctx, protocol.ReachTimeout)
	defer cancel()
	errs := make([]error, len(members))
	var requests sync.WaitGroup
	for i, s := range members {
		if s.ID != r.self.RaftID() {
			requests.Go(panics.Guard(r.tasks.OnPanic, func() { _, errs[i] = r.call(ctx, r.members.Locate(s), protocol.CallStatus, nil) }))
		}
	}
	requests.Wait()
	var silent []raft.Server
	for i, err := range errs {
		if err != nil && !errors.Is(err, link.ErrRemote) {
			silent = append(silent, members[i])
		}
	}
	return silent
}

// assess returns the members with what this node knows of them. It forgets candidates that no longer ask.
func (r *replacer) assess() []replacement.Member {
	servers := r.members.All()
	r.mu.Lock()
	defer r.mu.Unlock()
	for id, at := range r.asked {
		if time.Since(at) > candidateTimeout {
			delete(r.asked, id)
		}
	}
	members := make([]replacement.Member, len(servers))
	for i, s := range servers {
		_, asked := r.asked[s.ID]
		members[i] = replacement.Member{ID: string(s.ID), Voter: s.Suffrage == raft.Voter, Candidate: asked && s.Suffrage != raft.Voter,
			Standby: s.Suffrage != raft.Voter && r.isStandby(string(s.ID)), Displaced: roster.IsPlaceholder(s), Silence: r.silence[s.ID]}
	}
	return members
}

// mayPromote reports whether the member with an id, which has caught up and asks for its vote, may get it now. It asks the voters
// first, because one may have ended since the last round.
func (r *replacer) mayPromote(ctx context.Context, id string) bool {
	if r == nil {
		return true
	}
	r.mu.Lock()
	r.asked[raft.ServerID(id)] = time.Now()
	r.mu.Unlock()
	members := r.assess()
	if !r.policy.MayPromote(members) {
		return false
	}
	for _, s := range r.silent(ctx, r.members.Voters()) {
		if i := slices.IndexFunc(members, func(m replacement.Member) bool { return m.ID == string(s.ID) }); i >= 0 {
			members[i].Silence = protocol.StatusInterval
		}
	}
	return r.policy.MayPromote(members)
}

// prepareJoin changes addresses in the membership so that a node can join. It does so only if the node answers at its address:
//
//   - If another member has that address in the membership, that one gets a placeholder. It stays a member, and may announce a new
//     address.
//   - If the node is already a member without a vote, and no longer runs at its old address, it gets the new one. Such a node has crashed
//     while it joined. A voter is not moved this way: two processes with its id could vote twice.
func (r *replacer) prepareJoin(ctx context.Context, request *join.Request) error {
	if r == nil {
		return nil
	}
	other, taken := r.members.At(request.Addr)
	member, known := r.members.Find(request.ID)
	moves := known && member.Suffrage != raft.Voter && string(member.Address) != request.Addr && !r.peers.IsRunning(ctx, member)
	if displaces := taken && !known; !displaces && !moves {
		return nil
	}
	reach, cancel := context.WithTimeout(ctx, protocol.ReachTimeout)
	defer cancel()
	if id, err := r.link.Identify(reach, request.Addr); err != nil || id != request.ID {
		return errors.Join(fmt.Errorf("the leader does not find the joining node at %s", request.Addr), err)
	}
	if moves {
		return r.changes.ChangeAddress(ctx, request.ID, request.Addr)
	}
	return r.changes.DisplaceIfAt(ctx, other, request.Addr)
}
