package groups

import (
	"context"
	"fmt"
	"strconv"

	"github.com/redraftdb/redraft/server/internal/core"
)

// This file names the client whose script has flushed. The leader does that, because only it is sure to see what the script calls.

// AskClientAddr is the first byte of a request for server.Server.HandleAsk. The ID of a client follows, and the answer is its address.
const AskClientAddr = 'A'

// AnnounceScriptFlushes tells all nodes of p.Out.ScriptFlushes.
func (p *Proposal) AnnounceScriptFlushes(node *core.Node, client string) {
	for _, f := range p.Out.ScriptFlushes {
		sentence := fmt.Sprintf("%s in a script from %s as user %.100s, in entry %d", f.Command, client, p.Frame.User, f.Index)
		if p.Frame.Group != core.RootGroup {
			sentence += fmt.Sprint(" of group ", p.Frame.Group)
		}
		node.AnnounceFlush(sentence)
	}
}

// nameClient asks another node for the address of a client. Without an answer, it returns the client's ID and the name of the node.
func nameClient(ctx context.Context, node *core.Node, at string, id uint64) string {
	ctx, cancel := context.WithTimeout(ctx, core.StateTimeout)
	defer cancel()
	addr, err := node.Cluster().Ask(ctx, core.RootGroup, at, strconv.AppendUint([]byte{AskClientAddr}, id, 10))
	if err != nil || len(addr) == 0 {
		return fmt.Sprintf("client %d of %s", id, node.NodeName(at))
	}
	return string(addr)
}
