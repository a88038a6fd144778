package core

import (
	"context"

	"github.com/redraftdb/redraft/cluster/event"
)

// AskLogFlush is the first byte of a request for HandleAsk. The rest of the request is a sentence, which the other node logs as an event.
const AskLogFlush = 'E'

// maxAnnouncements is how many such requests of a node may be in flight.
const maxAnnouncements = 64

// AnnounceFlush logs an event about a flush on this node and on all others that answer. Only this node knows the client, because the Raft
// log does not name it. AnnounceFlush does not block.
func (n *Node) AnnounceFlush(sentence string) {
	n.LogFlush(sentence)
	c := n.Cluster()
	if c == nil {
		return
	}
	for _, m := range c.Members(RootGroup) {
		if m.ID == n.ID || m.Down || n.announcing.Load() >= maxAnnouncements {
			continue
		}
		n.announcing.Add(1)
		n.Go(func() {
			defer n.announcing.Add(-1)
			ctx, cancel := context.WithTimeout(n.Ctx, StateTimeout)
			defer cancel()
			_, _ = c.Ask(ctx, RootGroup, m.ID, append([]byte{AskLogFlush}, sentence...)) // that node logs the entry in any case
		})
	}
}

// LogFlush logs an event about a flush on this node.
func (n *Node) LogFlush(sentence string) { n.Log.Info(sentence, event.Flush.Attr()) }
