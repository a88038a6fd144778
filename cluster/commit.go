package cluster

import (
	"context"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/cluster/proposal"
	"github.com/redraftdb/redraft/cluster/transport"
)

// newestCommit returns which entries are committed, if this node leads, and a zero Commit otherwise.
func (g *group) newestCommit() transport.Commit {
	l := g.state.Leadership()
	if l == nil || l.Term() == 0 {
		return transport.Commit{}
	}
	c := transport.Commit{Term: l.Term(), Index: g.committed.Index()}
	c.EntryTerm = g.stores.Log.Term(c.Index)
	if c.EntryTerm == 0 { // the log begins later
		return transport.Commit{}
	}
	return c
}

// electionPoll is how often proposeEmpty checks whether the notice of this node's election has arrived.
const electionPoll = 5 * time.Millisecond

// proposeEmpty puts an empty entry in the log, through the leader, and waits until something has been applied here.
func (g *group) proposeEmpty(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, proposal.Timeout)
	defer cancel()
	from := g.progress.Index()
	addr, id := g.state.Leader()
	for id == g.node.id && g.state.Leadership() == nil && ctx.Err() == nil { // it has just been elected
		time.Sleep(electionPoll)
		addr, id = g.state.Leader()
	}
	if g.state.Leadership() != nil {
		_, err := g.proposer.Propose(ctx, nil, nil)
		return err
	}
	if addr == "" {
		return g.state.NotLeader()
	}
	if _, err := g.call(ctx, link.To(id, addr), protocol.CallProposeEmpty, nil); err != nil {
		return err
	}
	return g.progress.Wait(ctx, from+1)
}
