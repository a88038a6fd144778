package cluster

import (
	"context"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/raftstate"
	"github.com/redraftdb/redraft/cluster/internal/roster"
	"github.com/redraftdb/redraft/cluster/lease"
	"github.com/redraftdb/redraft/cluster/transport"
)

// leaseGroup is a group as its lease.Holder sees it.
type leaseGroup struct {
	state     *raftstate.State
	members   *roster.Members
	transport *transport.Transport
	voter     *lease.Voter
	call      protocol.CallFunc
}

// Leadership returns the current leadership and its term, which is 0 until an entry of the term has been applied.
func (g *leaseGroup) Leadership() (id any, term uint64) {
	l := g.state.Leadership()
	if l == nil {
		return nil, 0
	}
	return l, l.Term()
}

// Leads reports whether Raft is the leader in a term.
func (g *leaseGroup) Leads(term uint64) bool {
	return g.state.Raft().State() == raft.Leader && g.state.Raft().CurrentTerm() == term
}

// Failed reports whether this node has met a fatal error.
func (g *leaseGroup) Failed() bool { return g.transport.Silenced() }

// Voters returns the voters of the newest membership.
func (g *leaseGroup) Voters() []lease.Peer {
	voters := g.members.Voters()
	peers := make([]lease.Peer, len(voters))
	for i, v := range voters {
		peers[i] = lease.Peer{ID: string(v.ID), Addr: g.members.Locate(v)}
	}
	return peers
}

// Grant asks this node's own voter for a lease.
func (g *leaseGroup) Grant(r lease.Request) bool { return g.transport.GrantLease(r) }

// Release releases this node's own voter.
func (g *leaseGroup) Release(r lease.Request) { g.voter.Release(r) }

// Send sends a request to another voter.
func (g *leaseGroup) Send(ctx context.Context, voter lease.Peer, request []byte) bool {
	b, err := g.call(ctx, voter.Addr, protocol.CallLease, request)
	return err == nil && len(b) == 1 && b[0] == protocol.ReplyOK
}
