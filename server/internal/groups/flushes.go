package groups

import (
	"context"
	"fmt"
	"strconv"

	"github.com/redraftdb/redraft/server/internal/core"
)

// This file identifies the client behind a flush that ran in a script or with a token. The leader does this, because it is the only node
// that is certain to see which commands ran.

// AskClientAddr is the first byte of a request for server.Server.HandleAsk. The ID of a client follows, and the answer is its address.
const AskClientAddr = 'A'

// AnnounceFlushes tells all nodes about the flushes in p.Out.Flushes. client identifies the sender in the message, usually by its address.
func (p *Proposal) AnnounceFlushes(node *core.Node, client string) {
	for _, f := range p.Out.Flushes {
		sentence := fmt.Sprintf("%s from %s as user %.100s, in entry %d", f.Command, client, p.Frame.User, f.Index)
		if p.Frame.Group != core.RootGroup {
			sentence += fmt.Sprint(" of group ", p.Frame.Group)
		}
		node.AnnounceFlush(sentence)
	}
}

// nameClient asks another node for the address of a client. Without an answer, it returns the client's ID and the name of the node.
func nameClient(ctx context.Context, node *core.Node, nodeID string, clientID uint64) string {
	ctx, cancel := context.WithTimeout(ctx, core.StateTimeout)
	defer cancel()
	addr, err := node.Cluster().Ask(ctx, core.RootGroup, nodeID, strconv.AppendUint([]byte{AskClientAddr}, clientID, 10))
	if err != nil || len(addr) == 0 {
		return fmt.Sprintf("client %d of %s", clientID, node.NodeName(nodeID))
	}
	return string(addr)
}
