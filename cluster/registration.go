package cluster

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

// registrationInterval is how often a node repeats its requests to the leader.
const registrationInterval = 200 * time.Millisecond

// registration makes the cluster know what has changed with the start of this node. It tells the leader this node's address for
// clients, and asks for the vote for which the node has joined. A new cluster address is confirmed first; see claimant.
type registration struct {
	self         protocol.Self
	tasks        *tasks.Set
	state        *raftstate.State
	members      *roster.Members
	progress     *raftstate.Progress
	dir          *datadir.Dir
	joiner       *join.Client
	requests     *memberRequests
	voter        *lease.Voter
	log          *slog.Logger
	leaseTimeout time.Duration

	// These are the fields of cluster.Options with the same names.
	clientAddr string
	replica    bool
	wantsVote  func() bool
	leaseClock func() time.Duration

	// fatal stops the node.
	fatal func(error)
}

// run returns when all is done, or the group stops.
func (r *registration) run() {
	ticker := time.NewTicker(registrationInterval)
	defer ticker.Stop()
	for {
		if r.step() {
			return
		}
		select {
		case <-ticker.C:
		case <-r.tasks.Done():
			return
		}
	}
}

// step takes the next step, and reports whether it was the last.
func (r *registration) step() bool {
	if r.members.IsNewcomer() {
		return false
	}
	id := r.dir.Identity()
	if id.ClientAddr != r.clientAddr {
		if !r.request(join.KindAnnounce) {
			return false
		}
		r.dir.TrySave(r.log, func(id *datadir.Identity) { id.ClientAddr = r.clientAddr })
	}
	// node.json may record longer leases of before the start. It is lowered when they are over; see Node.saveLeaseDuration.
	if own := r.leaseTimeout.Milliseconds(); id.LeaseMS > own {
		if r.leaseClock() < r.voter.StartupEnd() {
			return false
		}
		r.dir.TrySave(r.log, func(id *datadir.Identity) { id.LeaseMS = own })
	}
	if !id.Joining {
		return true
	}
	if r.progress.Index() < id.Confirmed.Index { // an earlier membership may have a removed voter with this node's id
		return false
	}
	self, ok := r.members.Find(r.self.ID)
	needsNoVote := r.replica || self.Suffrage == raft.Voter || r.members.HasHadVote() // a demoted node does not ask again
	if ok && needsNoVote {
		r.dir.TrySave(r.log, func(id *datadir.Identity) { id.Joining = false })
		return true
	}
	if ok && r.wantsVote() {
		r.request(join.KindPromote)
	}
	return false
}

// request makes a request to the leader, which may be this node itself, and reports whether it was granted. A node that
// does not know the leader asks the other members.
func (r *registration) request(kind string) bool {
	ctx, cancel := context.WithTimeout(r.tasks.Context(), proposal.Timeout)
	defer cancel()
	request := r.joiner.NewRequest(kind, r.progress.Index())
	if r.state.Leadership() != nil {
		response := r.requests.handle(ctx, request, nil)
		return r.granted(kind, &response.Response, nil)
	}
	var targets []string
	if addr, id := r.state.Leader(); addr != "" {
		targets = append(targets, link.To(id, addr))
	} else {
		for _, s := range r.members.All() {
			if s.ID != r.self.RaftID() {
				targets = append(targets, r.members.Locate(s))
			}
		}
	}
	for _, addr := range targets {
		response, err := r.joiner.Send(ctx, addr, request)
		if r.granted(kind, response, err) {
			return true
		}
	}
	return false
}

// granted reports whether a request was granted. A permanent refusal in group 0 ends this node. In a data group the request is repeated
// until the group is dropped.
func (r *registration) granted(kind string, response *join.Response, err error) bool {
	if err == nil {
		err = response.Err()
	}
	if permanent := join.Permanent(err); permanent != nil && r.self.Group == 0 {
		r.fatal(fmt.Errorf("%s: %w", kind, permanent))
		return false
	}
	if err != nil {
		r.log.Debug("the leader has not granted a request of this node", "request", kind, "error", err)
		return false
	}
	return response.Leader == nil
}

// correctAddress announces this node's address if the membership has a placeholder for it. That happens if another node had the
// address for a while. step sends nothing then, because this node's own address has not changed.
func (r *registration) correctAddress() {
	if self, ok := r.members.Find(r.self.ID); ok && roster.IsPlaceholder(self) {
		r.request(join.KindAnnounce)
	}
}
