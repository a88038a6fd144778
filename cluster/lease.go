package cluster

import (
	"context"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/seeded"
	"github.com/redraftdb/redraft/cluster/lease"
)

// leaseGroup is a group as its lease.Holder sees it.
type leaseGroup struct{ *group }

// newLeaseHolder returns the Holder of a group.
func newLeaseHolder(g *group) *lease.Holder {
	h := lease.NewHolder(leaseGroup{g}, g.node.id, g.options.LeaseTimeout)
	h.Now, h.Fatal = g.options.LeaseClock, g.node.fatal
	h.IgnoreExpiry = seeded.Bug == seeded.Lease
	return h
}

// Leadership returns the current leadership and its term, which is 0 until an entry of the term has been applied.
func (g leaseGroup) Leadership() (id any, term uint64) {
	l := g.state.Leadership()
	if l == nil {
		return nil, 0
	}
	return l, l.Term()
}

// Leads reports whether Raft is the leader in a term.
func (g leaseGroup) Leads(term uint64) bool {
	return g.state.Raft().State() == raft.Leader && g.state.Raft().CurrentTerm() == term
}

// Failed reports whether this node has met a fatal error.
func (g leaseGroup) Failed() bool { return g.transport.Silenced() }

// Voters returns the voters of the newest membership.
func (g leaseGroup) Voters() []lease.Peer {
	voters := g.members.voters()
	peers := make([]lease.Peer, len(voters))
	for i, v := range voters {
		peers[i] = lease.Peer{ID: string(v.ID), Addr: g.locate(v)}
	}
	return peers
}

// Grant asks this node's own voter for a lease.
func (g leaseGroup) Grant(r lease.Request) bool { return g.transport.GrantLease(r) }

// Release releases this node's own voter.
func (g leaseGroup) Release(r lease.Request) { g.voter.Release(r) }

// Send sends a request to another voter.
func (g leaseGroup) Send(ctx context.Context, voter lease.Peer, request []byte) bool {
	b, err := g.call(ctx, voter.Addr, protocol.CallLease, request)
	return err == nil && len(b) == 1 && b[0] == protocol.ReplyOK
}

// handleLeaseCall answers a leader that requests a lease or releases this node from one.
func (g *group) handleLeaseCall(from string, body []byte) ([]byte, error) {
	request, release, err := lease.Decode(from, body)
	switch {
	case err != nil:
		return nil, err
	case release:
		g.voter.Release(request)
	case !g.transport.GrantLease(request):
		return []byte{protocol.ReplyNotLeader}, nil
	}
	return []byte{protocol.ReplyOK}, nil
}
