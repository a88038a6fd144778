package reads

import (
	"context"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/raftstate"
	"github.com/redraftdb/redraft/cluster/internal/roster"
	"github.com/redraftdb/redraft/cluster/lease"
	"github.com/redraftdb/redraft/cluster/transport"
)

// LeaseGroup is a group as its lease.Holder sees it.
type LeaseGroup struct {
	State     *raftstate.State
	Members   *roster.Members
	Transport *transport.Transport
	Voter     *lease.Voter
	Call      protocol.CallFunc
}

// Leadership returns the current leadership and its term, which is 0 until an entry of the term has been applied.
func (g *LeaseGroup) Leadership() (id any, term uint64) {
	l := g.State.Leadership()
	if l == nil {
		return nil, 0
	}
	return l, l.Term()
}

// Leads reports whether Raft considers this node the leader in the given term.
func (g *LeaseGroup) Leads(term uint64) bool { return g.State.LeadsIn(term) }

// Failed reports whether this node has hit a fatal error.
func (g *LeaseGroup) Failed() bool { return g.Transport.Silenced() }

// Voters returns the voters of the newest membership.
func (g *LeaseGroup) Voters() []lease.Peer {
	voters := g.Members.Voters()
	peers := make([]lease.Peer, len(voters))
	for i, v := range voters {
		peers[i] = lease.Peer{ID: string(v.ID), Addr: g.Members.Locate(v)}
	}
	return peers
}

// Grant asks this node's own voter for a lease.
func (g *LeaseGroup) Grant(r lease.Request) bool { return g.Transport.GrantLease(r) }

// Release releases this node's own voter from its grant.
func (g *LeaseGroup) Release(r lease.Request) { g.Voter.Release(r) }

// Send sends a request to another voter, and reports whether that voter has accepted it.
func (g *LeaseGroup) Send(ctx context.Context, voter lease.Peer, request []byte) bool {
	b, err := g.Call(ctx, voter.Addr, protocol.CallLease, request)
	return err == nil && len(b) == 1 && b[0] == protocol.ReplyOK
}
