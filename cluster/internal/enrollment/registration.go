package enrollment

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/raftstate"
	"github.com/redraftdb/redraft/cluster/internal/roster"
	"github.com/redraftdb/redraft/cluster/internal/tasks"
	"github.com/redraftdb/redraft/cluster/join"
	"github.com/redraftdb/redraft/cluster/lease"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/cluster/proposal"
)

// RegistrationInterval is how often a node retries its requests to the leader.
const RegistrationInterval = 200 * time.Millisecond

// Registration tells the cluster what changed when this node started. It sends the leader this node's client address, and asks for a vote
// if the node has joined as a future voter. A new cluster address is confirmed first; see package claims.
type Registration struct {
	Self         protocol.Self
	Tasks        *tasks.Set
	State        *raftstate.State
	Members      *roster.Members
	Progress     *raftstate.Progress
	Dir          *datadir.Dir
	Joiner       *join.Client
	Requests     *Requests
	Voter        *lease.Voter
	Log          *slog.Logger
	LeaseTimeout time.Duration

	// These are the fields of cluster.Options with the same names.
	ClientAddr string
	Replica    bool
	WantsVote  func() bool
	LeaseClock func() time.Duration

	// Fatal stops the node.
	Fatal func(error)
}

// Run calls Step until nothing is left to do, or the group stops.
func (r *Registration) Run() {
	ticker := time.NewTicker(RegistrationInterval)
	defer ticker.Stop()
	for {
		if r.Step() {
			return
		}
		select {
		case <-ticker.C:
		case <-r.Tasks.Done():
			return
		}
	}
}

// Step takes the next step of the registration, and reports whether the registration is complete.
func (r *Registration) Step() bool {
	if r.Members.IsNewcomer() {
		return false
	}
	id := r.Dir.Identity()
	if id.ClientAddr != r.ClientAddr {
		if !r.request(join.KindAnnounce) {
			return false
		}
		r.Dir.TrySave(r.Log, func(id *datadir.Identity) { id.ClientAddr = r.ClientAddr })
	}
	// node.json may record longer leases from before the restart. The record is lowered once they have expired; see Node.saveLeaseDuration.
	if leaseMS := r.LeaseTimeout.Milliseconds(); id.LeaseMS > leaseMS {
		if r.LeaseClock() < r.Voter.StartupEnd() {
			return false
		}
		r.Dir.TrySave(r.Log, func(id *datadir.Identity) { id.LeaseMS = leaseMS })
	}
	if !id.Joining {
		return true
	}
	if r.Progress.Index() < id.Confirmed.Index { // catch up first: an older membership may list a removed voter with this node's ID
		return false
	}
	self, ok := r.Members.Find(r.Self.ID)
	hasVote := self.Suffrage == raft.Voter && r.Members.IsCommittedVoter() // the next leader may replace an entry that is not committed
	needsNoVote := r.Replica || hasVote || r.Members.HasHadVote()          // a demoted node does not ask again
	if ok && needsNoVote {
		r.Dir.TrySave(r.Log, func(id *datadir.Identity) { id.Joining = false })
		return true
	}
	if ok && r.WantsVote() {
		r.request(join.KindPromote)
	}
	return false
}

// request makes a request to the leader, which may be this node itself, and reports whether it was granted. A node that
// does not know the leader asks the other members.
func (r *Registration) request(kind string) bool {
	ctx, cancel := context.WithTimeout(r.Tasks.Context(), proposal.Timeout)
	defer cancel()
	request := r.Joiner.NewRequest(kind, r.Progress.Index())
	if r.State.Leadership() != nil {
		response := r.Requests.Handle(ctx, request, nil)
		return r.Granted(kind, &response.Response, nil)
	}
	var targets []string
	if addr, id := r.State.Leader(); addr != "" {
		targets = append(targets, link.To(id, addr))
	} else {
		for _, s := range r.Members.All() {
			if s.ID != r.Self.RaftID() {
				targets = append(targets, r.Members.Locate(s))
			}
		}
	}
	for _, addr := range targets {
		response, err := r.Joiner.Send(ctx, addr, request)
		if r.Granted(kind, response, err) {
			return true
		}
	}
	return false
}

// Granted reports whether a request was granted. A permanent refusal in group 0 stops this node. In a data group the request is retried
// until the group is dropped.
func (r *Registration) Granted(kind string, response *join.Response, err error) bool {
	if err == nil {
		err = response.Err()
	}
	if permanent := join.Permanent(err); permanent != nil && r.Self.Group == 0 {
		r.Fatal(fmt.Errorf("%s: %w", kind, permanent))
		return false
	}
	if err != nil {
		r.Log.Debug("the leader has not granted a request of this node", "request", kind, "error", err)
		return false
	}
	return response.Leader == nil
}

// CorrectAddress announces this node's address if the membership has a placeholder for it. That happens if another node had the
// address for a while. Step sends nothing then, because this node's own address has not changed.
func (r *Registration) CorrectAddress() {
	if self, ok := r.Members.Find(r.Self.ID); ok && roster.IsPlaceholder(self) {
		r.request(join.KindAnnounce)
	}
}
