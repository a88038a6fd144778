package cluster

import (
	"context"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/cluster/transport"
)

// callLeader calls the presumed leader. kind must be a call whose answer ends with a transport.Commit.
func (g *group) callLeader(ctx context.Context, id, addr string, kind byte, body []byte) ([]byte, error) {
	b, err := g.call(ctx, link.To(id, addr), kind, body)
	if err != nil {
		return nil, err
	}
	return protocol.LearnCommit(g.transport, id, addr, b)
}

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
