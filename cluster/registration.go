package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/join"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/cluster/proposal"
)

// registrationInterval is how often a node repeats its requests to the leader.
const registrationInterval = 200 * time.Millisecond

// registration makes the cluster know what has changed with the start of this node. It tells the leader this node's address for
// clients, and asks for the vote for which the node has joined. A new cluster address is confirmed first; see claimant.
type registration struct{ *group }

// run returns when all is done, or the group stops.
func (g registration) run() {
	ticker := time.NewTicker(registrationInterval)
	defer ticker.Stop()
	for {
		if g.step() {
			return
		}
		select {
		case <-ticker.C:
		case <-g.tasks.Done():
			return
		}
	}
}

// step takes the next step, and reports whether it was the last.
func (g registration) step() bool {
	n := g.node
	if g.claimant.isNewcomer() {
		return false
	}
	id := g.dir.Identity()
	if id.ClientAddr != g.options.ClientAddr {
		if !g.request(join.KindAnnounce) {
			return false
		}
		g.dir.TrySave(g.log, func(id *datadir.Identity) { id.ClientAddr = g.options.ClientAddr })
	}
	// node.json may record longer leases of before the start. It is lowered when they are over; see Node.saveLeaseDuration.
	if own := g.options.LeaseTimeout.Milliseconds(); id.LeaseMS > own {
		if g.options.LeaseClock() < g.voter.StartupEnd() {
			return false
		}
		g.dir.TrySave(g.log, func(id *datadir.Identity) { id.LeaseMS = own })
	}
	if !id.Joining {
		return true
	}
	if g.progress.Index() < id.Confirmed.Index { // an earlier membership may have a removed voter with this node's id
		return false
	}
	self, ok := g.members.find(n.id)
	needsNoVote := g.options.Replica || self.Suffrage == raft.Voter || g.members.hadVote.Load() // a demoted node does not ask again
	if ok && needsNoVote {
		g.dir.TrySave(g.log, func(id *datadir.Identity) { id.Joining = false })
		return true
	}
	if ok && g.options.WantsVote() {
		g.request(join.KindPromote)
	}
	return false
}

// request makes a request to the leader, which may be this node itself, and reports whether it was granted. A node that
// does not know the leader asks the other members.
func (g registration) request(kind string) bool {
	ctx, cancel := context.WithTimeout(g.tasks.Context(), proposal.Timeout)
	defer cancel()
	request := g.joiner.NewRequest(kind, g.progress.Index())
	if g.state.Leadership() != nil {
		response := memberRequests(g).handle(ctx, request, nil)
		return g.granted(kind, &response.Response, nil)
	}
	var targets []string
	if addr, id := g.state.Leader(); addr != "" {
		targets = append(targets, link.To(id, addr))
	} else {
		for _, s := range g.members.all() {
			if s.ID != g.node.raftID() {
				targets = append(targets, g.locate(s))
			}
		}
	}
	for _, addr := range targets {
		response, err := g.joiner.Send(ctx, addr, request)
		if g.granted(kind, response, err) {
			return true
		}
	}
	return false
}

// granted reports whether a request was granted. A permanent refusal in group 0 ends this node. In a data group the request is repeated
// until the group is dropped.
func (g registration) granted(kind string, response *join.Response, err error) bool {
	if err == nil {
		err = response.Err()
	}
	if permanent := join.Permanent(err); permanent != nil && g.number == 0 {
		g.node.fatal(fmt.Errorf("%s: %w", kind, permanent))
		return false
	}
	if err != nil {
		g.log.Debug("the leader has not granted a request of this node", "request", kind, "error", err)
		return false
	}
	return response.Leader == nil
}
