package enrollment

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

// candidateTimeout is how long a non-voter counts as a candidate for promotion after it has asked for its vote.
const candidateTimeout = 3 * time.Second

// Replacer lets new nodes take the place of members that are gone, while this node leads. Package replacement has the rules. Without
// Options.Discovery the replacer is nil, and the operator replaces members. mayPromote and prepareJoin may be called on a nil replacer.
type Replacer struct {
	ReplacerConfig

	kept string // the last member whose removal Options.MayRemove refused; only Run uses it

	mu      sync.Mutex
	silence map[raft.ServerID]time.Duration // how long each member that missed the last round has been silent; only replaced, never changed
	asked   map[raft.ServerID]time.Time     // when a candidate last asked for its vote
}

// ReplacerConfig has what a Replacer needs. All fields are required.
type ReplacerConfig struct {
	Self    protocol.Self
	Tasks   *tasks.Set
	State   *raftstate.State
	Members *roster.Members
	Peers   *roster.Peers
	Names   *roster.Names
	Changes *reconfig.Changer
	Link    *link.Link
	Call    protocol.CallFunc
	Log     *slog.Logger

	Policy replacement.Policy

	// These are the functions of cluster.Options with the same names.
	MayRemove func(id string) error
	IsStandby func(id string) bool
	// RejoinIfRemoved asks the leader whether this node was removed. If so, it restarts the node, which then joins again.
	RejoinIfRemoved func()
	// CorrectAddress announces this node's address if the membership has a placeholder for it.
	CorrectAddress func()
}

// NewReplacer returns a Replacer. It does nothing until Run is called.
func NewReplacer(c ReplacerConfig) *Replacer {
	return &Replacer{ReplacerConfig: c, asked: map[raft.ServerID]time.Time{}}
}

// Run performs one round each second until the group stops. A leader measures how long each member has been silent, and removes the members
// that are gone. A node without a leader asks whether it has itself been removed. A node with a leader corrects its address in the
// membership (Registration.CorrectAddress).
func (r *Replacer) Run() {
	var measuredBy *proposal.Leadership
	for roundsWithoutLeader := 0; ; {
		select {
		case <-time.After(periodic.UntilNextRun(protocol.StatusInterval)):
		case <-r.Tasks.Done():
			return
		}
		if leadership := r.State.Leadership(); leadership != measuredBy {
			measuredBy = leadership
			r.setSilence(nil)
		}
		roundsWithoutLeader++
		if _, leader := r.State.Leader(); leader != "" && !r.Members.WasRemoved() {
			roundsWithoutLeader = 0
		}
		switch {
		case measuredBy != nil:
			r.removeGone()
		case roundsWithoutLeader >= 2: // a mere election is not a reason to ask
			r.RejoinIfRemoved()
		}
		if roundsWithoutLeader == 0 {
			r.CorrectAddress()
		}
	}
}

func (r *Replacer) setSilence(silence map[raft.ServerID]time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.silence = silence
}

// removeGone makes one round of requests, and removes a member if the rules say so. A round counts as protocol.StatusInterval however long
// it takes, so that a pause of the leader does not count as silence of the others.
func (r *Replacer) removeGone() {
	suspects := slices.DeleteFunc(slices.Clone(r.Members.All()), func(s raft.Server) bool { return r.Peers.Failure(string(s.ID)) == nil })
	silence := map[raft.ServerID]time.Duration{}
	for _, s := range r.silent(r.Tasks.Context(), suspects) {
		silence[s.ID] = r.silence[s.ID] + protocol.StatusInterval // only this goroutine sets r.silence
	}
	r.setSilence(silence)
	gone, ok := r.Policy.Remove(r.Assess())
	if !ok {
		return
	}
	member, _ := r.Members.Find(gone.ID)
	name := r.Names.Of(member)
	if !r.State.LeadsAndIsReady() { // MayRemove needs the state of this term
		return
	}
	if err := r.MayRemove(gone.ID); err != nil {
		if r.kept != gone.ID {
			r.Log.Warn(name+" does not answer, and cannot be replaced yet: start it again if you can", "reason", err)
		}
		r.kept = gone.ID
		return
	}
	ctx, cancel := context.WithTimeout(r.Tasks.Context(), proposal.Timeout)
	defer cancel()
	if err := r.Changes.Remove(ctx, gone.ID); err != nil {
		r.Log.Debug("a member that is gone could not be removed yet", "node", name, "error", err)
		return
	}
	r.Log.Info("this node has removed "+name+", because it does not answer and other nodes have taken its place", "silent", gone.Silence)
}

// silent asks members for their status, and returns the ones that do not answer at all. A refusal counts as an answer: the node is loading
// its data or recovering.
func (r *Replacer) silent(ctx context.Context, members []raft.Server) []raft.Server {
	ctx, cancel := context.WithTimeout(ctx, protocol.ReachTimeout)
	defer cancel()
	errs := make([]error, len(members))
	var requests sync.WaitGroup
	for i, s := range members {
		if s.ID != r.Self.RaftID() {
			requests.Go(panics.Guard(r.Tasks.OnPanic, func() { _, errs[i] = r.Call(ctx, r.Members.Locate(s), protocol.CallStatus, nil) }))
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

// Assess returns the members with what this node knows of them. It forgets candidates that have stopped asking for a vote.
func (r *Replacer) Assess() []replacement.Member {
	servers := r.Members.All()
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
			Standby: s.Suffrage != raft.Voter && r.IsStandby(string(s.ID)), Displaced: roster.IsPlaceholder(s), Silence: r.silence[s.ID]}
	}
	return members
}

// mayPromote reports whether the member with the given ID, which has caught up and asks for its vote, may get it now. Before it says yes,
// it checks which voters answer, because a voter may have stopped since the last round.
func (r *Replacer) mayPromote(ctx context.Context, id string) bool {
	if r == nil {
		return true
	}
	r.mu.Lock()
	r.asked[raft.ServerID(id)] = time.Now()
	r.mu.Unlock()
	members := r.Assess()
	if !r.Policy.MayPromote(members) {
		return false
	}
	for _, s := range r.silent(ctx, r.Members.Voters()) {
		if i := slices.IndexFunc(members, func(m replacement.Member) bool { return m.ID == string(s.ID) }); i >= 0 {
			members[i].Silence = protocol.StatusInterval
		}
	}
	return r.Policy.MayPromote(members)
}

// prepareJoin changes addresses in the membership so that a node can join. It does so only if the node answers at its address:
//
//   - If the node is not a member yet, and the membership lists another member at that address, that member gets a placeholder address. It
//     stays a member, and may announce a new address.
//   - If the node is already a member without a vote, and no longer runs at its old address, it gets the new address. Such a node crashed
//     while it was joining. A voter is not moved this way: two processes with its id could vote twice.
func (r *Replacer) prepareJoin(ctx context.Context, request *join.Request) error {
	if r == nil {
		return nil
	}
	other, taken := r.Members.At(request.Addr)
	member, known := r.Members.Find(request.ID)
	moves := known && member.Suffrage != raft.Voter && string(member.Address) != request.Addr && !r.Peers.IsRunning(ctx, member)
	displaces := taken && !known
	if !displaces && !moves {
		return nil
	}
	reachCtx, cancel := context.WithTimeout(ctx, protocol.ReachTimeout)
	defer cancel()
	id, err := r.Link.Identify(reachCtx, request.Addr)
	if err != nil || id != request.ID {
		return errors.Join(fmt.Errorf("the leader does not find the joining node at %s", request.Addr), err)
	}
	if moves {
		return r.Changes.ChangeAddress(ctx, request.ID, request.Addr)
	}
	return r.Changes.DisplaceIfAt(ctx, other, request.Addr)
}
