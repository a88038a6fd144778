package enrollment

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/event"
	"github.com/redraftdb/redraft/cluster/internal/claims"
	"github.com/redraftdb/redraft/cluster/internal/fence"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/raftstate"
	"github.com/redraftdb/redraft/cluster/internal/reconfig"
	"github.com/redraftdb/redraft/cluster/internal/roster"
	"github.com/redraftdb/redraft/cluster/internal/seeded"
	"github.com/redraftdb/redraft/cluster/join"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/cluster/proposal"
)

// Reasons why a request is refused.
var (
	errMemberRunning  = errors.New("a node with this id is already running, at")
	ErrMemberTimeouts = errors.New("all nodes must have the same profile and timeouts")
	errLeaderChanged  = errors.New("leadership has changed meanwhile")
)

// MaxVoterLag is how many entries a node may be behind when it gets a vote.
const MaxVoterLag = 256

// Requests runs on the leader, and handles the requests that nodes make about their own membership. Package join defines the requests.
//
// A request may arrive late: when its node has gone, has moved to another address, or has been removed or demoted in the meantime. Two
// checks keep such a request from undoing newer changes: checkReachable and hasNewestMembership. A node that still wants the change retries
// its request.
type Requests struct {
	Self             protocol.Self
	State            *raftstate.State
	Stores           *raftstate.Stores
	Members          *roster.Members
	Peers            *roster.Peers
	Names            *roster.Names
	Changes          *reconfig.Changer
	Proposer         *proposal.Proposer
	Judge            *claims.Judge
	Search           *claims.Search
	Link             *link.Link
	Log              *slog.Logger
	HeartbeatTimeout time.Duration
	LeaseTimeout     time.Duration

	// Replacer is nil unless members that are gone are replaced automatically.
	Replacer *Replacer

	ClusterID func() string
	// FeatureLevels returns the group's feature level, and the newest level that this node supports.
	FeatureLevels func() (current, newest uint64)
	// MembershipIndex returns the index of the last change of the membership that was applied since the start, or 0.
	MembershipIndex func() uint64

	// These are the functions of cluster.Options with the same names. CheckJoinSettings may be nil.
	NodeItem          func(id, clientAddr string) []byte
	MayRemove         func(id string) error
	CheckJoinSettings func(settings []byte) error
	// AdmitToCluster and AdmitToGroup may refuse a node that joins group 0 or a data group. AdmitToGroup may be nil.
	AdmitToCluster func(ctx context.Context, clientAddr string) error
	AdmitToGroup   func(id string) error

	newMembers newMembers
}

// HandleCall answers protocol.CallMember.
func (r *Requests) HandleCall(ctx context.Context, from string, body []byte) ([]byte, error) {
	var request protocol.MemberRequest
	if err := json.Unmarshal(body, &request); err != nil {
		return nil, err
	}
	if request.ID != from {
		return nil, errors.New("a node can only ask for itself")
	}
	return json.Marshal(r.Handle(ctx, &request.Request, request.Claim))
}

// Handle does what a request asks for if this node leads. Otherwise the response names the leader. claim may be nil.
func (r *Requests) Handle(ctx context.Context, request *join.Request, claim *fence.Claim) *protocol.MemberResponse {
	response := &protocol.MemberResponse{ClusterID: r.ClusterID()}
	if why := r.incompatibility(request); why != "" {
		response.Refused, response.Permanent = why, true
		return response
	}
	if request.Kind == join.KindCheck {
		if claim != nil {
			r.Search.Answer(ctx, request.ID, *claim, response)
		} else if link.Caller(ctx).Addr == "" {
			r.Search.Remember(request.Addr) // a node of an earlier version, which is judged when a search finds it
		}
		response.Members = r.Members.Located()
		index, term := r.Stores.LastEntry(r.State.Raft())
		response.LastIndex = &index
		response.LastTerm = term
		return response
	}
	if r.State.Leadership() == nil {
		addr, id := r.State.Leader()
		if id == r.Self.ID {
			addr, id = "", ""
		}
		response.Leader = &join.Leader{ID: id, Addr: addr}
		return response
	}
	var err error
	switch request.Kind {
	case join.KindJoin:
		err = r.admit(ctx, request)
		if err == nil {
			err = r.handleJoin(ctx, request, &response.Response)
		}
	case join.KindRecover:
		err = r.handleRecover(ctx, request, &response.Response)
	case join.KindAnnounce:
		err = r.handleAnnounce(ctx, request, claim, &response.Response)
	case join.KindPromote:
		response.Voter, err = r.Changes.PromoteIf(ctx, request.ID, func() bool { // a node that is too far behind has to ask again
			return r.hasNewestMembership(request) && request.Applied+MaxVoterLag >= r.State.Raft().CommitIndex() &&
				r.Replacer.mayPromote(ctx, request.ID)
		})
	case join.KindWithdraw:
		err = r.handleWithdraw(ctx, request)
	case join.KindRemoved:
		err = r.handleRemoved(ctx, request, &response.Response)
	default:
		err = fmt.Errorf(join.UnknownKind+" %q", request.Kind)
	}
	if original, ok := errors.AsType[*originalRuns](err); ok {
		response.Verdict = fence.Duplicate
		response.Incumbent = original.addr
	}
	if err != nil {
		response.Refused = err.Error()
		response.Permanent = errors.As(err, new(unfitSettings))
		for _, permanent := range []error{reconfig.ErrMemberID, reconfig.ErrMemberAddr, ErrMemberTimeouts, errMemberRunning} {
			response.Permanent = response.Permanent || errors.Is(err, permanent)
		}
		if request.Kind == join.KindRecover && errors.Is(err, protocol.ErrMemberUnknown) {
			response.Permanent = true
		}
	}
	return response
}

// incompatibility returns why a node cannot belong to this cluster, or an empty string.
func (r *Requests) incompatibility(request *join.Request) string {
	level, _ := r.FeatureLevels()
	own := r.ClusterID()
	switch {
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
func (r *Requests) handleJoin(ctx context.Context, request *join.Request, response *join.Response) error {
	if isLoopback(r.Self.Addr) && !isLoopback(request.Addr) {
		return fmt.Errorf("the other nodes know the leader by the loopback address %s: "+
			"start it with announce-host first", r.Self.Addr)
	}
	if isLoopback(request.Addr) && !isLoopback(r.Self.Addr) {
		return fmt.Errorf("the joining node gives its address as %s, where other machines cannot reach it: "+
			"start it with `bind 0.0.0.0`, or with announce-host", request.Addr)
	}
	heartbeatMS := r.HeartbeatTimeout.Milliseconds()
	leaseMS := r.LeaseTimeout.Milliseconds()
	if request.Heartbeat != heartbeatMS || request.Lease != leaseMS {
		return fmt.Errorf("node %s: %w: heartbeat-timeout %d and lease-timeout %d, the leader's are %d and %d",
			request.Name(), ErrMemberTimeouts, request.Heartbeat, request.Lease, heartbeatMS, leaseMS)
	}
	if err := r.Replacer.prepareJoin(ctx, request); err != nil {
		return err
	}
	member, known := r.Members.Find(request.ID)
	if known && string(member.Address) == request.Addr && r.Peers.IsRunning(ctx, member) {
		return fmt.Errorf("node id %s: %w: %s", request.ID, errMemberRunning, member.Address)
	}
	if err := r.checkReachable(ctx, request); err != nil {
		return err
	}
	err := r.Changes.Add(ctx, request.ID, request.Addr)
	switch {
	case errors.Is(err, reconfig.ErrMemberID):
		return fmt.Errorf("node id %s: %w: choose another --node-id, or, if that node is gone for good, "+
			"run `redraft member remove %s` first", request.ID, err, request.ID)
	case errors.Is(err, reconfig.ErrMemberAddr):
		return fmt.Errorf("%w: if this is that node, and it has lost its directory, start it with that id as --node-id. "+
			"Or run `redraft member replace %s` against a running member, and start this node again when that command waits for it",
			err, request.Name())
	case err != nil:
		return err
	}
	if known && seeded.Bug == seeded.EmptiedVoter {
		return nil
	}
	if err := r.confirmMajority(ctx, r.NodeItem(request.ID, request.Client), response); err != nil {
		return err
	}
	response.Added = !known
	r.newMembers.joined(request.ID, response)
	if known && member.Suffrage == raft.Voter { // a member without a vote may just be retrying its request
		r.logRecovery(request)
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

// checkReachable returns an error unless the node that has sent a request answers at the address in the request. If a joining node has the
// address of an existing member, checkReachable returns nil, and the caller has to handle that case.
func (r *Requests) checkReachable(ctx context.Context, request *join.Request) error {
	member, known := r.Members.At(request.Addr)
	needsNoCheck := known && (request.Kind == join.KindJoin || string(member.ID) == request.ID)
	if request.ID == r.Self.ID || needsNoCheck {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, protocol.ReachTimeout)
	defer cancel()
	id, err := r.Link.Identify(ctx, request.Addr)
	switch {
	case errors.Is(err, link.ErrSameID):
		return fmt.Errorf("%w: %s", reconfig.ErrMemberAddr, r.Self.ID)
	case err != nil:
		return fmt.Errorf("the leader cannot reach node %s at %s: %w", request.Name(), request.Addr, err)
	case id != request.ID:
		return fmt.Errorf("%w: %s", reconfig.ErrMemberAddr, id)
	}
	return nil
}

// hasNewestMembership reports whether a node had applied the newest change of the membership when it made a request. If not, the
// request may be older than the change.
func (r *Requests) hasNewestMembership(request *join.Request) bool {
	return request.Applied >= max(r.MembershipIndex(), r.Stores.Snapshots.Newest().ConfigIndex)
}

// confirmMajority proposes an entry with the given item, or an empty entry if item is nil. When a majority has the entry on disk, it sets
// Term, Index and Candidate of response. A node that does not run Raft, or whose gate is closed, is not in that majority.
func (r *Requests) confirmMajority(ctx context.Context, item []byte, response *join.Response) error {
	var items [][]byte
	if item != nil {
		items = append(items, item)
	}
	index, err := r.Proposer.Propose(ctx, items, nil)
	if err != nil {
		return err
	}
	// This node has proposed the entry in the entry's term. If that is still the current term, this node was the leader when the
	// entry was committed.
	term := r.Stores.Log.Term(index)
	if term == 0 || r.State.Raft().CurrentTerm() != term {
		return errLeaderChanged
	}
	response.Term = term
	response.Index = index
	response.Candidate = r.Self.Addr
	return nil
}

// handleRecover answers a member that has lost data. It commits an empty entry first, which proves that this node leads, and therefore that
// it knows the current members.
func (r *Requests) handleRecover(ctx context.Context, request *join.Request, response *join.Response) error {
	if err := r.confirmMajority(ctx, nil, response); err != nil {
		return err
	}
	member, ok := r.Members.Find(request.ID)
	if !ok {
		return fmt.Errorf("node id %s: %w: start it with an empty directory to let it join anew", request.ID, protocol.ErrMemberUnknown)
	}
	if r.Peers.IsRunning(ctx, member) {
		return fmt.Errorf("node id %s: %w: %s", request.ID, errMemberRunning, member.Address)
	}
	if string(member.Address) != request.Addr {
		if err := r.HandleMove(ctx, request, response); err != nil {
			return err
		}
	}
	r.logRecovery(request)
	return nil
}

// logRecovery logs that the requesting node is readmitted after losing data.
func (r *Requests) logRecovery(request *join.Request) {
	r.Log.Warn(request.Name()+" has lost data"+event.Of(r.Self.Group)+" that it had acknowledged: a majority of the others has everything, "+
		"and it begins with an empty log", event.Recovery.Attr())
}

// admit returns an error unless the requesting node may join now.
func (r *Requests) admit(ctx context.Context, request *join.Request) error {
	if r.Self.Group == 0 {
		if err := r.AdmitToCluster(ctx, request.Client); err != nil {
			return err
		}
		return r.checkSettings(request)
	}
	if err := r.Members.CheckRootAddress(request.ID, request.Addr); err != nil {
		return err
	}
	if r.AdmitToGroup != nil {
		if err := r.AdmitToGroup(request.ID); err != nil {
			return err
		}
	}
	return r.adoptAddress(ctx, request)
}

// adoptAddress lets a node join a data group at the address that it has in group 0. If the node is already a member at another address, its
// address is updated. If another member has the address, that member gets a placeholder address. Group 0 has made sure that only one
// process has the node's ID.
func (r *Requests) adoptAddress(ctx context.Context, request *join.Request) error {
	if _, member := r.Members.Find(request.ID); member {
		return r.Changes.ChangeAddress(ctx, request.ID, request.Addr)
	}
	return r.Changes.Vacate(ctx, request.Addr, request.ID)
}

// handleRemoved tells a node whether it was removed: step 2 in cluster/rejoin.go. The committed entry must belong to the term in which the
// leader saw that the node is not a member.
func (r *Requests) handleRemoved(ctx context.Context, request *join.Request, response *join.Response) error {
	term := r.State.Raft().CurrentTerm()
	if _, member := r.Members.Find(request.ID); member {
		return nil
	}
	if r.State.Leadership() == nil {
		return errLeaderChanged
	}
	if err := r.confirmMajority(ctx, nil, response); err != nil {
		return err
	}
	_, member := r.Members.Find(request.ID)
	response.Removed = !member && response.Term == term
	return nil
}
