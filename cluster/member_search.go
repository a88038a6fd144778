package cluster

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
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
	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/cluster/periodic"
)

// Nodes may come back with new addresses, even all at once. This file lets them find each other:
//
//  1. A newcomer, or a node without a leader, asks at every address that it knows which node listens there: the addresses in the
//     membership, those that other nodes name, and the one that Options.Join finds.
//  2. It sends each node that it finds a join.KindCheck with its fence.Claim.
//  3. The receiver judges the claim (claims.go), and answers with its verdict and with the addresses that it knows.
//  4. The sender acts on the verdicts (claimant.go).

const (
	// searchTimeout limits a search, and maxNamed how many addresses it remembers that other nodes have named.
	searchTimeout = 5 * time.Second
	maxNamed      = 100
	// newcomerInterval is the time between two searches while this node's address is not confirmed.
	newcomerInterval = 200 * time.Millisecond
)

// memberSearch presents this node's claim to the other members of a group.
type memberSearch struct {
	self     protocol.Self
	tasks    *tasks.Set
	state    *raftstate.State
	members  *roster.Members
	peers    *roster.Peers
	dir      *datadir.Dir
	joiner   *join.Client
	link     *link.Link
	claimant *claimant
	judge    *claims
	locks    *memberLocks
	log      *slog.Logger

	// memberIDs returns more nodes that may be members of a data group. It may be nil.
	memberIDs func() []string
	// askIfRemoved asks the leader of a data group whether this node has been removed.
	askIfRemoved func(context.Context)

	// Only findContact uses these.
	contact string // the last address from Options.Join whose cluster is known
	warned  bool   // see warnIfForeign

	mu    sync.Mutex
	named []string // addresses that other nodes have named, the oldest first
}

// finding is the answer of a node that a search has found.
type finding struct {
	id, addr string
	protocol.MemberResponse
}

// run searches whenever that is needed, until the group stops.
func (s *memberSearch) run() {
	s.claimant.checkOwnAddress()
	for leaderless := 0; ; leaderless++ {
		if _, leader := s.state.Leader(); leader != "" {
			leaderless = 0
		}
		if !s.members.IsNewcomer() {
			s.locks.tell()
		}
		interval := protocol.StatusInterval
		switch {
		case s.members.IsNewcomer():
			s.claimant.advance(s.search())
			interval = newcomerInterval
		case leaderless >= 2: // an election alone needs no search
			s.claimant.checkOwnAddress()
			s.claimant.giveWay(s.search())
		case s.state.Leadership() != nil:
			if !s.claimant.reachedSelf {
				s.claimant.checkOwnAddress()
			}
			s.claimant.giveWay(s.askAll(s.tasks.Context(), s.peers.Rejecting()))
		}
		if leaderless >= 2 && s.self.Group != 0 {
			s.askIfRemoved(s.tasks.Context())
		}
		if !tasks.Pause(s.tasks.Context(), periodic.UntilNextRun(interval)) {
			return
		}
	}
}

// search asks at all addresses that are known, and then at those that the answers name.
func (s *memberSearch) search() []finding {
	ctx, cancel := context.WithTimeout(s.tasks.Context(), searchTimeout)
	defer cancel()
	contact := make(chan string, 1)
	s.tasks.SpawnChild(panics.Reply(contact, "", func() string { return s.findContact(ctx) }))

	var found []finding
	asked := map[string]bool{s.self.Addr: true}
	askOthers := func() {
		next := slices.DeleteFunc(s.known(), func(addr string) bool { return asked[addr] })
		for _, addr := range next {
			asked[addr] = true
		}
		found = append(found, s.askAll(ctx, next)...)
	}
	askOthers()
	if slices.ContainsFunc(found, func(f finding) bool { return f.Leads }) {
		cancel()
	}
	s.remember(<-contact)
	askOthers()
	s.judge.setLeaderReported(slices.ContainsFunc(found, func(f finding) bool { return f.HasLeader }))
	return found
}

// findContact returns the address that Options.Join finds, or "".
func (s *memberSearch) findContact(ctx context.Context) string {
	if s.self.Group != 0 || s.joiner.Find == nil {
		return ""
	}
	addr, err := s.joiner.Find(ctx)
	if err != nil {
		s.warnIfForeign(err)
		return ""
	}
	if addr != s.contact {
		_, err = peerAt(ctx, s.link, addr)
		s.warnIfForeign(err)
		if err == nil || s.warned {
			s.contact = addr
		}
	}
	return addr
}

// warnIfForeign warns once if an error says that the node in Options.Join belongs to another cluster. A node that learns this during its
// start exits instead.
func (s *memberSearch) warnIfForeign(err error) {
	if s.warned || !errors.Is(err, link.ErrCluster) {
		return
	}
	s.warned = true
	s.log.Warn("the node in --join belongs to another cluster: name a member of this node's cluster. If both nodes are copies, stop "+
		"them and run `redraft fork` with the same name on each", event.Membership.Attr())
}

// known returns the addresses at which members may be, each once.
func (s *memberSearch) known() []string {
	addrs := s.heard()
	var ids []string
	if s.memberIDs != nil {
		ids = slices.Clone(s.memberIDs())
	}
	for _, m := range slices.Concat(s.members.Located(), datadir.Members(s.members.All())) {
		addrs = append(addrs, m.Addr)
		ids = append(ids, m.ID)
	}
	for _, id := range ids {
		if addr, ok := s.members.RootAddress(id); ok {
			addrs = append(addrs, addr)
		}
	}
	slices.Sort(addrs)
	return slices.Compact(addrs)
}

// heard returns the addresses that other nodes have named.
func (s *memberSearch) heard() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.named)
}

// remember adds an address to those that the next search asks.
func (s *memberSearch) remember(addr string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if addr != "" && !slices.Contains(s.named, addr) {
		s.named = append(s.named, addr)
		s.named = s.named[max(0, len(s.named)-maxNamed):]
	}
}

// askAll asks at several addresses at once, and returns the answers.
func (s *memberSearch) askAll(ctx context.Context, addrs []string) []finding {
	answers := make(chan *finding)
	for _, addr := range addrs {
		s.tasks.SpawnChild(panics.Reply(answers, nil, func() *finding { return s.ask(ctx, addr) }))
	}
	var found []finding
	for range addrs {
		if f := <-answers; f != nil {
			found = append(found, *f)
		}
	}
	return found
}

// ask presents this node's claim to the node at an address. It returns nil if no node of the group answers.
func (s *memberSearch) ask(ctx context.Context, addr string) *finding {
	ctx, cancel := context.WithTimeout(ctx, searchTimeout)
	defer cancel()
	there, err := peerAt(ctx, s.link, addr)
	if err != nil {
		return nil
	}
	f := &finding{id: there.ID, addr: addr}
	if err := s.claimant.sendClaim(ctx, link.To(f.id, addr), join.KindCheck, &f.MemberResponse); err != nil {
		return nil
	}
	for _, named := range f.Named {
		s.remember(named)
	}
	for _, m := range f.Members {
		s.remember(m.Addr)
		if m.ID == f.id && f.IsEarlierVersion() {
			s.judge.judgeEarlierVersion(ctx, m.ID, m.Addr)
		}
	}
	return f
}

// answer judges the claim of the node with an ID, and adds the verdict and what this node knows to response.
func (s *memberSearch) answer(ctx context.Context, id string, claim fence.Claim, response *protocol.MemberResponse) {
	response.Verdict = s.judge.judge(ctx, id, claim)
	if member, ok := s.members.Find(id); ok && response.Verdict == fence.Duplicate {
		response.Incumbent = s.members.Address(member)
	}
	if !s.members.IsNewcomer() {
		response.Lock = s.dir.LockID()
	}
	_, leader := s.state.Leader()
	response.HasLeader, response.Leads = leader != "", s.state.Leadership() != nil
	if leader == "" {
		s.remember(claim.Addr)
		response.Named = s.heard()
	}
}
