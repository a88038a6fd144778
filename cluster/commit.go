package cluster

import (
	"context"

	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/cluster/transport"
)

// callLeader calls the presumed leader. kind must be a call whose answer ends with a transport.Commit.
func (g *group) callLeader(ctx context.Context, id, addr string, kind byte, body []byte) ([]byte, error) {
	b, err := g.call(ctx, link.To(id, addr), kind, body)
	if err != nil {
		return nil, err
	}
	return g.learnCommit(id, addr, b)
}

// learnCommit removes the transport.Commit from an answer of the leader, and passes it to the transport. So this node can apply the
// entries without waiting for the leader's next message. learnCommit does not block.
func (g *group) learnCommit(id, addr string, b []byte) ([]byte, error) {
	end := len(b) - transport.CommitSize
	if end < 0 {
		return nil, errMalformed
	}
	if c, ok := transport.DecodeCommit(b[end:]); ok {
		g.transport.Learn(id, addr, c)
	}
	return b[:end], nil
}

// newestCommit returns which entries are committed, if this node leads, and a zero Commit otherwise.
func (g *group) newestCommit() transport.Commit {
	l := g.leadership.Load()
	if l == nil || l.Term() == 0 {
		return transport.Commit{}
	}
	c := transport.Commit{Term: l.Term(), Index: g.committed.Index()}
	c.EntryTerm = g.logs.Term(c.Index)
	if c.EntryTerm == 0 { // the log begins later
		return transport.Commit{}
	}
	return c
}
