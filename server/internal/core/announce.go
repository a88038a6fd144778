package core

import (
	"context"

	"github.com/redraftdb/redraft/cluster/event"
)

// AskLogFlush is the first byte of a request for HandleAsk. The rest of the request is a sentence, which the other node logs as an event.
const AskLogFlush = 'E'

// maxAnnouncements is how many AskLogFlush requests a node may have in flight.
const maxAnnouncements = 64

// AnnounceFlush logs an event about a flush on this node and on all others that answer. Only this node knows which client sent the flush,
// because the Raft log does not record that. AnnounceFlush does not block.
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
			_, _ = c.Ask(ctx, RootGroup, m.ID, append([]byte{AskLogFlush}, sentence...)) // on failure, m still logs the flush itself
		})
	}
}

// LogFlush logs an event about a flush on this node.
func (n *Node) LogFlush(sentence string) { n.Log.Info(sentence, event.Flush.Attr()) }
