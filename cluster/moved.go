package cluster

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/join"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/cluster/panics"
)

// Nodes may come back with new addresses. The leader writes them to the membership; see registration. But if so many nodes have moved
// that there is no leader, they have to find each other first. This file does that:
//
//  1. A node that knows no leader asks at every address that it knows which node listens there: those in the membership, those that
//     other nodes name, and that of Options.Join.
//  2. It sends each member that it finds a join.KindCheck with its own address. The answer has the address that the member gives for
//     itself, and where the member has found others.
//  3. Both use the address that the other gives for itself instead of the one in the membership, until that changes.
//
// An address counts only if the handshake there shows the node's id. So a message that comes late makes no node look for a member at an
// old address. Each connection to a member is for its id (link.To), also when members have exchanged their addresses.

// movedNodes has the addresses of members that are not at their address in the membership.
type movedNodes struct {
	mu sync.Mutex
	at map[string]movedNode // by id
}

// movedNode has the address at which a node was found (now), and its address in the membership at that time (before). It applies
// only while the membership has that old address.
type movedNode struct{ now, before string }

// found records that a member was found at an address.
func (m *movedNodes) found(member raft.Server, addr string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.at == nil {
		m.at = map[string]movedNode{}
	}
	m.at[string(member.ID)] = movedNode{now: addr, before: string(member.Address)}
}

// address returns where a node is, whose address in the membership is addr.
func (m *movedNodes) address(id, addr string) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	if moved, ok := m.at[id]; ok && moved.before == addr {
		return moved.now
	}
	return addr
}

// address returns where a node is, whose address in this group's membership is addr. Only group 0 looks for nodes that have moved. All
// nodes are members of it, so a data group uses the addresses that group 0 knows, even before its own membership has them.
func (g *group) address(id, addr string) string {
	if g.number == 0 {
		return g.node.moved.address(id, addr)
	}
	if known, ok := g.node.addressOf(id); ok {
		return known
	}
	return addr
}

// addressOf returns the cluster address of a member of group 0. ok is false if none is known.
func (n *Node) addressOf(id string) (addr string, ok bool) {
	root, err := n.group(0)
	if err != nil {
		return "", false
	}
	if id == n.id {
		return n.addr, true
	}
	s, ok := root.members.find(id)
	s.Address = raft.ServerAddress(n.moved.address(id, string(s.Address)))
	return string(s.Address), ok && !isPlaceholder(s)
}

// locate returns the link address (link.To) at which to call a member.
func (g *group) locate(s raft.Server) string {
	return link.To(string(s.ID), g.address(string(s.ID), string(s.Address)))
}

// located returns the members with the addresses at which this node has found them.
func (g *group) located() []datadir.Member {
	list := datadir.Members(g.members.all())
	for i, m := range list {
		if m.ID == g.node.id {
			list[i].Addr = g.node.addr
		} else {
			list[i].Addr = g.address(m.ID, m.Addr)
		}
	}
	return list
}

// checkAddress verifies the address that a member gives for itself, and remembers it. It does nothing if the address is known,
// or in a data group.
func (g *group) checkAddress(ctx context.Context, id, addr string) {
	member, ok := g.members.find(id)
	if !ok || g.number != 0 || id == g.node.id || g.node.moved.address(id, string(member.Address)) == addr {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, reachTimeout/2) // the member waits for an answer
	defer cancel()
	if there, err := g.node.link.Identify(ctx, addr); err == nil && there == id {
		g.log.Info("a member was found at a new address", "node", g.names.of(member), "cluster_address", addr)
		g.node.moved.found(member, addr)
	}
}

const (
	// searchTimeout limits a search, and maxNamed how many addresses it remembers that other nodes have named.
	searchTimeout = 5 * time.Second
	maxNamed      = 100
)

// memberSearch finds members that have moved while there is no leader.
type memberSearch struct {
	group   *group
	running atomic.Bool
	named   []string // addresses that other nodes have named; only the running search uses it

	leaderless int // how many calls of startIfNeeded in a row there has been no leader
}

// startIfNeeded starts a search if there was no leader at this call and the one before. An election alone needs no search. Only one search
// runs at a time. Housekeeping calls startIfNeeded every second. A data group needs no search; it asks whether this node was removed.
func (s *memberSearch) startIfNeeded() {
	s.leaderless++
	if _, leader := s.group.leader(); leader != "" {
		s.leaderless = 0
	}
	if s.leaderless < 2 || !s.running.CompareAndSwap(false, true) {
		return
	}
	s.group.spawnChild(func() {
		defer s.running.Store(false)
		ctx, cancel := context.WithTimeout(s.group.ctx, searchTimeout)
		defer cancel()
		if s.group.number == 0 {
			s.run(ctx)
		} else {
			s.group.askIfRemoved(ctx)
		}
	})
}

// run asks at all addresses that are known, and then at those that the answers name.
func (s *memberSearch) run(ctx context.Context) {
	g := s.group
	next := slices.Concat(addressesOf(g.located()), addressesOf(datadir.Members(g.members.all())), s.named)
	asked := map[string]bool{g.node.addr: true}
	for first := true; first || len(next) > 0; first = false {
		answers := make(chan []string)
		requests := 0
		request := func(f func() []string) {
			requests++
			g.spawnChild(panics.Reply(answers, nil, f))
		}
		for _, addr := range next {
			if !asked[addr] {
				asked[addr] = true
				request(func() []string { return s.ask(ctx, addr) })
			}
		}
		if find := g.joiner.Find; first && find != nil {
			request(func() []string {
				addr, err := find(ctx)
				if err != nil {
					return nil
				}
				return []string{addr}
			})
		}
		next = nil
		for range requests {
			next = append(next, <-answers...)
		}
		next = slices.DeleteFunc(next, func(addr string) bool { return asked[addr] })
		s.named = append(s.named, next...)
		s.named = s.named[max(0, len(s.named)-maxNamed):]
	}
}

// ask finds out which member listens at an address, and exchanges addresses with it. It returns those that the member names.
func (s *memberSearch) ask(ctx context.Context, addr string) []string {
	g := s.group
	ctx, cancel := context.WithTimeout(ctx, reachTimeout)
	defer cancel()
	id, err := g.node.link.Identify(ctx, addr)
	if err != nil {
		return nil
	}
	response, err := g.joiner.Send(ctx, link.To(id, addr), g.joiner.NewRequest(join.KindCheck, 0))
	if err != nil {
		return nil
	}
	for _, m := range response.Members {
		if m.ID == id {
			g.checkAddress(ctx, id, m.Addr)
		}
	}
	return addressesOf(response.Members)
}

func addressesOf(members []datadir.Member) []string {
	var addrs []string
	for _, m := range members {
		addrs = append(addrs, m.Addr)
	}
	return addrs
}
