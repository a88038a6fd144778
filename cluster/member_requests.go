package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/event"
	"github.com/redraftdb/redraft/cluster/internal/fence"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/seeded"
	"github.com/redraftdb/redraft/cluster/join"
	"github.com/redraftdb/redraft/cluster/link"
)

// maxVoterLag is how many entries a node may be behind when it gets a vote.
const maxVoterLag = 256

// memberRequests handles the requests of nodes about their own membership, on the leader. Package join makes them.
//
// A request may arrive late: when its node has gone, has moved to another address, or has been removed or demoted in the
// meantime. Two checks keep such a request from undoing newer changes: checkReachable and hasNewestMembership. A node that still
// means its request sends it again.
type memberRequests struct{ *group }

// handleCall answers protocol.CallMember.
func (g memberRequests) handleCall(ctx context.Context, from string, body []byte) ([]byte, error) {
	var request protocol.MemberRequest
	if err := json.Unmarshal(body, &request); err != nil {
		return nil, err
	}
	if request.ID != from {
		return nil, errors.New("a node can only ask for itself")
	}
	return json.Marshal(g.handle(ctx, &request.Request, request.Claim))
}

// handle does what a request asks for if this node leads. Otherwise the response names the leader. claim may be nil.
func (g memberRequests) handle(ctx context.Context, request *join.Request, claim *fence.Claim) *protocol.MemberResponse {
	response := &protocol.MemberResponse{Response: join.Response{ClusterID: g.node.ClusterID()}}
	if why := g.incompatibility(request); why != "" {
		response.Refused, response.Permanent = why, true
		return response
	}
	if request.Kind == join.KindCheck {
		if claim != nil {
			g.search.answer(ctx, request.ID, *claim, response)
		} else if link.Caller(ctx).Addr == "" {
			g.search.remember(request.Addr) // a node of an earlier version, which is judged when a search finds it
		}
		response.Members = g.located()
		index, term := g.stores.LastEntry(g.state.Raft())
		response.LastIndex, response.LastTerm = &index, term
		return response
	}
	if g.state.Leadership() == nil {
		addr, id := g.state.Leader()
		if id == g.node.id {
			addr, id = "", ""
		}
		response.Leader = &join.Leader{ID: id, Addr: addr}
		return response
	}
	var err error
	switch request.Kind {
	case join.KindJoin:
		err = g.admit(ctx, request)
		if err == nil {
			err = g.handleJoin(ctx, request, &response.Response)
		}
	case join.KindRecover:
		err = g.handleRecover(ctx, request, &response.Response)
	case join.KindAnnounce:
		err = g.handleAnnounce(ctx, request, claim, &response.Response)
	case join.KindPromote:
		response.Voter, err = g.changes.promoteIf(ctx, request.ID, func() bool { // a node that is too far behind has to ask again
			return g.hasNewestMembership(request) && request.Applied+maxVoterLag >= g.state.Raft().CommitIndex() &&
				g.replacer.mayPromote(ctx, request.ID)
		})
	case join.KindWithdraw:
		err = g.handleWithdraw(ctx, request)
	case join.KindRemoved:
		err = g.handleRemoved(ctx, request, &response.Response)
	default:
		err = fmt.Errorf(join.UnknownKind+" %q", request.Kind)
	}
	if original, ok := errors.AsType[*originalRuns](err); ok {
		response.Verdict, response.Incumbent = fence.Duplicate, original.addr
	}
	if err != nil {
		response.Refused = err.Error()
		response.Permanent = errors.As(err, new(unfitSettings))
		for _, permanent := range []error{errMemberID, errMemberAddr, errMemberTimeouts, errMemberRunning} {
			response.Permanent = response.Permanent || errors.Is(err, permanent)
		}
		response.Permanent = response.Permanent || request.Kind == join.KindRecover && errors.Is(err, protocol.ErrMemberUnknown)
	}
	return response
}

// incompatibility returns why a node cannot belong to this cluster, or an empty string.
func (g memberRequests) incompatibility(request *join.Request) string {
	level, _ := g.machine.FeatureLevels()
	switch own := g.node.ClusterID(); {
	case request.ClusterID != "" && request.ClusterID != own:
		return fmt.Sprintf("node %s has the data of cluster %s, this is cluster %s: "+
			"start it with an empty directory to let it join here", request.Name(), request.ClusterID, own)
	case request.Version != join.ProtocolVersion:
		return fmt.Sprintf("node %s has version %d of the cluster's protocol, this node has %d",
			request.Name(), request.Version, join.ProtocolVersion)
	case request.Arch != join.Architecture:
		return fmt.Sprintf("node %s runs on %s, this cluster on %s: floating-point results could differ",
			request.Name(), request.Arch, join.Architecture)
	case request.Level < level:
		return fmt.Sprintf("node %s knows feature levels up to %d, this cluster has %d: start it with the version that the other nodes run",
			request.Name(), request.Level, level)
	default:
		return ""
	}
}

// handleJoin makes a node a member without a vote. If it is a member already, it has lost everything that it had acknowledged;
// see package join.
func (g memberRequests) handleJoin(ctx context.Context, request *join.Request, response *join.Response) error {
	if isLoopback(g.node.addr) && !isLoopback(request.Addr) {
		return fmt.Errorf("the other nodes know the leader by the loopback address %s: "+
			"start it with announce-host first", g.node.addr)
	}
	if isLoopback(request.Addr) && !isLoopback(g.node.addr) {
		return fmt.Errorf("the joining node gives its address as %s, where other machines cannot reach it: "+
			"start it with `bind 0.0.0.0`, or with announce-host", request.Addr)
	}
	o := g.options
	if h, l := o.HeartbeatTimeout.Milliseconds(), o.LeaseTimeout.Milliseconds(); request.Heartbeat != h || request.Lease != l {
		return fmt.Errorf("node %s: %w: heartbeat-timeout %d and lease-timeout %d, the leader's are %d and %d",
			request.Name(), errMemberTimeouts, request.Heartbeat, request.Lease, h, l)
	}
	if err := g.replacer.prepareJoin(ctx, request); err != nil {
		return err
	}
	member, known := g.members.find(request.ID)
	if known && string(member.Address) == request.Addr && g.isRunning(ctx, member) {
		return fmt.Errorf("node id %s: %w: %s", request.ID, errMemberRunning, member.Address)
	}
	if err := g.checkReachable(ctx, request); err != nil {
		return err
	}
	if err := g.changes.add(ctx, request.ID, request.Addr); errors.Is(err, errMemberID) {
		return fmt.Errorf("node id %s: %w: choose another --node-id, or, if that node is gone for good, "+
			"send RAFT REMOVE %s to the leader first", request.ID, err, request.ID)
	} else if errors.Is(err, errMemberAddr) {
		return fmt.Errorf("%w: if this is that node, and it has lost its directory, start it with its old --node-id; "+
			"or send RAFT REMOVE with that id to the leader first", err)
	} else if err != nil {
		return err
	}
	if known && seeded.Bug == seeded.EmptiedVoter {
		return nil
	}
	if err := g.confirmMajority(ctx, g.options.NodeItem(request.ID, request.Client), response); err != nil {
		return err
	}
	response.Added = !known
	g.newMembers.joined(request.ID, response)
	if known && member.Suffrage == raft.Voter { // a member without a vote may just repeat its request
		g.logRecovery(request)
	}
	return nil
}

// isLoopback reports whether an address can be reached only from its own machine.
func isLoopback(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return false
	}
	ip := net.ParseIP(host)
	return host == "localhost" || (ip != nil && ip.IsLoopback())
}

// checkReachable returns an error unless the node that has sent a request answers at the address in it. It does not check the address
// of a node that joins if a member has that address already; the caller has to.
func (g memberRequests) checkReachable(ctx context.Context, request *join.Request) error {
	member, known := g.members.at(request.Addr)
	needsNoCheck := known && (request.Kind == join.KindJoin || string(member.ID) == request.ID)
	if request.ID == g.node.id || needsNoCheck {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, protocol.ReachTimeout)
	defer cancel()
	id, err := g.node.link.Identify(ctx, request.Addr)
	switch {
	case errors.Is(err, link.ErrSameID):
		return fmt.Errorf("%w: %s", errMemberAddr, g.node.id)
	case err != nil:
		return fmt.Errorf("the leader cannot reach node %s at %s: %w", request.Name(), request.Addr, err)
	case id != request.ID:
		return fmt.Errorf("%w: %s", errMemberAddr, id)
	}
	return nil
}

// hasNewestMembership reports whether a node had applied the newest change of the membership when it made a request. If not, the
// request may be older than the change.
func (g memberRequests) hasNewestMembership(request *join.Request) bool {
	return request.Applied >= max(g.applier.membershipIndex.Load(), g.stores.Snapshots.Newest().ConfigIndex)
}

// confirmMajority proposes an entry with an item, or with none if item is nil. When a majority has the entry on disk, it sets
// Term, Index and Candidate of response. A node that does not run Raft, or whose gate is closed, is not in that majority.
func (g memberRequests) confirmMajority(ctx context.Context, item []byte, response *join.Response) error {
	var items [][]byte
	if item != nil {
		items = append(items, item)
	}
	index, err := g.proposer.Propose(ctx, items, nil)
	if err != nil {
		return err
	}
	// This node has proposed the entry in the entry's term. If that is still the current term, this node was the leader when the
	// entry was committed.
	term := g.stores.Log.Term(index)
	if term == 0 || g.state.Raft().CurrentTerm() != term {
		return errLeaderChanged
	}
	response.Term = term
	response.Index = index
	response.Candidate = g.node.addr
	return nil
}

// handleRecover answers a member that has lost something. The entry is proposed first: it proves that this node leads, and
// therefore that it knows the current members.
func (g memberRequests) handleRecover(ctx context.Context, request *join.Request, response *join.Response) error {
	if err := g.confirmMajority(ctx, nil, response); err != nil {
		return err
	}
	member, ok := g.members.find(request.ID)
	if !ok {
		return fmt.Errorf("node id %s: %w: start it with an empty directory to let it join anew", request.ID, protocol.ErrMemberUnknown)
	}
	if g.isRunning(ctx, member) {
		return fmt.Errorf("node id %s: %w: %s", request.ID, errMemberRunning, member.Address)
	}
	if string(member.Address) != request.Addr {
		if err := g.handleMove(ctx, request, response); err != nil {
			return err
		}
	}
	g.logRecovery(request)
	return nil
}

// logRecovery logs that the node of a request is taken back after a loss of data.
func (g memberRequests) logRecovery(request *join.Request) {
	g.log.Warn(request.Name()+" has lost data"+event.Of(g.number)+" that it had acknowledged: a majority of the others has everything, "+
		"and it begins with an empty log", event.Recovery.Attr())
}

// isRunning reports whether a member runs Raft at its address. A node that is joining or in recovery does not.
func (g memberRequests) isRunning(ctx context.Context, member raft.Server) bool {
	if member.ID == g.node.raftID() {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, g.options.ElectionTimeout)
	defer cancel()
	_, err := g.peers.request(ctx, member)
	return err == nil
}
