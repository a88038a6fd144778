package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/event"
	"github.com/redraftdb/redraft/cluster/internal/fence"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/join"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/cluster/proposal"
)

// moveWarningAfter is how long a newcomer waits before it tells the operator why.
const moveWarningAfter = 10 * time.Second

// claimant is this process's own side of package fence. It gets a new address confirmed in a group, and stops the node if another
// process is the member. isNewcomer and claim may be called from any goroutine, and the other methods only from memberSearch.run.
type claimant struct {
	group  *group
	warnAt time.Time // when to log that the move is not confirmed; zero if that was done

	reachedSelf bool // the announced address has led to this process
}

// isNewcomer reports whether no leader has confirmed this node's address yet.
func (c *claimant) isNewcomer() bool {
	id := c.group.dir.Identity()
	return id.ClusterAddr != c.group.node.addr || len(id.Place.Tried) > 0
}

// begin records where the directory runs. It is called before Raft starts.
func (c *claimant) begin() error {
	g := c.group
	if c.isNewcomer() {
		return c.becomeNewcomer()
	}
	if lock := g.dir.LockID(); g.dir.Identity().Place.Lock != lock {
		g.dir.TrySave(g.log, func(id *datadir.Identity) { id.Place = datadir.Place{Lock: lock} })
	}
	return nil
}

// becomeNewcomer closes the gate. It records the address before any leader can commit it: if the node crashed then, and returned to its
// old address, it would otherwise be taken for a fenced original.
func (c *claimant) becomeNewcomer() error {
	g := c.group
	g.gate.Close()
	c.warnAt = time.Now().Add(moveWarningAfter)
	if g.number == 0 {
		g.node.showWait("the node has a new address, which no leader has confirmed", nil)
	}
	return g.dir.Save(func(id *datadir.Identity) {
		if !slices.Contains(id.Place.Tried, g.node.addr) {
			id.Place.Tried = append(slices.Clone(id.Place.Tried), g.node.addr)
		}
	})
}

// claim returns what this node tells the others about itself.
func (c *claimant) claim() fence.Claim {
	g := c.group
	claim := fence.Claim{Addr: g.node.addr, Newcomer: c.isNewcomer()}
	claim.Last.Index, claim.Last.Term = g.stores.LastEntry(g.state.Raft())
	if confirmed := fence.Position(g.dir.Identity().Confirmed); confirmed.After(claim.Last) {
		claim.Last = confirmed
	}
	id, lock := g.dir.Identity(), g.dir.LockID()
	if !claim.Newcomer || id.Place.Lock == lock {
		claim.Lock = lock
	}
	if claim.Newcomer {
		claim.Vacated = g.dir.Vacated()
		claim.Accepted = id.Place.AcceptedAt == claim.Addr
		claim.Former = append(slices.Clone(id.Place.Tried), id.ClusterAddr)
	}
	return claim
}

// advance takes the next step of a newcomer, with the answers of a search.
func (c *claimant) advance(found []finding) {
	g := c.group
	for _, f := range found {
		if (f.Leads || f.IsEarlierVersion()) && c.askLeader(f) {
			return
		}
	}
	if g.state.Leadership() != nil {
		c.confirmAsLeader()
		return
	}
	if i := slices.IndexFunc(found, func(f finding) bool { return f.HasLeader }); i >= 0 {
		c.lookForOriginal(found[i].Members)
	} else {
		c.followVerdicts(found)
	}
	if !c.warnAt.IsZero() && time.Now().After(c.warnAt) {
		c.warnAt = time.Time{}
		g.log.Warn("this node has a new address, and waits for a leader"+event.Of(g.number)+" to confirm it: start the other voters, and "+
			"name one with --join if they have moved too. If they are gone for good, see docs/moving.md", event.Membership.Attr(),
			"old_address", g.dir.Identity().ClusterAddr)
	}
}

// lookForOriginal stops a newcomer if its original answers where another node lists it. No leader can tell the newcomer that if the
// original itself leads, because two processes with one ID do not talk to each other.
func (c *claimant) lookForOriginal(members []datadir.Member) {
	n := c.group.node
	for _, m := range members {
		if m.ID == n.id && m.Addr != n.addr && n.hasOriginalAt(c.group.tasks.Context(), m.Addr) {
			c.stopAsCopy(m.Addr)
		}
	}
}

// followVerdicts stops a newcomer or opens its gate, as nodes without a leader have decided.
func (c *claimant) followVerdicts(found []finding) {
	g := c.group
	accepted := false
	for _, f := range found {
		if f.Verdict == fence.Duplicate {
			c.stopAsCopy(f.Incumbent)
			return
		}
		accepted = accepted || f.Verdict == fence.Accepted || f.IsEarlierVersion()
	}
	if accepted && !g.gate.IsOpen() {
		g.dir.TrySave(g.log, func(id *datadir.Identity) { id.Place.AcceptedAt = g.node.addr })
		g.gate.Open()
	}
}

// askLeader asks another node to confirm this node's address. It reports whether that node has answered as the leader.
func (c *claimant) askLeader(leader finding) bool {
	g := c.group
	ctx, cancel := context.WithTimeout(g.tasks.Context(), proposal.Timeout)
	defer cancel()
	last := c.claim().Last
	var response protocol.MemberResponse
	err := g.sendClaim(ctx, link.To(leader.id, leader.addr), join.KindAnnounce, &response)
	switch {
	case response.Verdict == fence.Duplicate:
		c.stopAsCopy(response.Incumbent)
	case !(registration{g}).granted(join.KindAnnounce, &response.Response, err):
		return false
	case g.members.isOnlyVoter(): // it has elected itself, and may have committed entries that the group does not have
		g.fatal(g.discardState("the directory is an old copy, from when this node was the only voter", 0))
	case response.Index != 0 && !(fence.Position{Term: response.Term, Index: response.Index}).After(last):
		// The leader has made that entry after the request. With an open gate, this node could depose the leader by its longer log.
		g.stopAsDiverged(fmt.Errorf("the leader has just committed entry %d in term %d, and this node had entry %d of term %d before",
			response.Index, response.Term, last.Index, last.Term))
	default:
		c.confirmed(&response.Response)
	}
	return true
}

// confirmAsLeader confirms the address of a newcomer that has been elected.
func (c *claimant) confirmAsLeader() {
	g := c.group
	ctx, cancel := context.WithTimeout(g.tasks.Context(), proposal.Timeout)
	defer cancel()
	var response join.Response
	err := memberRequests{g}.handleMove(ctx, g.joiner.NewRequest(join.KindAnnounce, 0), &response)
	if (registration{g}).granted(join.KindAnnounce, &response, err) {
		c.confirmed(&response)
	}
}

// confirmed records the leader's confirmation, and opens the gate.
func (c *claimant) confirmed(leader *join.Response) {
	g := c.group
	err := g.dir.Save(func(id *datadir.Identity) {
		id.ClusterAddr, id.ClientAddr = g.node.addr, g.options.ClientAddr
		id.Place = datadir.Place{Lock: g.dir.LockID()}
		if leader.Index != 0 { // a leader of an earlier version names no entry
			id.Confirmed = datadir.Position{Term: leader.Term, Index: leader.Index}
			id.MarkNewStores() // this log may rightly be shorter than the original's; see package rollback
		}
	})
	if err != nil {
		g.fatal(fmt.Errorf("recording the new address: %w", err))
		return
	}
	g.gate.Open()
	if g.number == 0 {
		g.node.showWait("", nil)
	}
}

// stopAsCopy stops a newcomer whose original runs at an address. In a data group the newcomer only waits, because group 0 has fenced the
// original, which will stop.
func (c *claimant) stopAsCopy(original string) {
	if g := c.group; g.number == 0 {
		g.fatal(g.node.markRejected(datadir.Place{CopyOf: original}))
	}
}

// giveWay acts on the verdicts about an address that was confirmed once. It believes only the members that it recognizes, because the
// nodes of a copied cluster would reject this node too.
//
// Group 0 alone decides which process stops. In a data group this node asks for its place back, which it gets if group 0 has its address.
func (c *claimant) giveWay(found []finding) {
	g := c.group
	for _, f := range found {
		member, ok := g.members.find(f.id)
		if !ok || g.address(member) != f.addr {
			continue
		}
		switch {
		case f.Verdict == fence.Duplicate && g.number == 0:
			g.fatal(g.node.markRejected(datadir.Place{ReplacedBy: f.Incumbent}))
			return
		case f.Verdict == fence.Duplicate || f.Verdict == fence.Displaced:
			if err := c.becomeNewcomer(); err != nil {
				g.fatal(err)
			}
		}
	}
}

// checkOwnAddress stops this node if the address that it announces leads to another process with its ID. That happens when a machine is
// cloned together with its configuration. Silence proves nothing, so a leader repeats the check until it has reached itself.
func (c *claimant) checkOwnAddress() {
	g, n := c.group, c.group.node
	if g.number != 0 || n.addr == n.options.Listen {
		return
	}
	_, err := n.peerAt(g.tasks.Context(), n.addr)
	c.reachedSelf = errors.Is(err, link.ErrSelf)
	if isOriginal(err) {
		c.stopAsCopy(n.addr)
	}
}
