package claims

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/event"
	"github.com/redraftdb/redraft/cluster/internal/fence"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/raftstate"
	"github.com/redraftdb/redraft/cluster/internal/roster"
	"github.com/redraftdb/redraft/cluster/internal/tasks"
	"github.com/redraftdb/redraft/cluster/join"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/cluster/proposal"
)

// moveWarningAfter is how long a newcomer waits before it logs why it is waiting. A newcomer is a node with a new address that no leader
// has confirmed yet.
const moveWarningAfter = 10 * time.Second

// Claimant plays this process's part in the protocol of package fence. It gets a new address confirmed in a group, and stops the node if
// another process counts as this member. claim and sendClaim may be called from any goroutine. Begin is called before Raft starts, and the
// other methods only from Search.Run.
type Claimant struct {
	Self     protocol.Self
	Tasks    *tasks.Set
	State    *raftstate.State
	Stores   *raftstate.Stores
	Progress *raftstate.Progress
	Members  *roster.Members
	Gate     *fence.Gate
	Dir      *datadir.Dir
	Joiner   *join.Client
	Link     *link.Link
	Call     protocol.CallFunc
	Log      *slog.Logger

	// Listen is the address on which the cluster port was opened, and ClientAddr is this node's address for clients.
	Listen, ClientAddr string

	// MoveSelf handles this node's own request for a new address, when this node leads.
	MoveSelf func(context.Context, *join.Request, *join.Response) error
	// Granted reports whether the leader has granted a request. It may stop the node.
	Granted func(kind string, response *join.Response, err error) bool
	// ShowWait tells the operator what the node is waiting for; see cluster.Options.OnWait.
	ShowWait func(what string, cause error)

	// MarkRejected records that no node may start from this directory again, and returns the error with which the node must stop.
	MarkRejected func(datadir.Place) error
	// Each of these stops the node. After DiscardState its next start fetches the leader's state. After StopAsDiverged it does not start
	// again.
	Fatal, StopAsDiverged func(error)
	DiscardState          func(why string)

	warnAt time.Time // when to log that the move is not confirmed; zero once that has been logged

	reachedSelf bool // a connection to the announced address has reached this process
}

// Begin records where the directory runs. It is called before Raft starts.
func (c *Claimant) Begin() error {
	if c.Members.IsNewcomer() {
		return c.becomeNewcomer()
	}
	if lock := c.Dir.LockID(); c.Dir.Identity().Place.Lock != lock {
		c.Dir.TrySave(c.Log, func(id *datadir.Identity) { id.Place = datadir.Place{Lock: lock} })
	}
	return nil
}

// becomeNewcomer closes the gate. It records the new address before any leader can commit it. Otherwise a node that crashed after the
// commit and returned to its old address would be mistaken for a fenced original.
func (c *Claimant) becomeNewcomer() error {
	c.Gate.Close()
	c.warnAt = time.Now().Add(moveWarningAfter)
	if c.Self.Group == 0 {
		c.ShowWait("the node has a new address, which no leader has confirmed", nil)
	}
	return c.Dir.Save(func(id *datadir.Identity) {
		if !slices.Contains(id.Place.Tried, c.Self.Addr) {
			id.Place.Tried = append(slices.Clone(id.Place.Tried), c.Self.Addr)
		}
	})
}

// claim returns what this node tells the others about itself.
func (c *Claimant) claim() fence.Claim {
	claim := fence.Claim{Addr: c.Self.Addr, Newcomer: c.Members.IsNewcomer()}
	claim.Last.Index, claim.Last.Term = c.Stores.LastEntry(c.State.Raft())
	if confirmed := fence.Position(c.Dir.Identity().Confirmed); confirmed.After(claim.Last) {
		claim.Last = confirmed
	}
	id := c.Dir.Identity()
	lock := c.Dir.LockID()
	if !claim.Newcomer || id.Place.Lock == lock {
		claim.Lock = lock
	}
	if claim.Newcomer {
		claim.Vacated = c.Dir.Vacated()
		claim.Accepted = id.Place.AcceptedAt == claim.Addr
		claim.Former = append(slices.Clone(id.Place.Tried), id.ClusterAddr)
	}
	return claim
}

// advance takes a newcomer's next step, based on the answers to a search.
func (c *Claimant) advance(found []finding) {
	for _, f := range found {
		if (f.Leads || f.IsEarlierVersion()) && c.askLeader(f) {
			return
		}
	}
	if c.State.Leadership() != nil {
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
		c.Log.Warn("this node has a new address, and waits for a leader"+event.Of(c.Self.Group)+" to confirm it: start the other voters, and "+
			"name one with --join if they have moved too. If they are gone for good, see docs/moving.md", event.Membership.Attr(),
			"old_address", c.Dir.Identity().ClusterAddr)
	}
}

// lookForOriginal stops a newcomer if its original, the process whose directory was copied, answers at the address that another node lists
// for it. If the original is itself the leader, this is the only way to find out, because two processes with the same ID do not talk to
// each other.
func (c *Claimant) lookForOriginal(members []datadir.Member) {
	for _, m := range members {
		if m.ID == c.Self.ID && m.Addr != c.Self.Addr && HasOriginalAt(c.Tasks.Context(), c.Link, m.Addr) {
			c.stopAsCopy(m.Addr)
		}
	}
}

// followVerdicts stops a newcomer or opens its gate, depending on the verdicts of nodes that have no leader.
func (c *Claimant) followVerdicts(found []finding) {
	accepted := false
	for _, f := range found {
		if f.Verdict == fence.Duplicate {
			c.stopAsCopy(f.Incumbent)
			return
		}
		accepted = accepted || f.Verdict == fence.Accepted || f.IsEarlierVersion()
	}
	if accepted && !c.Gate.IsOpen() {
		c.Dir.TrySave(c.Log, func(id *datadir.Identity) { id.Place.AcceptedAt = c.Self.Addr })
		c.Gate.Open()
	}
}

// askLeader asks another node to confirm this node's address. It reports whether the request is settled: that node has either granted it,
// or found that this node is a copy.
func (c *Claimant) askLeader(leader finding) bool {
	ctx, cancel := context.WithTimeout(c.Tasks.Context(), proposal.Timeout)
	defer cancel()
	lastEntry := c.claim().Last
	var response protocol.MemberResponse
	err := c.sendClaim(ctx, link.To(leader.id, leader.addr), join.KindAnnounce, &response)
	switch {
	case response.Verdict == fence.Duplicate:
		c.stopAsCopy(response.Incumbent)
	case !c.Granted(join.KindAnnounce, &response.Response, err):
		return false
	case c.Members.IsOnlyVoter(): // this node has elected itself, and may have committed entries that the group does not have
		c.DiscardState("the directory is an old copy, from when this node was the only voter")
	case response.Index != 0 && !(fence.Position{Term: response.Term, Index: response.Index}).After(lastEntry):
		// The leader created the entry in the response after the request, yet it does not come after this node's last entry. With an open gate,
		// this node could use its longer log to depose the leader.
		c.StopAsDiverged(fmt.Errorf("the leader has just committed entry %d in term %d, and this node had entry %d of term %d before",
			response.Index, response.Term, lastEntry.Index, lastEntry.Term))
	default:
		c.confirmed(&response.Response)
	}
	return true
}

// confirmAsLeader confirms the address of a newcomer that has been elected.
func (c *Claimant) confirmAsLeader() {
	ctx, cancel := context.WithTimeout(c.Tasks.Context(), proposal.Timeout)
	defer cancel()
	var response join.Response
	err := c.MoveSelf(ctx, c.Joiner.NewRequest(join.KindAnnounce, 0), &response)
	if c.Granted(join.KindAnnounce, &response, err) {
		c.confirmed(&response)
	}
}

// confirmed records the leader's confirmation, and opens the gate.
func (c *Claimant) confirmed(response *join.Response) {
	err := c.Dir.Save(func(id *datadir.Identity) {
		id.ClusterAddr = c.Self.Addr
		id.ClientAddr = c.ClientAddr
		id.Place = datadir.Place{Lock: c.Dir.LockID()}
		if response.Index != 0 { // a leader of an earlier version names no entry
			id.Confirmed = datadir.Position{Term: response.Term, Index: response.Index}
			id.MarkNewStores() // this log may legitimately be shorter than the original's; see package rollback
		}
	})
	if err != nil {
		c.Fatal(fmt.Errorf("recording the new address: %w", err))
		return
	}
	c.Gate.Open()
	if c.Self.Group == 0 {
		c.ShowWait("", nil)
	}
}

// stopAsCopy stops a newcomer whose original is running at originalAddr. In a data group the newcomer only waits, because group 0 has
// fenced the original, which will stop.
func (c *Claimant) stopAsCopy(originalAddr string) {
	if c.Self.Group == 0 {
		c.Fatal(c.MarkRejected(datadir.Place{CopyOf: originalAddr}))
	}
}

// giveWay acts on other members' verdicts about this node, whose address a leader has already confirmed. It trusts only the members that it
// recognizes, because the nodes of a copied cluster would reject this node too.
//
// Group 0 alone decides which process stops. In a data group this node becomes a newcomer and asks for its place back. It gets the place if
// group 0 lists the node at its current address.
func (c *Claimant) giveWay(found []finding) {
	for _, f := range found {
		member, ok := c.Members.Find(f.id)
		if !ok || c.Members.Address(member) != f.addr {
			continue
		}
		switch {
		case f.Verdict == fence.Duplicate && c.Self.Group == 0:
			c.Fatal(c.MarkRejected(datadir.Place{ReplacedBy: f.Incumbent}))
			return
		case f.Verdict == fence.Duplicate || f.Verdict == fence.Displaced:
			if err := c.becomeNewcomer(); err != nil {
				c.Fatal(err)
			}
		}
	}
}

// checkOwnAddress stops this node if the address that it announces leads to another process with its ID. That happens when a machine is
// cloned together with its configuration. Getting no answer proves nothing, so a leader repeats the check until it has reached itself.
func (c *Claimant) checkOwnAddress() {
	if c.Self.Group != 0 || c.Self.Addr == c.Listen {
		return
	}
	_, err := peerAt(c.Tasks.Context(), c.Link, c.Self.Addr)
	c.reachedSelf = errors.Is(err, link.ErrSelf)
	if isOriginal(err) {
		c.stopAsCopy(c.Self.Addr)
	}
}

// sendClaim sends a request with this node's claim to the node at a link address, and decodes the answer. A refusal is an error.
func (c *Claimant) sendClaim(ctx context.Context, to, kind string, response *protocol.MemberResponse) error {
	claim := c.claim()
	body, err := json.Marshal(&protocol.MemberRequest{Request: *c.Joiner.NewRequest(kind, c.Progress.Index()), Claim: &claim})
	if err != nil {
		return err
	}
	answer, err := c.Call(ctx, to, protocol.CallMember, body)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(answer, response); err != nil {
		return err
	}
	return response.Err()
}
