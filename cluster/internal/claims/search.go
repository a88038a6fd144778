package claims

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

const (
	// SearchTimeout limits the duration of a search. maxNamed limits how many addresses from other nodes are remembered.
	SearchTimeout = 5 * time.Second
	maxNamed      = 100
	// newcomerInterval is the time between two searches while this node's address is not confirmed.
	newcomerInterval = 200 * time.Millisecond
)

// Search presents this node's claim to the other members of a group.
type Search struct {
	Self     protocol.Self
	Tasks    *tasks.Set
	State    *raftstate.State
	Members  *roster.Members
	Peers    *roster.Peers
	Dir      *datadir.Dir
	Joiner   *join.Client
	Link     *link.Link
	Claimant *Claimant
	Judge    *Judge
	Locks    *Locks
	Log      *slog.Logger

	// MemberIDs returns the IDs of additional nodes that may be members of a data group. It may be nil.
	MemberIDs func() []string
	// AskIfRemoved asks the leader of a data group whether this node has been removed.
	AskIfRemoved func(context.Context)

	// Only findContact uses these.
	contact string // the last address from Options.Join that has been checked for belonging to another cluster
	warned  bool   // see warnIfForeign

	mu    sync.Mutex
	named []string // addresses that other nodes have named, the oldest first
}

// finding is the answer of a node that a search has found.
type finding struct {
	id, addr string
	protocol.MemberResponse
}

// Run searches whenever necessary, until the group stops.
func (s *Search) Run() {
	s.Claimant.checkOwnAddress()
	for roundsWithoutLeader := 0; ; roundsWithoutLeader++ {
		if _, leader := s.State.Leader(); leader != "" {
			roundsWithoutLeader = 0
		}
		if !s.Members.IsNewcomer() {
			s.Locks.tell()
		}
		interval := protocol.StatusInterval
		switch {
		case s.Members.IsNewcomer():
			s.Claimant.advance(s.search())
			interval = newcomerInterval
		case roundsWithoutLeader >= 2: // wait two rounds, because an ordinary election is no reason to search
			s.Claimant.checkOwnAddress()
			s.Claimant.giveWay(s.search())
		case s.State.Leadership() != nil:
			if !s.Claimant.reachedSelf {
				s.Claimant.checkOwnAddress()
			}
			s.Claimant.giveWay(s.askAll(s.Tasks.Context(), s.Peers.Rejecting()))
		}
		if roundsWithoutLeader >= 2 && s.Self.Group != 0 {
			s.AskIfRemoved(s.Tasks.Context())
		}
		if !tasks.Pause(s.Tasks.Context(), periodic.UntilNextRun(interval)) {
			return
		}
	}
}

// search queries all known addresses, and then any new addresses in the answers.
func (s *Search) search() []finding {
	ctx, cancel := context.WithTimeout(s.Tasks.Context(), SearchTimeout)
	defer cancel()
	contact := make(chan string, 1)
	s.Tasks.SpawnChild(panics.Reply(contact, "", func() string { return s.findContact(ctx) }))

	var found []finding
	asked := map[string]bool{s.Self.Addr: true}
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
	s.Remember(<-contact)
	askOthers()
	s.Judge.setLeaderReported(slices.ContainsFunc(found, func(f finding) bool { return f.HasLeader }))
	return found
}

// findContact returns the address that Options.Join finds, or "".
func (s *Search) findContact(ctx context.Context) string {
	if s.Self.Group != 0 || s.Joiner.Find == nil {
		return ""
	}
	addr, err := s.Joiner.Find(ctx)
	if err != nil {
		s.warnIfForeign(err)
		return ""
	}
	if addr != s.contact {
		_, err = peerAt(ctx, s.Link, addr)
		s.warnIfForeign(err)
		if err == nil || s.warned {
			s.contact = addr
		}
	}
	return addr
}

// warnIfForeign warns once if an error says that the node in Options.Join belongs to another cluster. A node that learns this during its
// start exits instead.
func (s *Search) warnIfForeign(err error) {
	if s.warned || !errors.Is(err, link.ErrCluster) {
		return
	}
	s.warned = true
	s.Log.Warn("the node in --join belongs to another cluster: name a member of this node's cluster. If both nodes are copies, stop "+
		"them and run `redraft fork` with the same name on each", event.Membership.Attr())
}

// known returns the addresses at which members may be listening, without duplicates.
func (s *Search) known() []string {
	addrs := s.heard()
	var ids []string
	if s.MemberIDs != nil {
		ids = slices.Clone(s.MemberIDs())
	}
	for _, m := range slices.Concat(s.Members.Located(), datadir.Members(s.Members.All())) {
		addrs = append(addrs, m.Addr)
		ids = append(ids, m.ID)
	}
	for _, id := range ids {
		if addr, ok := s.Members.RootAddress(id); ok {
			addrs = append(addrs, addr)
		}
	}
	slices.Sort(addrs)
	return slices.Compact(addrs)
}

// heard returns the addresses that other nodes have named.
func (s *Search) heard() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.named)
}

// Remember adds an address to the list that later searches query.
func (s *Search) Remember(addr string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if addr != "" && !slices.Contains(s.named, addr) {
		s.named = append(s.named, addr)
		s.named = s.named[max(0, len(s.named)-maxNamed):]
	}
}

// askAll queries several addresses concurrently, and returns the answers.
func (s *Search) askAll(ctx context.Context, addrs []string) []finding {
	answers := make(chan *finding)
	for _, addr := range addrs {
		s.Tasks.SpawnChild(panics.Reply(answers, nil, func() *finding { return s.ask(ctx, addr) }))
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
func (s *Search) ask(ctx context.Context, addr string) *finding {
	ctx, cancel := context.WithTimeout(ctx, SearchTimeout)
	defer cancel()
	peer, err := peerAt(ctx, s.Link, addr)
	if err != nil {
		return nil
	}
	f := &finding{id: peer.ID, addr: addr}
	if err := s.Claimant.sendClaim(ctx, link.To(f.id, addr), join.KindCheck, &f.MemberResponse); err != nil {
		return nil
	}
	for _, named := range f.Named {
		s.Remember(named)
	}
	for _, m := range f.Members {
		s.Remember(m.Addr)
		if m.ID == f.id && f.IsEarlierVersion() {
			s.Judge.judgeEarlierVersion(ctx, m.ID, m.Addr)
		}
	}
	return f
}

// Answer judges the claim of the node with the given ID, and fills in response with the verdict and with what this node knows.
func (s *Search) Answer(ctx context.Context, id string, claim fence.Claim, response *protocol.MemberResponse) {
	response.Verdict = s.Judge.decide(ctx, id, claim)
	if member, ok := s.Members.Find(id); ok && response.Verdict == fence.Duplicate {
		response.Incumbent = s.Members.Address(member)
	}
	if !s.Members.IsNewcomer() {
		response.Lock = s.Dir.LockID()
	}
	_, leader := s.State.Leader()
	response.HasLeader = leader != ""
	response.Leads = s.State.Leadership() != nil
	if leader == "" {
		s.Remember(claim.Addr)
		response.Named = s.heard()
	}
}
